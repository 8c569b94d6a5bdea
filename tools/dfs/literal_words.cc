#include "tools/dfs/literal_words.h"

namespace dfs {
namespace {

constexpr char kLiteralMark = '\0';  // no argument contains it

bool mayBeList(const std::string& word) {
  return word == "{}" || (word.ends_with(']') && word.find('[') != std::string::npos);
}

void removeMarksIn(CLI::App& app) {
  for (auto* option : app.get_options()) {
    option->transform([](std::string value) {
      std::erase(value, kLiteralMark);
      return value;
    });
  }
  for (auto* verb : app.get_subcommands({})) removeMarksIn(*verb);
}

void readNumbersAsDecimal(CLI::App& app) {
  // CLI11 takes 030 for octal.
  for (auto* option : app.get_options()) {
    auto type = option->get_type_name();
    type = type.substr(0, type.find(':'));
    if (type != "UINT" && type != "INT" && type != "N" && type != "PORT") continue;
    option->transform([](std::string value) {
      if (!value.empty() && value.find_first_not_of("0123456789") == std::string::npos)
        value.erase(0, std::min(value.find_first_not_of('0'), value.size() - 1));
      return value;
    });
  }
  for (auto* verb : app.get_subcommands({})) readNumbersAsDecimal(*verb);
}

}  // namespace

void parseLiterally(CLI::App& app, int argc, char** argv) {
  readNumbersAsDecimal(app);
  std::vector<std::string> reversed;
  bool anyIsMarked = false;
  for (int i = argc - 1; i > 0; --i) {
    auto& word = reversed.emplace_back(argv[i]);
    if (!mayBeList(word)) continue;
    word += kLiteralMark;
    anyIsMarked = true;
  }
  if (!anyIsMarked) return app.parse(argc, argv);
  removeMarksIn(app);
  app.parse(reversed);
}

}  // namespace dfs
