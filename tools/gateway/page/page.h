#pragma once
// The gateway's pages: pure functions from plain data to HTML in UTF-8, and the files they load.
//
// Thread: any; values only. Every string that comes in is raw bytes and is escaped here.
//
// The routes that the pages rely on. TIME is what the caller gave as `at`, URL-escaped.
//   GET /dir/, GET /file, both with ?at=TIME    a listing, the contents; /dir redirects to /dir/
//   GET /dir/?sort=...                          another page or order of it (pager.h)
//   GET /file?versions, GET /dir/?deleted       versions(), deleted()
//   GET /dir/?snapshots, GET /dir/?quotas       snapshots(), quotas()
//   GET /dir/.snap/NAME/                        a listing of a snapshot
//   GET /dir/?archive                           a download; by POST, of the names in fields "hex"
//   GET /.dfs/, GET /.dfs/NAME                  status(), asset()
// Forms, which work without scripts. If the request accepts text/html, success is 303 to the
// directory and failure is error(). Their queries also have kPageTokenField.
//   POST /dir/                                  multipart, each file in a field "file"
//   POST /path?restore&at=TIME                  a version; without a body
//   POST /path?restore                          out of the trash, or of the snapshot in the path
// Scripts accept text/plain, take any 2xx for success and show the body of anything else.
//   HEAD /file
//   PUT /file                                   with X-OC-Mtime; If-None-Match: * first, 412 if it is there
//   DELETE /path                                a directory with all that is in it
//   MKCOL /dir/                                 405 if it is there
//   MOVE /path, COPY /path                      Destination, Overwrite: F; 412 if that is there
//   POST /path?restore, with and without at
//   POST /dir/?create-snapshot=NAME, POST /dir/?remove-snapshot=NAME

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dfs::page {

inline constexpr const char* kContentSecurityPolicy =
    "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; "
    "connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

inline constexpr const char* kPageTokenField = "page-token";

enum class Login { UNKNOWN, VISITOR, TOKEN, COOKIE };  // how a request has named its user

struct Context {
  std::string user;              // who is logged in; empty: nobody
  std::string path = "/";        // what the page is about, from the user's root
  std::string at = {};           // of a listing out of the past; empty: the present
  bool writable = false;         // changes are offered
  bool seesHistory = false;      // versions, deleted files and earlier times are offered
  bool seesStatus = true;        // the status page is offered
  std::string snapName = {};     // of a listing whose path leads through .snap/NAME
  std::string presentPath = {};  // that path without these two
  size_t foldersOutside = 0;     // so many, from the root on, are not in the snapshot `at`
  Login login = Login::UNKNOWN;
  std::string userName = {};  // shown instead of `user`
  bool administers = false;
  bool mayAddEntries = true;  // to the listed folder as it is at present, by its permissions
  std::string tokenId = {};   // sent back as DFS-Page-Token by scripts, kPageTokenField by forms
};

struct Fill {
  uint64_t used = 0;
  uint64_t limit = 0;  // 0: none

  double fraction() const { return limit == 0 ? 0 : double(used) / double(limit); }
};

struct TreeUsage {
  Fill bytes = {}, inodes = {};

  Fill fullest() const { return inodes.fraction() > bytes.fraction() ? inodes : bytes; }
};

enum class Kind { FILE, DIRECTORY, SYMLINK, OTHER };

struct EntryRights {
  // By the permissions, whatever the token allows.
  bool read = true, rename = true, move = true;  // whoever may rename it may delete it
  bool isProvisional = false;                    // its access list has not been read yet
};

struct Entry {
  std::string name;
  Kind kind = Kind::FILE;
  uint64_t bytes = 0;
  int64_t modified = 0;     // seconds since 1970, as all times here
  uint64_t measurable = 0;  // the inode of a directory whose usage the user may see
  std::optional<TreeUsage> usage = {};
  uint32_t uid = 0;
  std::string owner = {};
  EntryRights may = {};
};

// A listing is its head, a row for each entry of the page, and its foot.
struct ListingPage;
std::string listingHead(const Context& context, const ListingPage& page);
std::string listingRow(const Context& context, const Entry& entry);
std::string listingFoot(const Context& context, const ListingPage& page);

struct PastEntry {
  Entry entry;
  std::string at;            // a TIME at which it was there; empty: it is the present version
  int64_t until = 0;         // when it was replaced or deleted
  std::string by = {};       // who did that; empty: not known
  std::string movedTo = {};  // from the user's root; empty: not moved, or hidden
  bool mayRestore = true;    // by the permissions of its folder
};

std::string versions(const Context& file, const std::vector<PastEntry>& newestFirst);
std::string deleted(const Context& directory, const std::vector<PastEntry>& newestFirst,
                    bool more = false);  // more: these are not all. Their names are paths "a/b"

struct Snapshot {
  std::string name;
  int64_t created = 0;
  bool inherited = false;  // taken of a parent; its sizes are not shown
  uint64_t bytes = 0, heldBytes = 0;
  bool removable = false;
  uint64_t id = 0;
  bool shadowed = false;           // its name leads to another snapshot
  std::string deletedFolder = {};  // its path from the user's root, if it is of one
  bool onHold = false, inUse = false;
};

std::string snapshots(const Context& directory, const std::vector<Snapshot>& newestFirst,
                      bool mayCreate);

struct Quota {
  std::string path;  // from the user's root
  TreeUsage usage = {};
};

std::string quotas(const Context& directory, const std::vector<Quota>& fullestFirst, bool more);

struct TrafficSample;
std::string status(const Context& context, const std::string& json,
                   const std::vector<TrafficSample>& traffic);  // json: of Admin.status
std::string error(const Context& context, unsigned httpStatus, std::string_view sentence);

struct Asset {
  std::string_view contentType;
  std::string_view bytes;  // static
  std::string_view etag;   // with its quotes
};

std::optional<Asset> asset(std::string_view name);
// "page.css". They hold no secret and are served without a login: the page of a 401 needs them.

}  // namespace dfs::page
