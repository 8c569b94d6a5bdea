#include "tools/fsck/lost_remover.h"

#include "common/async/retry.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/process.h"
#include "common/text/name_text.h"

#include <iostream>

namespace dfs {

LostRemover::LostRemover(const LostScope& scope, Observer removed, Totals& totals)
    : scope_(scope),
      removed_(kj::mv(removed)),
      totals_(totals),
      remote_(scope.nameservers, {"", 0}, "dfs lost rm"),
      cluster_(scope.nameservers, remote_.io()) {
  remote_.tree().prepareForChanges();
}

void LostRemover::run(const Losses& losses) {
  auto failure = kj::runCatchingExceptions([&]() {
    for (auto next = losses.begin(); next != losses.end();) {
      Losses batch;
      for (; next != losses.end() && batch.size() < LostFinder::kBatchMax; ++next) {
        if (next->holder == fsck::Loss::LIVE) batch.push_back(*next);
      }
      while (!batch.empty()) batch = removeOneNameEach(batch);
    }
  });
  // This saves the removals, and ends the session.
  KJ_IF_MAYBE(e, failure) return remote_.run(kj::mv(*e));
  remote_.run(kj::READY_NOW);

  // A file stays in the trash while it has versions, and these may come after it.
  if (purge(losses) != 0) totals_.kept += purge(losses);
}

LostRemover::Losses LostRemover::removeOneNameEach(const Losses& losses) {
  std::map<InodeId, Target> targets;
  std::vector<LostFile> files;
  cluster_.acrossFailovers([&]() { files = finder_.describe(losses); });
  for (auto& file : files) {
    auto name =
        std::ranges::find_if(file.names, [this](auto& one) { return scope_.contains(one); });
    if (name != file.names.end()) targets.emplace(file.loss.row.ino, Target{file.loss, *name});
  }
  kj::Vector<kj::Promise<void>> lookups;
  for (auto& [ino, target] : targets) lookups.add(locate(target));
  awaitAll(kj::mv(lookups));

  Losses located;
  for (auto& [ino, target] : targets) {
    if (target.spot) located.push_back(target.loss);
  }
  cluster_.acrossFailovers([&]() { files = finder_.describe(finder_.check(located)); });
  Losses withMoreNames;
  kj::Vector<kj::Promise<void>> removals;
  for (auto& file : files) {
    if (file.loss.isCertain && !file.names.empty())
      removals.add(remove(targets.at(file.loss.row.ino), withMoreNames));
  }
  totals_.spared += located.size() - removals.size();
  awaitAll(kj::mv(removals));
  return withMoreNames;
}

Task<void> LostRemover::locate(Target& target) {
  kj::Promise<Outcome<Spot>> lookup = remote_.tree().locate(target.path, LastLink::KEEP);
  auto spot = co_await remote_.answered(kj::mv(lookup));
  if (!spot.ok() && !leadsNowhere(spot.err())) {
    fail(target.path, spot.err());
  } else if (!spot.ok() || !spot->inode || (*spot->inode)->ino != target.loss.row.ino) {
    ++totals_.spared;
  } else {
    spot->expecting = Expecting::SAME_VERSION;
    target.spot = kj::mv(*spot);
  }
}

Task<void> LostRemover::remove(Target& target, Losses& withMoreNames) {
  auto& tree = remote_.tree();
  auto err = co_await remote_.answered(tree.remove(*target.spot));
  if (err == Errno::CHANGED || err == Errno::NO_ENT) {
    ++totals_.spared;
    co_return;
  }
  if (err != Errno::OK) co_return fail(target.path, err);
  ++totals_.names;
  removed_(target.loss, target.path);
  if ((*target.spot->inode)->nlink == 1) co_return;
  co_await remote_.must(tree.sync(target.spot->directory), target.path);  // for describe()
  withMoreNames.push_back(target.loss);
}

uint64_t LostRemover::purge(const Losses& losses) {
  uint64_t kept = 0;
  for (auto next = losses.begin(); next != losses.end();) {
    auto end = next + std::min<ptrdiff_t>(losses.end() - next, LostFinder::kBatchMax);
    cluster_.acrossFailovers([&]() { kept += purgeBatch({next, end}); });
    next = end;
  }
  return kept;
}

uint64_t LostRemover::purgeBatch(Losses losses) {
  losses = finder_.check(kj::mv(losses));
  std::erase_if(losses, [](auto& loss) { return !loss.isCertain; });
  for (;;) {
    auto request = cluster_.admin().purgeRequest();
    auto uses = request.initUses(static_cast<unsigned>(losses.size()));
    for (unsigned i = 0; i < uses.size(); ++i) toWire(losses[i].row, uses[i]);
    auto answer = cluster_.ask(request.send());
    if (answer.getErr() != Errno::OK) failErrno("the trash", answer.getErr());
    if (answer.getPurged() == 0) return answer.getKept();
    totals_.purged += answer.getPurged();
  }
}

void LostRemover::fail(const std::string& path, Errno err) {
  std::cerr << "dfs: " << shown(scope_.called(path)) << ": " << errorText(err) << "\n";
  if (totals_.failureCode == kExitOk) totals_.failureCode = exitCodeFor(err);
}

void LostRemover::awaitAll(kj::Vector<kj::Promise<void>> calls) {
  auto& io = remote_.io();
  auto interrupted = endSignal(io.unixEventPort).then([](int) {
    failCommand(kExitFailed, "interrupted; repeat the command to go on");
  });
  kj::joinPromises(calls.releaseAsArray()).exclusiveJoin(kj::mv(interrupted)).wait(io.waitScope);
}

}  // namespace dfs
