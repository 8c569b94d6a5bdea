#pragma once
// The client's part in the events of `-o notify`. It tells what the kernel has cached, and supplies
// attributes for requests that change nothing.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/attr/attributes.h"
#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/ops/kernel_calls.h"
#include "fuse-client/ops/lookups.h"
#include "fuse-client/vfs/changes.h"

namespace dfs {

class KernelEntryCalls final : public KernelEntries {
 public:
  KernelEntryCalls(KernelCache& kernel, Attributes& attributes, KernelCalls& calls, InodeRefs& refs,
                   Lookups& lookups)
      : kernel_(kernel), attributes_(attributes), calls_(calls), refs_(refs), lookups_(lookups) {}
  KJ_DISALLOW_COPY(KernelEntryCalls);

  bool isInUse(InodeId ino) override { return ino == refs_.root() || kernel_.inodes().inUse(ino); }
  InodeId inodeAt(const EntryName& name) override { return kernel_.inodes().at(name); }
  bool mayHaveUnknownNames(InodeId ino) override {
    return kernel_.inodes().mayHaveUnknownNames(ino);
  }
  void moved(InodeId ino, const EntryName& from, const EntryName& to) override {
    kernel_.inodes().moved(ino, from, to);
  }
  kj::Promise<Outcome<bool>> isNameOf(EntryName name, InodeId ino) override {
    return lookups_.isNameOf(kj::mv(name), ino);
  }
  kj::Promise<Outcome<Attr>> lookup(InodeId ino) override { return count(ino); }
  kj::Promise<Outcome<Attr>> setNothing(InodeId ino, int32_t tid) override;

 private:
  Task<Outcome<Attr>> count(InodeId ino);

  KernelCache& kernel_;
  Attributes& attributes_;
  KernelCalls& calls_;
  InodeRefs& refs_;
  Lookups& lookups_;
};

}  // namespace dfs
