#pragma once
// One page of a bucket's keys and common prefixes, in the order of their bytes.
//
// Thread: the loop's. Owner: the operation; it and the call outlive its promise. Errors: refusals.
// It lists files, links to files in the bucket, and folder objects. Below the prefix it enters
// no link, and no directory that the user may not list.

#include "tools/gateway/s3/s3_call.h"

namespace dfs::gateway::s3 {

struct KeyQuery {
  std::string prefix;
  std::string delimiter;
  std::string after;  // a key or common prefix
  size_t countMax = 0;
  bool takesAnyBytes = false;  // otherwise names that are not UTF-8 are left out
  std::string ticket = {};     // as in SortedDirectories

  std::optional<std::string> commonPrefixOf(const std::string& key) const;
};

struct ListedKey {
  std::string key;
  std::optional<Attr> attr;  // none: it is a common prefix
};

class KeyWalk {
 public:
  KeyWalk(S3Call& call, KeyQuery query) : call_(call), query_(kj::mv(query)) {}
  KJ_DISALLOW_COPY(KeyWalk);

  Task<void> run();
  const std::vector<ListedKey>& keys() const { return keys_; }
  bool isTruncated() const { return isTruncated_; }
  void continueWith(const std::string& ticket);  // that of the next page

 private:
  struct Pending {
    ListedKey listed;
    std::optional<HeldInode> directory;  // set: the key's last name is yet to be looked up there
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
  std::map<InodeId, uint64_t> reads_;  // the serials of large directories
};

}  // namespace dfs::gateway::s3
