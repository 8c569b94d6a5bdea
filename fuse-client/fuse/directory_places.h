#pragma once
// Where the kernel believes each directory to be, and by which number it knows it.
//
// A directory that another mount has moved is one that the kernel finds in two places. To move its old entry it needs locks that it only
// tries (d_splice_alias): within a rename(2) it never gets them, and by chance not where others rename or make files; the call fails
// with ESTALE. So what has moved is told by another number, as if it were another directory, and nothing is left to be moved. What is
// open by the old number goes on; only getcwd(2) and `..` of who works there do not follow the move.
//
// A node, the kernel's number of a directory: its InodeId in the lower 48 bits, above them which of its numbers this is, from 0.
//
// Thread: the loop's. Owner: FuseOps. At most one record for each node that the kernel knows.

#include "common/cluster/moment.h"
#include "fuse-client/vfs/state_transfer.h"

#include <kj/common.h>

#include <map>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace dfs {

constexpr unsigned kNodeInodeBits = kInodeBits;
constexpr uint64_t kFirstStandInNumber = 0xff00;  // from here on they are RenameGuard's
constexpr InodeId inodeOfNode(uint64_t node) {
  return InodeId(node & ((uint64_t(1) << kNodeInodeBits) - 1));
}

class DirectoryPlaces {
 public:
  using Place = std::pair<uint64_t, std::string>;  // the parent's node, and the name there

  DirectoryPlaces() = default;
  KJ_DISALLOW_COPY(DirectoryPlaces);

  bool hasMoved(InodeId directory, const Place& place) const;  // the kernel has it elsewhere
  uint64_t nodeAt(InodeId directory, const Place& place);
  // By which the kernel is to be told that it is there: another one than before if it has moved.
  void told(uint64_t node, const Place& place);
  // An answer says so; the kernel gives each back one day.
  uint64_t nodeOf(InodeId directory) const;
  // The last one that it was told by.
  std::vector<uint64_t> laterNodesOf(InodeId directory) const;
  // All that the kernel knows, except number 0.
  void reached(uint64_t node);
  // The answer to a file handle names it, wherever it is. The kernel puts it where the directory is found next, so that is told by this
  // node too.
  void prefer(
      uint64_t node);  // the directory is told by it from now on. REQUIRES: the kernel knows it
  const Place* placeOf(
      uint64_t node) const;  // null: the kernel does not know it. Of parent 0: nor where it is
  uint64_t nodeIn(const Place& place) const;  // 0: none
  std::vector<uint64_t> nodes() const;
  void renamed(const Place& source, const Place& target, bool exchanged);
  void forgot(uint64_t node, uint64_t lookups);

  void save(schema::FuseState::Builder to) const;
  void restore(schema::FuseState::Reader from);
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  struct Record {
    Place place;           // of parent 0: not known
    uint64_t lookups = 0;  // answers with this node that the kernel has not given back
  };

  void tellBy(InodeId directory, uint64_t node);
  Record& answered(uint64_t node);
  void put(uint64_t node, Record& record, const Place& place);
  void leave(uint64_t node, const Place& place);
  void renumber(InodeId directory);
  void save(uint64_t node, schema::FuseState::Directory::Builder to) const;
  void changed(uint64_t node);

  Recorder recorder_;
  std::unordered_map<uint64_t, Record> records_;  // by node
  std::map<Place, uint64_t> nodes_;               // the one that was last put there
  struct Numbers {
    uint64_t newest;
    uint32_t known;  // of this directory's nodes, how many have a record
  };
  std::unordered_map<uint64_t, Numbers> renumbered_;
  // By InodeId: directories with more than one node, until all are forgotten. The kernel may give the newest back at once, having found
  // another one under the name, and ask again: an older one would be in two places still.
};

}  // namespace dfs
