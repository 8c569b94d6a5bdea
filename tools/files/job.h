#pragma once
// One run of a verb on files: its session, its output, and what has failed so far.
//
// Thread: main's, which also runs the loop. Owner: the command; it outlives every promise of it.
// Invariant: what is wrong with one operand is said and the next is tried; what is wrong with the
// cluster or the output ends the run.

#include "fuse-client/paths/recursive.h"
#include "tools/files/report.h"
#include "tools/restore/settings_restorer.h"
#include "tools/transfer/local.h"
#include "tools/transfer/remote.h"

namespace dfs {

struct Operand {
  std::string given;  // as it was typed
  std::string path;   // in the job's tree

  Operand below(const std::string& inner) const;  // inner: "" or "/a/b"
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
  // One of the present. Throws unless the user has the permissions `want` on it.
  Task<Operand> nameOfParent(Operand place, InodeId parent);  // of that directory, for a person
  bool claim(const std::string& target) { return targets_.insert(target).second; }
  // False: an earlier operand went there.

  using Step = kj::Function<kj::Promise<void>(const Operand&)>;
  Task<void> each(Step step, bool json);        // for all operands in order; json: ends records()
  Task<void> tolerate(kj::Promise<void> part);  // of a step, which goes on if this fails
  Task<void> print(std::string text);
  // To standard output, by a thread: a pager may take longer than a session may be silent.
  Task<void> report(bool json, const JsonObject& record, const std::string& line);  // prints either
  const char* paragraph() const { return printed_ ? "\n" : ""; }  // what begins one

  void endsAsPlan() { isPlanOnly_ = true; }  // each() then says that nothing was changed
  void endsWithoutList() { hasList_ = false; }  // its JSON is not that of records()
  void succeeded() { succeeded_ = true; }
  void failed(int exitCode, const std::string& sentence);
  int exitCode() const;  // partial if something went well too, else that of the first failure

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
  // Tells the job how work on one tree goes. `word`: said with each entry that is done; null: nothing.
 public:
  Tally(Job& job, Operand top, const char* word)
      : job_(job), top_(kj::mv(top)), word_(word), settings_(job.tree()) {}

  void restorePoliciesFirst() { restoresPolicies_ = true; }  // REQUIRES: restoreSettings() follows
  Task<Errno> watch(kj::Promise<Errno> work);
  // What has failed below the top is said. The result is what is wrong with the top itself.
  Task<void> restoreSettings(SettingsRestorer::Mode mode, bool quiet);
  // After a restore to the original place. quiet: says only what is gone.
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
  std::map<uint32_t, uint64_t> formerOwners_;  // how many entries each had
  Errno ofTop_ = Errno::OK;
  bool restoresPolicies_ = false;
};

}  // namespace dfs
