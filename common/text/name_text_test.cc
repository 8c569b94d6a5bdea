#include "common/text/name_text.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace dfs {
namespace {

std::string again(const std::string& name) {
  return parsed(dumped(nlohmann::json{{"name", name}}))["name"];
}

TEST(NameText, OnATerminalANameIsPartOfOneLine) {
  EXPECT_EQ(shown("plain, caf\xc3\xa9 \xe6\x97\xa5 \\ \"x\""),
            "plain, caf\xc3\xa9 \xe6\x97\xa5 \\ \"x\"");
  EXPECT_EQ(shown("caf\xe9.txt"), "caf\\xe9.txt");
  EXPECT_EQ(shown("a\nb\t\x1b[31m\x7f"), "a\\x0ab\\x09\\x1b[31m\\x7f");
  EXPECT_EQ(shown("\xc2\x9b"), "\\xc2\\x9b");               // CSI, as one character
  EXPECT_EQ(shown("\xe2\x80\xae"), "\\xe2\\x80\\xae");      // writes from right to left
  EXPECT_EQ(shown("\xc3"), "\\xc3");                        // half a character
  EXPECT_EQ(shown("\xc0\xaf\xed\xa0\x80\xf4\x90\x80\x80"),  // forms that are none
            "\\xc0\\xaf\\xed\\xa0\\x80\\xf4\\x90\\x80\\x80");
}

TEST(NameText, InJsonEveryByteCanBeHadBack) {
  std::string all;
  for (int byte = 1; byte < 256; ++byte) all += static_cast<char>(byte);
  for (auto& name :
       {all, std::string("caf\xe9"), std::string("caf\xc3\xa9"), std::string("\xee\xbe\xa9"),
        std::string("\xee\xbe"), std::string(1, '\0'), std::string()}) {
    EXPECT_EQ(again(name), name);
  }
  EXPECT_EQ(dumped(nlohmann::ordered_json{{"b", {"\xe9"}}, {"a", 1}}),
            "{\"b\":[\"\xee\xbf\xa9\"],\"a\":1}");
  EXPECT_TRUE(parsed("{").is_discarded());
}

TEST(NameText, WhatComesOutOfJsonIsShownAsTheNameItself) {
  std::string name = "caf\xe9";
  auto text = nlohmann::json::parse(dumped(nlohmann::json(name))).get<std::string>();
  EXPECT_EQ(shown(text), shown(name));
}

}  // namespace
}  // namespace dfs
