#pragma once
// What the name server has told this mount and will take back before it changes (M): what names stand for, absent ones too, attributes,
// and where the bytes of small files lie. An answer from here is as good as one that has just been asked for.
//
// Thread: the loop's. Owner: NameClient.
// Invariants:
//   1. Nothing is answered later than kMemoryMs after a renewal was sent that found all drops handled.
//   2. What a command of this mount changes is forgotten before it is sent, and nothing that is told of it is kept before its outcome is
//      known: somebody else may see the change first.
//   3. An answer that was made before a change is not kept after it, in whatever order they come.
//   4. What is forgotten the kernel does not go by either: a command is sent when kernelAsks() has resolved (V5), and a drop is answered
//      when kernelAsksAll() has (V4).

#include "common/base/env.h"
#include "common/posix/touched.h"
#include "fuse-client/remote/kernel_names.h"
#include "fuse-client/remote/kernel_timeouts.h"

#include <rpc-schema/namespace.capnp.h>

#include <string>
#include <unordered_map>
#include <vector>

namespace dfs {

class Memory {
 public:
  class Change {
    // One of this mount, on its way.
   public:
    Change(Memory& memory, std::vector<Touched> what, bool foreseen = false);
    ~Change() noexcept(false) { over(); }
    KJ_DISALLOW_COPY(Change);
    std::vector<InodeId> forgot() const;  // what its names were taken to stand for
    void answered(schema::Command::Reader command, schema::Session::ApplyResults::Reader answer);
    // The outcome: what it tells may be kept.

   private:
    void over();

    Memory& memory_;
    std::vector<Touched> what_;
    const bool foreseen_;
  };

  explicit Memory(Clock& clock, kj::Function<void(InodeId)> moved = [](InodeId) {})
      : clock_(clock), moved_(kj::mv(moved)), timeouts_(clock, KernelTimeouts::kDirectoryMs),
        fileTimeouts_(clock, KernelTimeouts::kFileMs), kernelNames_(clock) {}
  // moved: hears of each inode whose attributes may be others from now on.
  void limit(size_t most) { most_ = most; }
  // Names, inodes, targets of links, of each so many: then it begins anew.
  KJ_DISALLOW_COPY(Memory);

  kj::Maybe<InodeId> named(InodeId parent, const std::string& name);
  // 0: there is no such name. Null: not known.
  kj::Maybe<schema::Attr::Reader> attributes(InodeId ino);
  // This and rows(): until the next call of this object.
  kj::Maybe<schema::Session::RowsResults::Reader> rows(InodeId ino, uint64_t end);
  // All up to that row.
  struct SmallFile {
    BlockId block;  // that holds all of it
    uint32_t bytes;
    uint64_t view;
    uint64_t since;  // differs when anything may have changed in between
  };
  kj::Maybe<SmallFile> smallFile(InodeId ino);
  // Null also if that is not known.
  bool isEmpty(InodeId directory);
  // False also if that is not known.
  struct Listed {
    std::string name;
    InodeId ino;
    schema::Kind kind;
    uint64_t cookie;
  };
  struct Listing {
    InodeId parent;
    kj::ArrayPtr<const Listed> entries;  // until something is kept or forgotten
  };
  kj::Maybe<Listing> listing(InodeId directory, uint64_t from, size_t most);
  // What follows that cookie; empty: nothing.
  kj::Maybe<const std::string&> target(InodeId link);
  // For ever: it never changes.

  struct Told {
    schema::Attr::Reader attributes;
    uint64_t timeoutMs;  // the kernel may go by them for so long without asking
  };
  kj::Maybe<Told> tellKernel(InodeId directory);
  // What an answer that is written at once may say; then comes timeouts().written().
  uint64_t tellKernel(InodeId directory, const std::string& name, InodeId ino, bool mayEnd);
  // For how many ms it may go by that name; ino 0: by its absence. In an answer that is written at once. mayEnd: as KernelNames::give.
  bool isAttributes(InodeId ino, const Time& ctime);
  // Those of the last change: the kernel may go by them.
  uint64_t rightEndsMs() const { return untilMs_; }
  KernelNames& kernelNames() { return kernelNames_; }
  KernelTimeouts& timeouts() { return timeouts_; }          // of directories
  KernelTimeouts& fileTimeouts() { return fileTimeouts_; }  // of all else
  bool kernelMayNotAsk() const { return timeouts_.ending(); }
  kj::Promise<void> kernelAsks() { return timeouts_.ended(); }
  // For attributes of what was forgotten; of the names that this mount changes the kernel knows itself.
  kj::Promise<void> kernelAsksAll();

