// The command lines of dfs du and dfs quota.

#include "common/program/command_failure.h"
#include "common/text/size_parser.h"
#include "tools/dfs/file_verb.h"

#include <memory>

namespace dfs {
namespace {

struct LimitWords {
  std::string size, unit, inodes;
};

uint64_t limitCalled(const std::string& word, bool isCount) {
  if (word == "none") return 0;
  if (isCount && word.find_first_not_of("0123456789") != std::string::npos)
    failCommand(kExitUsage, word + " is not a valid number of inodes; use one like 100000");
  auto limit = parseSize(word);
  if (limit.err() == Errno::RANGE) failCommand(kExitUsage, word + " is too large for a limit");
  if (!limit.ok())
    failCommand(kExitUsage, word + " is not a valid size; use one like 10G, 1.5 TiB or 500MB");
  if (*limit == 0) failCommand(kExitUsage, "a limit must be above 0; `none` removes it");
  return *limit;
}

void readLimits(const LimitWords& words, FileOptions& options) {
  if (words.size.empty() && words.inodes.empty())
    failCommand(kExitUsage, "give a size, --inodes, or both");
  if (!words.size.empty())
    options.bytesMax =
        limitCalled(words.size + (words.unit.empty() ? "" : " " + words.unit), false);
  if (!words.inodes.empty()) options.inodesMax = limitCalled(words.inodes, true);
}

void addDiskUsage(Tool& tool) {
  auto& du =
      addVerb(tool, tool.app.add_subcommand("du", "Show the size of directory trees at once"),
              showUsage, Effect::READS, "dfs du --depth 1 /mnt/dfs/home");
  du.operands("Directories or files");
  du.flag("-b,--bytes", du.exactBytes, "Show sizes in bytes");
  du.line->add_option("-d,--depth", du.depth, "Also show subdirectories, down to this level")
      ->check(CLI::Range(0U, kTreeDepthMax));
  du.offerJson();
}

}  // namespace

void addQuota(Tool& tool) {
  addDiskUsage(tool);
  auto quota = tool.addFamily("quota", "Limit the bytes and inodes of directory trees");
  quota->footer("Example:\n  dfs quota set /mnt/dfs/home/ann 10G\n  dfs quota ls /mnt/dfs");

  auto& set =
      addVerb(tool, quota->add_subcommand("set", "Set limits; an omitted one is kept"), setQuota,
              Effect::CHANGES, "dfs quota set /mnt/dfs/home/ann 10G --inodes 500000");
  auto words = std::make_shared<LimitWords>();
  set.oneDirectory();
  set.option("size", words->size, "SIZE",
             "Like 10G or 1.5TiB (powers of 1024), 500MB (of 1000), or none");
  set.option("unit", words->unit, "UNIT", "The size's unit, if it is a separate word");
  set.option("--inodes", words->inodes, "N", "Number of files and directories, or none");
  set.prepare = [&set, words]() { readLimits(*words, set); };

  auto& get =
      addVerb(tool, quota->add_subcommand("get", "Show the quotas that apply to a directory"),
              showQuota, Effect::READS, "dfs quota get /mnt/dfs/home/ann/thesis");
  get.operands("Directories");

  auto& ls = addVerb(tool, quota->add_subcommand("ls", "List the quotas in a directory tree"),
                     listQuotas, Effect::READS, "dfs quota ls /mnt/dfs/home");
  ls.operands("Directories to search, including everything below them");

  auto& rm = addVerb(tool, quota->add_subcommand("rm", "Remove a directory's quota"), setQuota,
                     Effect::CHANGES, "dfs quota rm /mnt/dfs/home/ann");
  rm.operands("Directories")->required();
  rm.bytesMax = rm.inodesMax = 0;
  for (auto* verb : {&set, &get, &ls, &rm}) verb->offerJson();
}

}  // namespace dfs
