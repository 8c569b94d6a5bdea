#include "tools/files/job.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "tools/admin/confirmation.h"

namespace dfs {
namespace {

std::string lexicalParent(std::string path) {
  path.erase(path.find_last_not_of('/') + 1);
  if (path == ".") return "..";
  if (baseName(path).empty()) return path + "/..";
  auto slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return path.substr(0, slash == 0 || path[slash - 1] == ':' ? slash + 1 : slash);
}

}  // namespace

Operand Operand::below(const std::string& inner) const {
  auto join = [&inner](const std::string& top) {
    return top + inner.substr(top.ends_with("/") && !inner.empty() ? 1 : 0);
  };
  return {join(given), join(path)};
}

Job::Job(Remote& remote, std::vector<Operand> operands, bool showsProgress, size_t relayedColumns)
    : remote_(remote),
      operands_(kj::mv(operands)),
      progress_(remote.env(), showsProgress, relayedColumns) {}

Task<HeldInode> Job::findDirectory(Operand operand, uint32_t want) {
  auto directory = co_await remote_.must(tree().find(operand.path + "/"), operand.given);
  if (tree().isPast(*directory)) failErrno(operand.given, Errno::RO_FS);
  if (want != 0) co_await remote_.demand(*directory, want, operand.given);
  co_return directory;
}

Task<Operand> Job::nameOfParent(Operand place, InodeId parent) {
  // After a symbolic link, dropping the last name leads elsewhere.
  Operand shorter{lexicalParent(place.given), lexicalParent(place.path)};
  auto found = co_await tree().find(shorter.path);
  co_return found.ok() && (*found)->ino == parent ? shorter : place.below("/..");
}

Task<void> Job::each(Step step, bool json) {
  for (auto& operand : operands_) {
    auto before = failures_;
    co_await tolerate(step(operand));
    if (failures_ == before) succeeded();
  }
  if (isPlanOnly_) records_.markPlanOnly();
  if (json && hasList_) co_await print(records_.end());
  if (!isPlanOnly_) co_return;
  auto saying = remote_.files().run([json]() { sayPlanOnly(json); });
  co_await kj::mv(saying);
}

Task<void> Job::tolerate(kj::Promise<void> part) {
  auto failure = co_await attempt(kj::mv(part));
  KJ_IF_MAYBE(e, failure) {
    auto code = exitCodeOf(*e);
    if (outputBroken_ || code == kExitUnread || code == kExitUnreachable || code == kExitTimeout) {
      kj::throwFatalException(kj::mv(*e));
    }
    failed(code, sentenceOfFailure(*e));
  }
}

Task<void> Job::print(std::string text) {
  if (text.empty()) co_return;
  progress_.clear();
  printed_ = true;
  outputBroken_ = true;  // unless this comes to its end
  LocalTarget output(remote_.files(), "-", "", false, 0);
  co_await output.write(0, kj::heapArray(kj::arrayPtr(text.c_str(), text.size()).asBytes()));
  outputBroken_ = false;
}

Task<void> Job::report(bool json, const JsonObject& record, const std::string& line) {
  return print(json ? records_.next(record) : shown(line) + "\n");
}

void Job::failed(int exitCode, const std::string& sentence) {
  if (failures_++ == 0) firstCode_ = exitCode;
  progress_.say("dfs: " + sentence);
}

int Job::exitCode() const {
  return failures_ > 0 && succeeded_ ? kExitPartial : firstCode_;
}

Task<Errno> Tally::watch(kj::Promise<Errno> work) {
  co_await job_.remote().answered(kj::mv(work));
  for (auto [uid, count] : formerOwners_) {
    job_.progress().say("warning: " + top_.given + ": " + entriesText(count) + " that " +
                        job_.owners().user(uid) +
                        " owned came back with another owner, because only root can give files "
                        "away; root can return them with chown");
  }
  co_return ofTop_;
}

Task<void> Tally::restoreSettings(SettingsRestorer::Mode mode, bool quiet) {
  auto notes = co_await settings_.run(mode);
  for (auto& note : notes) {
    if (note.lost || !quiet) job_.progress().say(top_.below(note.path).given + ": " + note.text);
  }
}

kj::Promise<void> Tally::beforeFilling(const Successor& directory) {
  if (!restoresPolicies_) return kj::READY_NOW;
  return settings_.prepare(directory);
}

void Tally::begins(const std::string& path, const Attr& attr) {
  job_.progress().name(top_.below(path).given);
}

void Tally::done(const std::string& path) {
  ++entries_;
  job_.succeeded();
  job_.progress().entryDone();
  if (word_ != nullptr) job_.progress().say(std::string(word_) + " " + top_.below(path).given);
}

void Tally::pruned(const std::string& path) {
  ++pruned_;
  job_.progress().entryDone();
  job_.succeeded();
  if (word_ != nullptr) job_.progress().say("removed " + top_.below(path).given);
}

void Tally::kept(const std::string& path) {
  const char* reason =
      job_.tree().caller().uid == 0
          ? "the rollback could not put it back; move it away or remove it, and run this again"
          : "you may not remove it or might not get it back; root can complete the rollback";
  job_.failed(kExitDenied, top_.below(path).given + ": kept, because " + reason);
}

void Tally::failed(const std::string& path, Errno err) {
  if (path.empty()) {
    ofTop_ = err;
  } else if (err == Errno::EXIST) {
    job_.progress().say("dfs: " + top_.below(path).given + ": the name is taken; skipped");
  } else {
    job_.failed(exitCodeFor(err), top_.below(path).given + ": " + errorText(err));
  }
}

}  // namespace dfs
