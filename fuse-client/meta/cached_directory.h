#pragma once
// What the metadata cache knows of one directory: names, absent ones too, and one contiguous part of its listing.
//
// Thread: the loop's. Owner: MetadataCache, which decides what may be inserted and served.

#include "common/base/ids.h"

#include <rpc-schema/namespace.capnp.h>

#include <string>
#include <unordered_map>
#include <vector>

namespace dfs {

class CachedDirectory {
 public:
  static constexpr uint64_t kFirstCookie = 2;  // below it are `.` and `..`
  using Page = schema::Session::ReaddirResults::Reader;
  struct Listed {
    std::string name;
    InodeId ino;
    schema::Kind kind;
    uint64_t cookie;
  };
  struct Listing {
    InodeId parent;
    kj::ArrayPtr<const Listed> entries;  // by cookie; valid until the next change of the cache
    bool isComplete = false;             // the directory has no others
  };

  size_t size() const { return names_.size() + listed_.size(); }
  size_t nameCount() const { return names_.size(); }
  bool hasAllNames() const { return hasAllNames_; }  // a name without a record is absent
  bool isEmpty() const;                              // false also if that is not known
  const kj::Maybe<InodeId>* record(const std::string& name) const;
  // nullptr: there is none. 0: the name is absent. Null: it is the exception to hasAllNames().
  Listing listed() const;
  kj::Maybe<Listing> listedAfter(uint64_t cookie) const;  // null: not known
  bool isListedAround(uint64_t cookie) const;  // the cached part includes it, or ends at it

  void insertName(const std::string& name, InodeId ino);  // 0: it is absent
  void insertPage(uint64_t from, Page page);              // from: the cookie that was asked with
  void setCreatedEmpty() { hasAllNames_ = true; }
  void invalidateName(const std::string& name);
  void invalidateListing();

 private:
  uint64_t listedEnd() const { return listed_.empty() ? listedFrom_ : listed_.back().cookie; }
  void extendListing(uint64_t from, Page page);

  std::unordered_map<std::string, kj::Maybe<InodeId>> names_;
  bool hasAllNames_ = false;
  uint64_t namedTo_ = 0;  // all entries up to that cookie are in names_; 0: no listing is under way
  uint64_t listedFrom_ = kFirstCookie;
  std::vector<Listed> listed_;  // the entries after that cookie
  bool isListedToEnd_ = false;
  InodeId parent_;
};

}  // namespace dfs
