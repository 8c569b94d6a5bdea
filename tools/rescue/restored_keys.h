#pragma once
// Gives a secure cluster's loaded backup the authority that backups leave out (A2), and this machine a key for it.
//
// Thread: main's. Failures are those of a command.

#include "nameserver/backup/dump.h"
#include "tools/rescue/rescue.h"

namespace dfs {

bool isSecureCluster(const DumpInfo& backup, const std::vector<std::string>& paths,
                     const LoadOptions& options);
// Also one that was converted after the backup, as the options, this machine's key or a store among `paths` show.

std::string secretForBackup(const DumpInfo& backup, const LoadOptions& options);
// A new one, or that of the recovery phrase. Throws (denied) if the phrase is another cluster's, or known to be outdated: a revoked
// server may know that one.

void restoreKeys(Env& env, kj::WaitScope& scope, const std::string& secret, bool isNew,
                 const std::vector<std::string>& paths);
// Takes over the revocations of the stores among `paths` (A12). REQUIRES: loadNames() has filled env.disk.

}  // namespace dfs
