#pragma once
// The frame of the verbs whose work tools/files does: their options, and running one, directly or
// through a deputy.
//
// Thread: main's. Owner: the command line. Errors: thrown as failCommand() does.

#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/files/files.h"

namespace dfs {

enum class Effect { READS, COPIES, CHANGES };  // COPIES: only the target changes, if there is one

struct FileVerb : FileOptions {
  CLI::App* line = nullptr;
  FileStep step = nullptr;
  Effect effect = Effect::READS;
  bool lastIsTarget = false;
  std::vector<std::string> paths;
  std::string directory, to, beforeText, modeText, minAgeText;
  std::function<void()> prepare;  // converts the arguments of this verb alone; throws (usage)

  const char* questionIfUnsafe = nullptr;  // is asked if a dry run ends with kExitUnsafe

  void flag(const char* names, bool& value, const char* help) {
    line->add_flag(names, value, help);
  }
  CLI::Option* option(const char* names, std::string& value, const char* type, const char* help) {
    // An unset variable in a script must not mean "everything", or "in its own place".
    auto filled = [](const std::string& text) { return text.empty() ? "it is empty" : ""; };
    return line->add_option(names, value, help)->type_name(type)->check(filled);
  }
  CLI::Option* operands(const char* help) {
    return line->add_option("path", paths, help)->type_name("PLACE");
  }
  void oneDirectory() { option("dir", directory, "DIR", "The directory, a PLACE")->required(); }
  CLI::Option* offerAt() { return option("--at", at, "TIME", kAtHelp); }
  void offerJson() { flag("--json", json, "Print JSON"); }
  void offerProgress() {
    quiet = false;
    flag("-q,--quiet", quiet, "Do not show progress");
    flag("-v,--verbose", verbose, "Print each entry on stderr");
  }
};

FileVerb& addVerb(Tool& tool, CLI::App* line, FileStep step, Effect effect, const char* example);

}  // namespace dfs
