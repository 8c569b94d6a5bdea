#pragma once
// One page of the change feed for one subscriber: selects records of the ChangeLog, and hides what the subscriber may not see (I2, I3).
//
// Thread: the loop's. Owner: a local, which must not be kept across a wait. The arguments outlive it.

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
    std::optional<Rights> user = {};  // if set, there is one tree, and changes have paths
    InodeId root = kRootInode;        // of that user's paths
    std::vector<SessionId> ownSessions = {};
  };
  struct Page {
    std::vector<Change> changes;
    ChangePosition next;
  };

  ChangeReader(Queries& queries, const ChangeLog& log, const Request& request);
  KJ_DISALLOW_COPY(ChangeReader);

  Page read(ChangePosition from);
  // Its size and work are bounded, so it may be empty before the log's end. REQUIRES: the log has that position.
  Errno
  checkTree();  // with paths, today. NO_ENT: it is gone or outside. ACCESS: the user cannot list it

 private:
  using Record = ChangeLog::Record;

  InodeId tree() const { return *request_.subscription.trees.begin(); }
  bool isSubscribed(const Record& record);
  void addByInode(const Record& record);
  bool addByPath(const Record& record, uint64_t number);  // false: the tree has left its place
  void addMove(const Change& move, uint64_t number);
  void addArrival(const Change::Subject& subject, const std::string& path, uint64_t number);
  std::optional<std::string> pathOf(const Change::Place& place);  // none: it is hidden
  bool isListable(InodeId directory,
                  uint64_t number);  // before that record, whatever is true today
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
