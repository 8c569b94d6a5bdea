// dfs du: from the name server's totals, or by walking the tree where there are none.

#include "common/text/size_text.h"
#include "fuse-client/paths/directory_reader.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/quotas.h"
#include "tools/files/files.h"
#include "tools/files/refusal.h"

namespace dfs {
namespace {

class UsageReport {
 public:
  UsageReport(Job& job, const FileOptions& options) : job_(job), options_(options) {}
  Task<void> run(Operand operand);

 private:
  Task<void> addSubdirectory(HeldInode directory, Operand place, uint32_t depth, Usage& sum);
  Task<Usage> measure(HeldInode directory, Operand place, uint32_t depth, Usage total);
  Task<void> print(const Operand& place, Usage used, std::optional<uint32_t> owner = {});
  Task<void> printOwners(Operand place);
  Task<void> showHistory(Operand operand);
  bool isFirstName(const HeldInode& inode);

  Job& job_;
  const FileOptions& options_;
  bool walks_ = false;
  std::set<InodeId> linked_;
  Quotas::ByOwner owners_;
};

Task<void> UsageReport::print(const Operand& place, Usage used, std::optional<uint32_t> owner) {
  JsonObject record{{"path", place.given}, {"bytes", used.bytes}};
  std::ostringstream line;
  line << (options_.exactBytes ? alignRight(std::to_string(used.bytes), 15)
                               : alignRight(sizeText(static_cast<double>(used.bytes)), 9))
       << " " << alignRight(std::to_string(used.inodes), 10);
  if (options_.ofHistory) {
    line << (used.inodes == 1 ? " entry    " : " entries  ");
  } else {
    line << (used.inodes == 1 ? " inode   " : " inodes  ");
  }
  record[options_.ofHistory ? "entries" : "inodes"] = used.inodes;
  if (owner) {
    record.update({{"uid", *owner}, {"user", job_.owners().user(*owner)}});
    line << alignLeft(job_.owners().user(*owner), 10) << "  ";
  }
  job_.succeeded();
  return job_.report(options_.json, record, line.str() + place.given);
}

Task<void> UsageReport::printOwners(Operand place) {
  std::vector<std::pair<uint32_t, Usage>> owners(owners_.begin(), owners_.end());
  std::stable_sort(owners.begin(), owners.end(),
                   [](auto& a, auto& b) { return a.second.bytes > b.second.bytes; });
  if (owners.empty() && !options_.json) co_await print(place, {});
  for (auto& [uid, used] : owners) co_await print(place, used, uid);
}

Task<void> UsageReport::showHistory(Operand operand) {
  auto directory = co_await job_.findDirectory(operand, kToRead | kToSearch);
  auto owners = co_await job_.remote().answered(
      job_.tree().vfs().quotas().history(directory->ino, job_.tree().caller()));
  explainRefusal(operand, owners.err());
  owners_ = kj::mv(*owners);
  co_await printOwners(operand);
}

bool UsageReport::isFirstName(const HeldInode& inode) {
  // Below `.snap` the link count does not tell.
  if (inode.isDirectory() || (inode->nlink == 1 && !job_.tree().isPast(*inode))) return true;
  return linked_.insert(job_.tree().vfs().past().origin(inode->ino)).second;
}

Task<void> UsageReport::addSubdirectory(HeldInode directory, Operand place, uint32_t depth,
                                        Usage& sum) {
  if (depth > kTreeDepthMax) failErrno(place.given, Errno::NAME_TOO_LONG);
  co_await job_.remote().demand(*directory, kToRead | kToSearch, place.given);
  DirectoryUsage known;
  if (!walks_) {
    // The question about the top has recalled the leases.
    auto asked = job_.tree().vfs().quotas().usage(directory->ino, Quotas::Freshness::COMMITTED);
    known = co_await unlessRefused(job_, kj::mv(asked), place);
  }
  auto used = co_await measure(directory, place, depth, known.used);
  sum = sum + used;
}

Task<Usage> UsageReport::measure(HeldInode directory, Operand place, uint32_t depth, Usage total) {
  // Prints its subdirectories, then itself. total: the name server's, which a walk ignores.
  Usage counted;
  std::map<std::string, HeldInode> subdirectories;
  DirectoryReader reader(job_.tree(), directory);
  while (walks_ || depth < options_.depth) {
    auto page = co_await job_.remote().must(reader.next(kDirEntriesPerAnswerMax), place.given);
    if (page.empty()) break;
    for (auto& [name, inode] : page) {
      if (inode.isDirectory()) subdirectories.emplace(name, inode);
      if (!walks_ || !isFirstName(inode)) continue;
      Usage own{inode->allocated, 1};
      counted = counted + own;
      if (options_.byUser) owners_[inode->uid] = owners_[inode->uid] + own;
    }
  }
  for (auto& [name, inner] : subdirectories)
    co_await job_.tolerate(addSubdirectory(inner, place.below("/" + name), depth + 1, counted));
  if (walks_) total = counted;
  if (depth <= options_.depth && !options_.byUser) co_await print(place, total);
  co_return total;
}

Task<void> UsageReport::run(Operand operand) {
  if (options_.ofHistory) co_return co_await showHistory(operand);
  auto last = operand.path.ends_with("/") ? LastLink::FOLLOW : LastLink::KEEP;
  auto top = co_await job_.find(operand, "", last);
  Usage total{top->allocated, 1};
  auto owner = options_.byUser ? std::optional(top->uid) : std::nullopt;
  if (!top.isDirectory()) co_return co_await print(operand, total, owner);
  co_await job_.remote().demand(*top, kToRead | kToSearch, operand.given);
  if (options_.byUser) {
    walks_ = true;  // the totals know no owners
    co_await measure(top, operand, 0, total);
    co_return co_await printOwners(operand);
  }
  std::string whyWalk = "there are no totals below .snap";
  if (!job_.tree().isPast(*top)) {
    auto known = co_await job_.remote().answered(
        job_.tree().vfs().quotas().usage(top->ino, Quotas::Freshness::CURRENT));
    explainRefusal(operand, known.err());
    whyWalk = known->complete ? "" : "the cluster is still computing its totals";
    total = known->used;
  }
  walks_ = !whyWalk.empty();
  if (walks_) job_.progress().say("dfs: " + operand.given + ": walking the tree: " + whyWalk);
  co_await measure(top, operand, 0, total);
}

}  // namespace

Task<void> showUsage(Job& job, const FileOptions& options, Operand operand) {
  UsageReport report(job, options);
  co_await report.run(operand);
}

}  // namespace dfs
