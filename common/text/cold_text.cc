#include "common/text/cold_text.h"

#include "common/text/size_text.h"
#include "common/text/time_text.h"

namespace dfs {

std::string coldRuleText(ColdRule rule) {
  auto name = coldName(rule.code);
  if (!rule) return name;
  return name + (rule.afterSec == 0 ? " at once" : " after " + exactDuration(rule.afterSec));
}

std::string coldCountsText(const ColdCounts& counts) {
  auto text = sizeText(static_cast<double>(counts.coldBytes)) + " cold";
  auto add = [&text](auto bytes, const char* what) {
    if (bytes > 0) text += ", " + sizeText(static_cast<double>(bytes)) + what;
  };
  add(counts.savedBytes, " saved");
  add(-static_cast<double>(counts.savedBytes), " more than as replicas");
  add(counts.waitingBytes, " waiting");
  add(counts.returningBytes, " returning to replicas");
  add(counts.openBytes, " in use");
  add(counts.recentBytes, " too recent");
  add(counts.skippedBytes, " small, sparse or shared");
  return text;
}

}  // namespace dfs
