// dfs bench: its command line and its report. The work is in tools/bench.

#include "common/text/name_text.h"
#include "tools/bench/workloads.h"
#include "tools/dfs/verb.h"

#include <nlohmann/json.hpp>

#include <cmath>
#include <cstdlib>
#include <iomanip>
#include <iostream>
#include <memory>

namespace dfs {
namespace {

struct BenchCommand {
  BenchOptions options;
  bool json = false;
};

void printBenchRow(const BenchResult& result) {
  constexpr int kTitleWidth = 34, kRateWidth = 10;
  std::cout << std::left << std::setw(kTitleWidth) << result.title << std::right
            << std::setw(kRateWidth) << std::fixed << std::setprecision(result.rate < 100 ? 1 : 0)
            << result.rate << " " << result.unit << std::endl;
}

int runBench(const BenchCommand& command) {
  auto results = nlohmann::ordered_json::array();
  runBenchWorkloads(command.options, [&](const BenchResult& result) {
    if (!command.json) printBenchRow(result);
    results.push_back({{"name", result.name}, {"rate", result.rate}, {"unit", result.unit}});
  });
  if (command.json) {
    std::cout << dumped(nlohmann::ordered_json{{"schema", 1}, {"results", results}}) << "\n";
  }
  return kExitOk;
}

}  // namespace

void addBench(Tool& tool) {
  auto command = std::make_shared<BenchCommand>();
  auto* verb = tool.app.add_subcommand("bench", "Measure the speed of a mount, in under a minute");
  verb->add_option("directory", command->options.directory, "A directory that you may write to")
      ->type_name("DIR")
      ->required();
  verb->add_option("--seconds", command->options.seconds, "Longest time for each workload (4)")
      ->type_name("N")
      ->check(CLI::Range(0.1, 3600.0).description(""))
      ->check([](const std::string& text) {
        // CLI::Range lets it pass.
        return std::isnan(std::strtod(text.c_str(), nullptr)) ? "not a number" : "";
      });
  verb->add_flag("--json", command->json, "Print JSON");
  verb->footer(
      "Writes up to 1 GiB and 20,000 small files below DIR, and removes them (into the trash, if "
      "there is one). DIR may be on any file system, for comparison.\nExample:\n  dfs bench "
      "/mnt/dfs");
  tool.setAction(verb, [command]() { return runBench(*command); });
}

}  // namespace dfs