  void told(InodeId parent, const std::string& name, schema::Session::LookupResults::Reader answer);
  void told(schema::Session::GetattrResults::Reader answer);
  bool told(InodeId directory, uint64_t from, schema::Session::ReaddirResults::Reader answer);
  // from: the cookie that was asked with; kFirstCookie begins a listing. False: something changes there, and nothing was kept.
  void told(InodeId ino, uint64_t end, schema::Session::RowsResults::Reader answer);
  // Of the rows from the first up to `end`.
  void told(InodeId link, std::string target);
  void doubt(InodeId ino) { forgetInode(ino.value); }
  // An answer contradicts what is known of it.

  kj::Own<Change> begin(schema::Command::Reader command, bool foreseen = false);
  // foreseen: its outcome is known, and told to this by foreseen().
  kj::Own<Change> begin(InodeId ino);
  void foreseen(schema::Command::Reader command, schema::Session::ApplyResults::Reader answer);
  bool isBusy(InodeId ino) const { return busy_.count(ino.value) != 0; }
  // A command of this mount is about to change it, and what comes of that is not known yet.
  void changed(uint64_t count) { heard_ = kj::max(heard_, count); }
  // As the answer to it says.

  void forgetAll();
  // The kernel too, from kernelAsksAll() on.
  void attach();  // before each: everything is forgotten
  void lost() { untilMs_ = 0; }
  void renewed(uint64_t sentMs, uint64_t drop);
  uint64_t attaches() const { return attaches_; }
  void drop(schema::Callback::DropParams::Reader what);
  size_t size() const { return inodes_.size() + names_; }
  uint64_t answers() const { return answers_; }  // that it has given

  static constexpr uint64_t kFirstCookie = 2;  // below it are `.` and `..`

 private:
  struct Directory {
    std::unordered_map<std::string, kj::Maybe<InodeId>> names;  // 0: absent; null: not known, though the others are
    bool whole = false;     // what is not among them is absent
    uint64_t listedTo = 0;  // all up to that cookie are among them; 0: no listing is under way
    std::vector<Listed> listed;  // from the first on, as they were told; nothing has changed there since
    bool listedAll = false;
    InodeId parent;
  };
  struct Inode {
    kj::Own<schema::Attr::Reader> attributes;
    kj::Own<schema::Session::RowsResults::Reader> rows;
    uint64_t rowsEnd = 0;
    uint64_t rowsSince = 0;
  };

  bool valid() { return clock_.bootMs() < untilMs_; }
  bool mayKeep(schema::Keep::Reader keep, InodeId ino);
  void keepName(InodeId parent, const std::string& name, InodeId ino);
  void keepAttributes(schema::Attr::Reader attr);
  void keepRows(schema::Attr::Reader attr, capnp::List<schema::Row>::Reader rows, uint64_t view);
  // All that the file has.
  void makeRoom();
  void clear();
  void forget(const Touched& what);
  void forgetInode(uint64_t ino);
  void forgetNames(uint64_t directory);
  void forgetListing(Directory& directory);
  void keepListing(Directory& directory, uint64_t from, schema::Session::ReaddirResults::Reader answer);
  void keepMade(schema::Command::Reader command, schema::Attr::Reader made, bool isEmpty);

  Clock& clock_;
  size_t most_ = 100'000;
  kj::Function<void(InodeId)> moved_;
  uint64_t answers_ = 0;
  uint64_t lastSince_ = 0;
  uint64_t untilMs_ = 0;
  uint64_t attaches_ = 0;
  uint64_t heard_ = 0;    // Keep.count of the last change that this mount knows of
  uint64_t dropped_ = 0;  // of the last drop
  size_t names_ = 0;      // of all directories and listings, and the directories
  std::unordered_map<uint64_t, Directory> directories_;
  std::unordered_map<uint64_t, Inode> inodes_;
  std::unordered_map<uint64_t, std::string> targets_;
  std::unordered_map<uint64_t, uint32_t> changing_;  // by inode: Changes
  std::unordered_map<uint64_t, uint32_t> busy_;      // and those that are not foreseen
  KernelTimeouts timeouts_;
  KernelTimeouts fileTimeouts_;
  KernelNames kernelNames_;
};

}  // namespace dfs
