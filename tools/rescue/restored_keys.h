#pragma once
// Gives a secure cluster's loaded backup the certificate authority that backups leave out (A2), and
// gives this machine a key for the cluster.
//
// Thread: main's. Errors: thrown as failCommand() does.

#include "nameserver/backup/dump.h"
#include "tools/rescue/rescue.h"

namespace dfs {

bool isSecureCluster(const DumpInfo& backup, const std::vector<std::string>& paths,
                     const LoadOptions& options);
// Also returns true for a cluster that was made secure after the backup, if the options, this
// machine's key or a store among `paths` show that.

std::string secretForBackup(const DumpInfo& backup, const LoadOptions& options);
// Returns a new secret, or the secret in the recovery phrase. Throws (denied) if the phrase is
// another cluster's, or is known to be outdated, since a revoked server may know an outdated
// phrase.

void restoreKeys(Env& env, kj::WaitScope& scope, const std::string& secret, bool isNew,
                 const std::vector<std::string>& paths);
// Restores the cluster's authority from `secret`, and takes over the revocations of the stores
// among `paths` (A12). `isNew` means that the secret was just generated, so its recovery phrase is
// printed.
// REQUIRES: loadNames() has filled env.disk.

}  // namespace dfs
