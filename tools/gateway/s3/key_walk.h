#pragma once
// Lists one page of a bucket's keys and common prefixes, in the order of their bytes.
//
// Thread: the loop's. Owner: the operation. The walk and the call outlive the walk's promise.
// Errors: thrown as a Refusal.
// It lists files, links to files in the bucket, and folder objects. Below the prefix it enters
// no link, and no directory that the user may not list.

#include "tools/gateway/s3/s3_call.h"

namespace dfs::gateway::s3 {

struct KeyQuery {
  std::string prefix;
  std::string delimiter;
  std::string after;  // The listing starts after this key or common prefix.
  size_t countMax = 0;
  bool takesAnyBytes = false;  // If false, names that are not UTF-8 are left out.
  std::string ticket = {};     // See SortedDirectories::of().

  std::optional<std::string> commonPrefixOf(const std::string& key) const;
};

struct ListedKey {
  std::string key;
  std::optional<Attr> attr;  // Not set for a common prefix.
};

class KeyWalk {
 public:
  KeyWalk(S3Call& call, KeyQuery query) : call_(call), query_(kj::mv(query)) {}
  KJ_DISALLOW_COPY(KeyWalk);

  Task<void> run();
  const std::vector<ListedKey>& keys() const { return keys_; }
  bool isTruncated() const { return isTruncated_; }
  void continueWith(const std::string& ticket);
  // Lets the next page, which will present `ticket`, reuse the large directories that this walk
  // read.

 private:
  struct Pending {
    ListedKey listed;
    std::optional<HeldInode> directory;
    // If it is set, the key's last name has yet to be looked up in this directory.
  };

  bool isFull() const { return keys_.size() > query_.countMax; }
  std::string startIn(const std::string& directoryKey) const;
  Task<void> visit(HeldInode directory, std::string directoryKey, bool isFirst);
  Task<std::optional<HeldInode>> lookUp(HeldInode directory, std::string name);
  Task<std::optional<ListedKey>> resolve(Pending pending);
  bool needsFlush() const;
  Task<void> flush();

  S3Call& call_;
  const KeyQuery query_;
  std::vector<Pending> pending_;
  std::vector<ListedKey> keys_;
  bool isTruncated_ = false;
  std::map<InodeId, uint64_t> reads_;  // The SortedNames::serial of each large directory read.
};

}  // namespace dfs::gateway::s3
