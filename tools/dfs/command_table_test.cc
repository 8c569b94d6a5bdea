#include "tools/dfs/command_table.h"

#include "tools/dfs/verb.h"

#include <gtest/gtest.h>

#include <map>

namespace dfs {
namespace {

class CommandTable : public testing::Test {
 protected:
  CommandTable() {
    addAllVerbs(tool);
    collect(app);
  }

  void collect(CLI::App& family) {
    for (auto* verb : family.get_subcommands({})) {
      if (verb->get_require_subcommand_min() == 0) verbs[commandName(*verb)] = verb;
      collect(*verb);
    }
  }

  CLI::App app;
  Tool tool{app, {}, {}};
  std::map<std::string, CLI::App*> verbs;
};

TEST_F(CommandTable, HasARowForEachCommandAndNoOther) {
  for (auto& [name, verb] : verbs) EXPECT_NE(findCommand(name), nullptr) << name;
  EXPECT_EQ(commandTable().size(), verbs.size());
}

TEST_F(CommandTable, APathThatOnlySelectsTheClusterIsNoScope) {
  for (auto& [name, verb] : verbs) {
    auto selects = [](const CLI::Option* option) {
      return option->get_description().find("inside a mount of the cluster") != std::string::npos;
    };
    const auto* row = findCommand(name);
    // A token is confined to that path.
    if (row == nullptr || name == "token create" || verb->get_options(selects).empty()) continue;
    EXPECT_TRUE(row->scope != PathScope::NONE && row->scope != PathScope::PATH) << name;
  }
}

TEST_F(CommandTable, WhatNeedsConsentTakesYes) {
  for (auto& [name, verb] : verbs) {
    const auto* row = findCommand(name);
    const auto* yes = verb->get_option_no_throw("--yes");
    bool needsYes = yes != nullptr && yes->get_description() != "Accepted, but not required";
    EXPECT_EQ(row != nullptr && row->consent != Consent::NONE, needsYes) << name;
  }
}

TEST_F(CommandTable, OnlyReleasedCommandsExitWithZeroAfterAPlan) {
  std::string names;
  for (const auto& row : commandTable()) {
    if (row.consent == Consent::PLAN || row.consent == Consent::ASK_OR_PLAN)
      names.append(row.name).append(", ");
  }
  EXPECT_EQ(
      names,
      "leave, machine revoke, machine remove, locks, fsck, lost rm, set-aside drop, node drain, "
      "node remove, classes on, group remove, group recover, upgrade finalize, replicas, "
      "trash purge, policy apply, load, ");
}

}  // namespace
}  // namespace dfs
