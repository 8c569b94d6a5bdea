#pragma once
// Reads one page of the change feed for one subscriber. It selects records of the ChangeLog, and
// hides what the subscriber may not see (I2, I3).
//
// Thread: the loop's. Owner: a local variable, which must not be kept across a wait. The
// constructor's arguments outlive it.

#include "nameserver/meta/changes/directory_sights.h"
#include "nameserver/meta/queries.h"

namespace dfs {

struct Subscription {
  // As in fuse-client/vfs/changes.h.
  std::unordered_set<InodeId> trees, directories, files, ancestors;

  bool empty() const {
    return trees.empty() && directories.empty() && files.empty() && ancestors.empty();
  }
  bool operator==(const Subscription&) const = default;
};

class ChangeReader {
 public:
  struct Request {
    const Subscription& subscription;
    std::optional<Restrictions> restrictions = {};
    std::optional<Rights> user = {};  // If set, there is exactly one tree, and changes have paths.
    InodeId root = kRootInode;        // The directory at which that user's paths start.
    std::vector<SessionId> ownSessions = {};
  };
  struct Page {
    std::vector<Change> changes;
    ChangePosition next;
  };

  ChangeReader(Queries& queries, const ChangeLog& log, const Request& request);
  KJ_DISALLOW_COPY(ChangeReader);

  Page read(ChangePosition from);
  // A page's size and work are bounded, so it may be empty even before the log's end.
  // REQUIRES: the log has the position `from`.

  Errno checkTree();
  // Checks the current state of the one tree of a request with paths. Fails with NO_ENT if the tree
  // is gone or outside the subscriber's subtree, and with ACCESS if the user cannot list it.

 private:
  using Record = ChangeLog::Record;

  InodeId tree() const { return *request_.subscription.trees.begin(); }
  bool isSubscribed(const Record& record);
  void addByInode(const Record& record);
  bool addByPath(const Record& record, uint64_t number);
  // Returns false if the tree has been moved or removed.

  void addMove(const Change& move, uint64_t number);
  void addArrival(const Change::Subject& subject, const std::string& path, uint64_t number);
  std::optional<std::string> pathOf(const Change::Place& place);
  // Returns nothing if the name is hidden from the subscriber.

  bool isListable(InodeId directory, uint64_t number);
  // Judges by the state just before the record `number`, whatever the current state is.

  void add(Change::Kind kind, const Change::Subject& subject, std::string path);

  Queries& queries_;
  meta::Store store_;
  const ChangeLog& log_;
  const Request& request_;
  const ChangeViewer viewer_;
  DirectorySights sights_;
  std::vector<Change> changes_;
  uint64_t otherWork_ = 0;
};

}  // namespace dfs
