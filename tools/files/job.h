#pragma once
// One run of a subcommand on files: its session, its output, and what has failed so far.
//
// Thread: main's, which also runs the loop. Owner: the command. The job outlives its promises.
// Invariant: an error with one operand is printed, and the next operand is tried. An error of the
// cluster or of the output ends the run.

#include "fuse-client/paths/recursive.h"
#include "tools/files/report.h"
#include "tools/restore/settings_restorer.h"
#include "tools/transfer/local.h"
#include "tools/transfer/remote.h"

namespace dfs {

struct Operand {
  std::string given;  // As the user typed it.
  std::string path;   // The path in the job's tree.

  Operand below(const std::string& inner) const;  // `inner` is "" or like "/a/b".
};

class Job {
 public:
  Job(Remote& remote, std::vector<Operand> operands, bool showsProgress, size_t relayedColumns = 0);

  Remote& remote() { return remote_; }
  Tree& tree() { return remote_.tree(); }
  Progress& progress() { return progress_; }
  OwnerNames& owners() { return owners_; }
  JsonList& records() { return records_; }
  size_t operands() const { return operands_.size(); }

  Task<HeldInode> find(const Operand& operand, const std::string& at, LastLink last) {
    return remote_.findAt(operand.path, at, last, operand.given);
  }
  Task<HeldInode> findDirectory(Operand operand, uint32_t want = 0);
  // Finds a directory outside history and snapshots. Throws unless the user has the permissions
  // `want` on it.

  Task<Operand> nameOfParent(Operand place, InodeId parent);
  // Returns a name for `parent`, the parent of the directory `place`, to show to a person.

  bool claim(const std::string& target) { return targets_.insert(target).second; }
  // Returns false if an earlier operand has claimed the same target.

  using Step = kj::Function<kj::Promise<void>(const Operand&)>;
  Task<void> each(Step step, bool json);
  // Runs `step` for all operands in order. With `json`, it then ends the list of records().

  Task<void> tolerate(kj::Promise<void> part);
  // Runs a part of a step. If the part fails, that is reported and the step goes on.

  Task<void> print(std::string text);
  // Writes to standard output on another thread, because a pager may block for longer than the
  // session timeout.

  Task<void> report(bool json, const JsonObject& record, const std::string& line);
  // Prints `record` if `json` is set, and otherwise `line`.

  const char* paragraph() const { return printed_ ? "\n" : ""; }
  // Returns the blank line that precedes each paragraph but the first.

  void endsAsPlan() { isPlanOnly_ = true; }
  // Makes each() say at its end that nothing was changed.

  void endsWithoutList() { hasList_ = false; }
  // For a subcommand whose JSON is not the list of records().

  void succeeded() { succeeded_ = true; }
  void failed(int exitCode, const std::string& sentence);
  int exitCode() const;
  // Returns kExitPartial if there were both failures and successes, and otherwise the code of the
  // first failure, if any.

 private:
  Remote& remote_;
  std::vector<Operand> operands_;
  Progress progress_;
  OwnerNames owners_;
  JsonList records_;
  std::set<std::string> targets_;
  bool succeeded_ = false, printed_ = false, outputBroken_ = false, isPlanOnly_ = false,
       hasList_ = true;
  int firstCode_ = 0;
  uint64_t failures_ = 0;
};

class Tally final : public TreeObserver {
  // Reports to the job how the work on one tree goes. `word` is printed with each finished entry,
  // unless it is null.
 public:
  Tally(Job& job, Operand top, const char* word)
      : job_(job), top_(kj::mv(top)), word_(word), settings_(job.tree()) {}

  void restorePoliciesFirst() { restoresPolicies_ = true; }
  // REQUIRES: restoreSettings() is called later.

  Task<Errno> watch(kj::Promise<Errno> work);
  // Awaits `work`. Failures below the top directory are printed; the result is the error of the top
  // itself.

  Task<void> restoreSettings(SettingsRestorer::Mode mode, bool quiet);
  // Call it after a restore to the original place. With `quiet`, it reports only lost settings.

  Errno errorOfTop() const { return ofTop_; }
  uint64_t entries() const { return entries_; }
  uint64_t entriesPruned() const { return pruned_; }

 private:
  void begins(const std::string& path, const Attr& attr) override;
  void copied(uint64_t bytes) override { job_.progress().moved(bytes); }
  void done(const std::string& path) override;
  void pruned(const std::string& path) override;
  void kept(const std::string& path) override;
  void planned(uint64_t entries) override { job_.progress().expectEntries(entries); }
  void ownerNotRestored(uint32_t uid) override { ++formerOwners_[uid]; }
  void replacesDirectory(const Successor& directory) override { settings_.add(directory); }
  kj::Promise<void> beforeFilling(const Successor& directory) override;
  void failed(const std::string& path, Errno err) override;

  Job& job_;
  const Operand top_;
  const char* const word_;
  SettingsRestorer settings_;
  uint64_t entries_ = 0, pruned_ = 0;
  std::map<uint32_t, uint64_t> formerOwners_;
  // By uid, how many entries could not be given back to that owner.

  Errno ofTop_ = Errno::OK;
  bool restoresPolicies_ = false;
};

}  // namespace dfs
