// dfs quota.

#include "fuse-client/vfs/quotas.h"

#include "common/text/size_text.h"
#include "tools/files/files.h"
#include "tools/files/refusal.h"

#include <algorithm>

namespace dfs {
namespace {

using Freshness = Quotas::Freshness;

Task<DirectoryUsage> usageOf(Job& job, HeldInode directory, Operand place, Freshness freshness) {
  auto usage = co_await unlessRefused(
      job, job.tree().vfs().quotas().usage(directory->ino, freshness), place);
  usage.path = place.given;
  co_return usage;
}

Cells quotaRow(const DirectoryUsage& quota) {
  auto share = [](uint64_t used, uint64_t limit) {
    return limit == 0 ? "" : std::to_string(static_cast<uint64_t>(100.0L * used / limit)) + "%";
  };
  auto &used = quota.used, &limit = quota.limit;
  return {sizeText(static_cast<double>(used.bytes)),
          limit.bytes == 0 ? "none" : sizeText(static_cast<double>(limit.bytes)),
          share(used.bytes, limit.bytes),
          std::to_string(used.inodes),
          limit.inodes == 0 ? "none" : std::to_string(limit.inodes),
          share(used.inodes, limit.inodes),
          quota.path};
}

Cells defaultQuotaRow(const DirectoryUsage& parent) {
  auto cells = quotaRow({parent.directory, parent.path, {}, parent.eachLimit});
  return {"-", cells[1], "", "-", cells[4], "", parent.path + " (each subdirectory)"};
}

Task<void> printQuotas(Job& job, bool json, const std::vector<DirectoryUsage>& quotas,
                       size_t firstEnclosing = SIZE_MAX) {
  if (!std::ranges::all_of(quotas, &DirectoryUsage::complete))
    job.progress().say("dfs: the cluster is still computing its totals, so usage is too low");
  std::string records;
  std::vector<Cells> rows = {{"USED", "LIMIT", "USE%", "INODES", "ILIMIT", "IUSE%", "DIRECTORY"}};
  for (size_t i = 0; i < quotas.size(); ++i) {
    auto& quota = quotas[i];
    if (json) {
      JsonObject record{{"path", quota.path}};
      record.update({{"bytes", quota.used.bytes}, {"inodes", quota.used.inodes}});
      record.update({{"limitBytes", quota.limit.bytes}, {"limitInodes", quota.limit.inodes}});
      record["metadataBytes"] = quota.metadataBytes;
      record["limitMetadataBytes"] = quota.metadataLimitBytes;
      record.update({{"complete", quota.complete}, {"enclosing", i >= firstEnclosing}});
      record.update({{"default", quota.isDefault}, {"eachLimitBytes", quota.eachLimit.bytes}});
      record["eachLimitInodes"] = quota.eachLimit.inodes;
      records += job.records().next(record);
    } else {
      rows.push_back(quotaRow(quota));
      if (quota.isDefault) rows.back().back() += " (default)";
      if (i >= firstEnclosing) rows.back().back() += " (enclosing)";
      if (quota.metadataBytes > quota.metadataLimitBytes / 2) {
        rows.back().back() += " (metadata: " + sizeText(static_cast<double>(quota.metadataBytes)) +
                              " of " + sizeText(static_cast<double>(quota.metadataLimitBytes)) +
                              ")";
      }
      if (i < firstEnclosing && !quota.eachLimit.isZero()) rows.push_back(defaultQuotaRow(quota));
    }
  }
  return job.print(json ? records : job.paragraph() + tableText(kj::mv(rows)));
}

constexpr const char* kWhoChangesQuotas =
    "only an administrator can change quotas: root or the owner of the cluster's root directory, "
    "on an unrestricted machine";

Usage changedLimit(const FileOptions& options, Usage before) {
  return {options.bytesMax.value_or(before.bytes), options.inodesMax.value_or(before.inodes)};
}

void warnIfOverQuota(Job& job, const DirectoryUsage& quota, const std::string& path) {
  if (exceeds(quota.used, quota.limit))
    job.progress().say("dfs: " + path + " is over this quota already, and cannot grow");
}

Task<void> setOwnQuota(Job& job, const FileOptions& options, Operand operand, DirectoryUsage old) {
  auto limit = changedLimit(options, old.limit);
  if (limit.isZero() && (old.limit.isZero() || old.isDefault)) {
    std::string why = "it has no quota of its own";
    if (old.isDefault) why += "; set a larger one to override its parent's default";
    if (!old.eachLimit.isZero()) why += "; --each removes that of its subdirectories";
    explainRefusal(operand, Errno::NO_ENT, {{Errno::NO_ENT, why.c_str()}});
  }
  auto err = co_await job.remote().answered(
      job.tree().vfs().quotas().set(old.directory, limit, job.tree().caller()));
  explainRefusal(operand, err,
                 {{Errno::PERM, kWhoChangesQuotas},
                  {Errno::NO_SPACE, "the cluster has no room for another quota"}});
}

Task<void> setQuotaForEach(Job& job, const FileOptions& options, Operand operand,
                           DirectoryUsage old) {
  auto& quotas = job.tree().vfs().quotas();
  auto limit = changedLimit(options, old.eachLimit);
  if (limit.isZero() && old.eachLimit.isZero())
    explainRefusal(operand, Errno::NO_ENT,
                   {{Errno::NO_ENT, "it has no quota for each subdirectory"}});
  auto err =
      co_await job.remote().answered(quotas.setDefault(old.directory, limit, job.tree().caller()));
  explainRefusal(operand, err,
                 {{Errno::PERM, kWhoChangesQuotas},
                  {Errno::NO_SPACE, "the cluster has no room for another quota"},
                  {Errno::OVERFLOW, "--each needs a directory with at most 65,536 entries"}});
  auto below =
      co_await unlessRefused(job, quotas.list(old.directory, job.tree().caller()), operand);
  for (auto& one : below) {
    if (one.isDefault && !one.path.empty() && one.path.find('/') == std::string::npos)
      warnIfOverQuota(job, one, operand.below("/" + one.path).given);
  }
}

}  // namespace

Task<void> setQuota(Job& job, const FileOptions& options, Operand operand) {
  job.tree().followOnlyTrustedLinks();  // an administrator need not be root
  auto directory = co_await job.findDirectory(operand);
  auto before = co_await usageOf(job, directory, operand, Freshness::COMMITTED);
  auto* set = options.each ? setQuotaForEach : setOwnQuota;
  co_await set(job, options, operand, before);
  auto now = co_await usageOf(job, directory, operand, Freshness::COMMITTED);
  if (!options.each) warnIfOverQuota(job, now, operand.given);
  std::vector<DirectoryUsage> one{now};
  co_await printQuotas(job, options.json, one);
}

Task<void> showQuota(Job& job, const FileOptions& options, Operand operand) {
  auto& vfs = job.tree().vfs();
  auto directory = co_await job.findDirectory(operand, kToRead | kToSearch);
  auto own = co_await usageOf(job, directory, operand, Freshness::CURRENT);
  std::vector<DirectoryUsage> quotas{own};
  for (auto place = operand; directory->ino != vfs.root();) {
    directory = co_await job.remote().must(
        hold(job.tree().host(), vfs.lookup(directory->ino, "..")), place.given);
    place = co_await job.nameOfParent(place, directory->ino);
    auto above = co_await usageOf(job, directory, place, Freshness::COMMITTED);
    if (!above.limit.isZero()) quotas.push_back(above);
  }
  co_await printQuotas(job, options.json, quotas, 1);
  auto space = co_await job.remote().must(vfs.statfs(vfs.root()), operand.given);
  if (space.quota && space.quota != vfs.root()) {
    job.progress().say("dfs: a quota above the root of this mount applies too; it leaves " +
                       sizeText(static_cast<double>(space.bytesFree)));
  }
}

Task<void> listQuotas(Job& job, const FileOptions& options, Operand operand) {
  auto directory = co_await job.findDirectory(operand, kToRead | kToSearch);
  auto quotas = co_await unlessRefused(
      job, job.tree().vfs().quotas().listWithDefaults(directory->ino, job.tree().caller()),
      operand);
  if (quotas.empty() && !options.json)
    co_return job.progress().say(operand.given + ": no quotas at or below it");
  for (auto& quota : quotas)
    quota.path = operand.below(quota.path.empty() ? "" : "/" + quota.path).given;
  std::ranges::sort(quotas, {}, &DirectoryUsage::path);
  co_await printQuotas(job, options.json, quotas);
}

}  // namespace dfs
