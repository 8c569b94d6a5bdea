#pragma once
// What the metadata cache knows of one directory: present and absent names, and one contiguous part
// of its listing.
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
  static constexpr uint64_t kFirstCookie = 2;  // The cookies up to this one belong to `.` and `..`.
  using Page = schema::Session::ReaddirResults::Reader;
  struct Listed {
    std::string name;
    InodeId ino;
    schema::Kind kind;
    uint64_t cookie;
  };
  struct Listing {
    InodeId parent;
    kj::ArrayPtr<const Listed> entries;
    // Sorted by cookie, and valid until the next change of the cache.

    bool isComplete = false;  // The directory has no other entries.
  };

  size_t size() const { return names_.size() + listed_.size(); }
  size_t nameCount() const { return names_.size(); }
  bool hasAllNames() const { return hasAllNames_; }  // If true, a name without a record is absent.
  bool isEmpty() const;                              // Also returns false if that is not known.
  const kj::Maybe<InodeId>* record(const std::string& name) const;
  // Returns nullptr if the name has no record. A record of 0 means that the name is absent. A null
  // record means that the name is unknown, as an exception to hasAllNames().
  Listing listed() const;
  kj::Maybe<Listing> listedAfter(uint64_t cookie) const;
  // Returns null if the entries after the cookie are not known.

  bool isListedAround(uint64_t cookie) const;
  // Returns whether the cached part of the listing includes the cookie, or ends at it.

  void insertName(const std::string& name, InodeId ino);
  // Inode 0 records that the name is absent.

  void insertPage(uint64_t from, Page page);  // `from` is the cookie of the request.
  void setCreatedEmpty() { hasAllNames_ = true; }
  void invalidateName(const std::string& name);
  void invalidateListing();

 private:
  uint64_t listedEnd() const { return listed_.empty() ? listedFrom_ : listed_.back().cookie; }
  void extendListing(uint64_t from, Page page);

  std::unordered_map<std::string, kj::Maybe<InodeId>> names_;
  bool hasAllNames_ = false;
  uint64_t namedTo_ = 0;
  // All entries up to this cookie are in `names_`. Zero means that no listing is in progress.

  uint64_t listedFrom_ = kFirstCookie;
  std::vector<Listed> listed_;  // The entries after `listedFrom_`.
  bool isListedToEnd_ = false;
  InodeId parent_;
};

}  // namespace dfs
