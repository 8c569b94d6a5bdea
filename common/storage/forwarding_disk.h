#pragma once
// A Disk that forwards every call to another one. It is the base of classes that override a few
// calls.
//
// Thread: the loop's. The other disk outlives it.

#include "common/base/env.h"

namespace dfs {

class ForwardingDisk : public Disk {
 public:
  explicit ForwardingDisk(Disk& disk) : disk_(disk) {}
  KJ_DISALLOW_COPY(ForwardingDisk);

  kj::Promise<Outcome<kj::Own<DiskFile>>> open(kj::StringPtr name, OpenMode mode) override {
    return disk_.open(name, mode);
  }
  kj::Promise<Errno> syncDirectory(kj::StringPtr name) override {
    return disk_.syncDirectory(name);
  }
  size_t openFilesMax() override { return disk_.openFilesMax(); }
  bool freesWholeExtentsOnly() override { return disk_.freesWholeExtentsOnly(); }
  kj::Promise<Errno> makeDirectory(kj::StringPtr name) override {
    return disk_.makeDirectory(name);
  }
  kj::Promise<Outcome<kj::Array<kj::String>>> list(kj::StringPtr directory) override {
    return disk_.list(directory);
  }
  kj::Promise<Errno> remove(kj::StringPtr name) override { return disk_.remove(name); }
  kj::Promise<Errno> rename(kj::StringPtr from, kj::StringPtr to) override {
    return disk_.rename(from, to);
  }
  Outcome<SpaceInfo> space() override { return disk_.space(); }
  Outcome<SpaceInfo> spaceElsewhere(kj::StringPtr directory) override {
    return disk_.spaceElsewhere(directory);
  }
  kj::Promise<kj::Own<Kv>> openKv(kj::StringPtr directory) override {
    return disk_.openKv(directory);
  }
  kj::Promise<Errno> removeKv(kj::StringPtr directory) override {
    return disk_.removeKv(directory);
  }
  kj::Own<SinceCell> sinceCell(const Uuid& store) override { return disk_.sinceCell(store); }

 private:
  Disk& disk_;
};

}  // namespace dfs
