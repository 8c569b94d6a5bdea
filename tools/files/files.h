#pragma once
// The subcommands on files and on their history. Each function handles one operand, and dfs(1) says
// what it does.
//
// Thread: the loop's. The job and the options outlive the promise.
// Errors: reported to the job, or thrown as failCommand() does.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "tools/files/job.h"

namespace dfs {

struct FileOptions {
  // Each subcommand reads only the options that it offers.
  bool json = false, quiet = false, verbose = false;
  bool recursive = false, all = false;
  std::string at;  // A name in `.snap`. Empty means the present state, or for restore the trash.

  bool longForm = false, human = false, itself = false, byTime = false, bySize = false;  // ls
  bool force = false, emptyDirectories = false;                                          // rm
  bool noClobber = false, exactTarget = false, preserve = false;                         // mv, cp
  bool parents = false;                                                                  // mkdir
  std::optional<uint32_t> mode;

  std::string since;  // watch: the cursor to continue from.
  bool once = false, cursors = false;

  std::optional<Operand> target;  // mv, cp, restore
  bool yes = false;               // purge
  Time before;
  bool inherit = false;  // keep
  std::optional<uint32_t> days, minAgeSec;
  bool enforce = false, unenforce = false;

  std::optional<uint64_t> bytesMax, inodesMax;  // quota: zero means no limit.
  bool each = false;                            // quota: the limits apply to each subdirectory.
  bool exactBytes = false;                      // du
  bool byUser = false, ofHistory = false;
  uint32_t depth = 0;
  std::string snapshot;       // The snapshot's name.
  std::string otherSnapshot;  // snapshot diff: the name of the second snapshot.
  bool nulTerminated = false;
  bool dryRun = false;
  // snapshot restore: previews the changes. keep: changes nothing, and only refuses a rule that
  // would keep less.

  std::optional<uint32_t> everySec, keep;
  // schedule: a `keep` of zero ends the schedule with that interval, or without `everySec` all
  // schedules.

  std::optional<uint32_t> owner;  // schedule: root sets it in this user's name.

  std::optional<uint8_t> replicas;  // policy: zero means the cluster's replica count.
  std::optional<StorageClass> storageClass;
  ColdOptions cold;
  std::optional<uint64_t> roundBytes, timeoutSec;
  void (*confirm)(const std::string& question) = nullptr;
  // Asks the user, blocks, and throws unless the answer is yes. It is null if there is no terminal,
  // as in any helper process.

  bool setsRule() const { return inherit || days || minAgeSec || enforce || unenforce; }
};

using FileStep = Task<void> (*)(Job& job, const FileOptions& options, Operand operand);

Task<void> listFiles(Job& job, const FileOptions& options, Operand operand);
Task<void> describeFile(Job& job, const FileOptions& options, Operand operand);
Task<void> printFile(Job& job, const FileOptions& options, Operand operand);
Task<void> watchTree(Job& job, const FileOptions& options, Operand operand);

Task<void> removeFile(Job& job, const FileOptions& options, Operand operand);
Task<void> moveFile(Job& job, const FileOptions& options, Operand operand);
Task<void> copyFile(Job& job, const FileOptions& options, Operand operand);
Task<void> makeDirectory(Job& job, const FileOptions& options, Operand operand);

Task<void> listVersions(Job& job, const FileOptions& options, Operand operand);
Task<void> listTrash(Job& job, const FileOptions& options, Operand operand);
Task<void> restoreFile(Job& job, const FileOptions& options, Operand operand);
Task<void> purgeTrash(Job& job, const FileOptions& options, Operand operand);
Task<void> keepPast(Job& job, const FileOptions& options, Operand operand);

Task<void> showUsage(Job& job, const FileOptions& options, Operand operand);
Task<void> setQuota(Job& job, const FileOptions& options, Operand operand);
Task<void> showQuota(Job& job, const FileOptions& options, Operand operand);
Task<void> listQuotas(Job& job, const FileOptions& options, Operand operand);

Task<void> setPolicy(Job& job, const FileOptions& options, Operand operand);
Task<void> showPolicy(Job& job, const FileOptions& options, Operand operand);
Task<void> listPolicies(Job& job, const FileOptions& options, Operand operand);
Task<void> removePolicy(Job& job, const FileOptions& options, Operand operand);
Task<void> applyPolicies(Job& job, const FileOptions& options, Operand operand);
Task<void> awaitPolicies(Job& job, const FileOptions& options, Operand operand);
inline constexpr const char* kApplySession = "dfs policy apply";
// The start of the name that this command's session has in the cluster's status.

Task<void> takeSnapshot(Job& job, const FileOptions& options, Operand operand);
Task<void> listSnapshots(Job& job, const FileOptions& options, Operand operand);
Task<void> deleteSnapshot(Job& job, const FileOptions& options, Operand operand);
Task<void> holdSnapshot(Job& job, const FileOptions& options, Operand operand);
Task<void> releaseSnapshot(Job& job, const FileOptions& options, Operand operand);
Task<void> diffSnapshots(Job& job, const FileOptions& options, Operand operand);
Task<void> revertToSnapshot(Job& job, const FileOptions& options, Operand operand);
Task<void> scheduleSnapshots(Job& job, const FileOptions& options, Operand operand);
Task<void> exportSettings(Job& job, const FileOptions& options, Operand operand);

}  // namespace dfs
