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
//   PUT /file                                   with X-OC-Mtime; If-None-Match: * first, which
//                                               gives 412 if the file exists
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

enum class Login { UNKNOWN, VISITOR, TOKEN, COOKIE };  // How a request has identified its user.

struct Context {
  std::string user;        // The user who is logged in. Empty if there is none.
  std::string path = "/";  // What the page is about, from the user's root.
  std::string at = {};     // The time or snapshot of a listing from history. Empty for the present.
  bool writable = false;   // The page offers changes.
  bool seesHistory = false;      // The page offers versions, deleted files and earlier times.
  bool seesStatus = true;        // The page links to the status page.
  std::string snapName = {};     // NAME, for a listing whose path leads through .snap/NAME.
  std::string presentPath = {};  // That path without .snap/NAME.
  size_t foldersOutside = 0;
  // How many folders of the path, from the root on, are not in the snapshot `at`.

  Login login = Login::UNKNOWN;
  std::string userName = {};  // If set, it is shown instead of `user`.
  bool administers = false;
  bool mayAddEntries = true;  // The present permissions of the listed folder allow new entries.
  std::string tokenId = {};
  // Scripts send it back as DFS-Page-Token, and forms as kPageTokenField.
};

struct Fill {
  uint64_t used = 0;
  uint64_t limit = 0;  // Zero means no limit.

  double fraction() const { return limit == 0 ? 0 : double(used) / double(limit); }
};

struct TreeUsage {
  Fill bytes = {}, inodes = {};

  Fill fullest() const { return inodes.fraction() > bytes.fraction() ? inodes : bytes; }
};

enum class Kind { FILE, DIRECTORY, SYMLINK, OTHER };

struct EntryRights {
  // What the file permissions allow, regardless of the token's rights.
  bool read = true, rename = true, move = true;  // Whoever may rename the entry may delete it.
  bool isProvisional = false;                    // The entry's ACL has not been read yet.
};

struct Entry {
  std::string name;
  Kind kind = Kind::FILE;
  uint64_t bytes = 0;
  int64_t modified = 0;  // In seconds since 1970, like all times here.
  uint64_t measurable = 0;
  // The inode number, if this is a directory whose usage the user may see.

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
  std::string at;       // A TIME at which the entry existed. Empty for the present version.
  int64_t until = 0;    // When it was replaced or deleted.
  std::string by = {};  // Who replaced or deleted it. Empty if that is not known.
  std::string movedTo = {};
  // Its new path from the user's root. Empty if it was not moved, or that path is hidden.

  bool mayRestore = true;  // The permissions of its folder allow a restore.
};

std::string versions(const Context& file, const std::vector<PastEntry>& newestFirst);
std::string deleted(const Context& directory, const std::vector<PastEntry>& newestFirst,
                    bool more = false);
// The entries' names are paths like "a/b". `more` means that the list is incomplete.

struct Snapshot {
  std::string name;
  int64_t created = 0;
  bool inherited = false;  // It was taken of an ancestor directory, so its sizes are not shown.
  uint64_t bytes = 0, heldBytes = 0;
  bool removable = false;
  uint64_t id = 0;
  bool shadowed = false;  // Its name leads to another snapshot.
  std::string deletedFolder = {};
  // For a snapshot of a deleted folder, that folder's path from the user's root.

  bool onHold = false, inUse = false;
};

std::string snapshots(const Context& directory, const std::vector<Snapshot>& newestFirst,
                      bool mayCreate);

struct Quota {
  std::string path;  // From the user's root.
  TreeUsage usage = {};
};

std::string quotas(const Context& directory, const std::vector<Quota>& fullestFirst, bool more);

struct TrafficSample;
std::string status(const Context& context, const std::string& json,
                   const std::vector<TrafficSample>& traffic);
// `json` is the report of Admin.status.

std::string error(const Context& context, unsigned httpStatus, std::string_view sentence);

struct Asset {
  std::string_view contentType;
  std::string_view bytes;  // In static storage.
  std::string_view etag;   // Includes the quotes.
};

std::optional<Asset> asset(std::string_view name);
// Takes a name like "page.css". Assets hold no secret and are served without a login, because the
// page for a 401 needs them.

}  // namespace dfs::page
