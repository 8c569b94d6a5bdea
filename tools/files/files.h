#pragma once
// The verbs on files and on their past, each for one operand. dfs(1) says what each does.
//
// Thread: the loop's. The job and the options outlive the promise.
// Errors: told to the job, or thrown as failCommand() does.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "tools/files/job.h"

namespace dfs {

struct FileOptions {
  // A verb looks at those that it offers.
  bool json = false, quiet = false, verbose = false;
  bool recursive = false, all = false;
  std::string at;  // a name in `.snap`; empty: the present, and for restore the trash

  bool longForm = false, human = false, itself = false, byTime = false, bySize = false;  // ls
  bool force = false, emptyDirectories = false;                                          // rm
  bool noClobber = false, exactTarget = false, preserve = false;                         // mv, cp
  bool parents = false;                                                                  // mkdir
  std::optional<uint32_t> mode;

  std::string since;  // watch: a cursor
  bool once = false, cursors = false;

  std::optional<Operand> target;  // mv, cp, restore
  bool yes = false;               // purge
  Time before;
  bool inherit = false;  // keep
  std::optional<uint32_t> days, minAgeSec;
  bool enforce = false, unenforce = false;

  std::optional<uint64_t> bytesMax, inodesMax;  // quota; 0: no limit
  bool each = false;                            // of each subdirectory
  bool exactBytes = false;                      // du
  bool byUser = false, ofHistory = false;
  uint32_t depth = 0;
  std::string snapshot;       // its name
  std::string otherSnapshot;  // snapshot diff: the second one
  bool nulTerminated = false;
  bool dryRun = false;                     // snapshot restore; keep: only refuses a shorter rule
  std::optional<uint32_t> everySec, keep;  // schedule; keep 0 ends it, or without everySec all
  std::optional<uint32_t> owner;           // schedule: root sets it in this user's name

  std::optional<uint8_t> replicas;  // policy; 0: the cluster's count
  std::optional<StorageClass> storageClass;
  ColdOptions cold;
  std::optional<uint64_t> roundBytes, timeoutSec;
  void (*confirm)(const std::string& question) = nullptr;
  // Blocks, and throws unless the answer is yes. Null: there is no terminal, as for any deputy.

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
inline constexpr const char* kApplySession =
    "dfs policy apply";  // how its name in the status begins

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
