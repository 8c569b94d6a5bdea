#include "common/text/sentence.h"

#include "common/text/name_text.h"

#include <cctype>
#include <cstddef>

namespace dfs {
namespace {

constexpr size_t kNotFound = std::string::npos;
constexpr const char* kRemote = "remote exception: ";
constexpr const char* kExpected = "expected ";

size_t endOfCode(const std::string& text, const std::string& until) {
  // The first `until` outside brackets and quotes, as C++ has them; kNotFound if there is none.
  int depth = 0;
  char quote = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    char c = text[i];
    if (quote != 0) {
      if (c == '\\') {
        ++i;
      } else if (c == quote) {
        quote = 0;
      }
      continue;
    }
    if (depth == 0 && text.compare(i, until.size(), until) == 0) return i;
    // No quote: the apostrophe of a word, as in KJ's "(can't stringify)".
    bool word = c == '\'' && i > 0 && isalpha(static_cast<unsigned char>(text[i - 1]));
    if (c == '"' || (c == '\'' && !word)) quote = c;
    if (c == '(' || c == '[' || c == '{') ++depth;
    if (c == ')' || c == ']' || c == '}') --depth;
  }
  return kNotFound;
}

bool isExpression(const std::string& text) {
  // Something to which a value can belong, and no word of a sentence: no blanks outside brackets, and it
  // begins as a C++ expression does.
  if (text.empty()) return false;
  char first = text[0];
  if (!isalpha(static_cast<unsigned char>(first)) && first != '_' && first != '(' && first != '*') {
    return false;
  }
  return endOfCode(text, " ") == kNotFound && endOfCode(text, ",") == kNotFound;
}

std::string withoutCall(const std::string& text) {
  // "fd = open(path.c_str(), flags): No such file" becomes "open: No such file".
  auto colon = endOfCode(text, ": ");
  if (colon == kNotFound || colon == 0 || text[colon - 1] != ')') return text;
  auto call = text.substr(0, colon);
  auto assigned = endOfCode(call, " = ");
  if (assigned != kNotFound) call = call.substr(assigned + 3);
  auto open = call.find('(');
  auto name = call.substr(0, open);
  while (name.starts_with(":")) name = name.substr(1);
  if (!isExpression(name)) return text;
  return name + text.substr(colon);
}

size_t endOfOrigin(const std::string& text) {
  // Of an exception as KJ writes it out: "common/net/wire.cc:12: failed: " before its description, and "FILE:LINE: context: ..." in
  // lines of their own before that. 0: there is none.
  auto colon = text.find(": ");
  if (colon == kNotFound || colon == 0 || !isdigit(static_cast<unsigned char>(text[colon - 1])))
    return 0;
  auto place = text.substr(0, colon);
  if (place.find(' ') != kNotFound || place.find('.') == kNotFound || place.find(':') == kNotFound)
    return 0;
  for (std::string type : {"failed", "overloaded", "disconnected", "unimplemented"}) {  // because KJ prints these names for its four exception types
    auto end = colon + 2 + type.size();
    if (text.compare(colon + 2, type.size(), type) != 0) continue;
    if (text.compare(end, 2, ": ") == 0) return end + 2;
    if (end == text.size()) return end;
  }
  auto line = text.find('\n');
  return line != kNotFound && text.compare(colon + 2, 9, "context: ") == 0 ? line + 1 : 0;
}

std::string withoutStacks(std::string text) {
  for (size_t at; (at = text.find("\nstack: ")) != kNotFound;) {
    auto end = text.find("; ", at);
    text.erase(at, end == kNotFound ? kNotFound : end - at);
  }
  return text;
}

bool needsName(const std::string& text) {
  return text == "true" || text == "false" ||
         (!text.empty() && text.find_first_not_of("0123456789.-") == kNotFound);
}

std::string wordsOf(std::string expression) {
  // What a number is called where the code names it: "goal.successor" is "successor", "kDiskSilentMs" "disk silent ms".
  for (auto end : {".size()", ".value", "()", "_"}) {
    if (expression.ends_with(end)) expression.resize(expression.size() - std::string(end).size());
  }
  auto last = expression.find_last_of(".>:*&(");
  if (last != kNotFound) expression = expression.substr(last + 1);
  if (expression.size() > 1 && expression[0] == 'k' &&
      isupper(static_cast<unsigned char>(expression[1]))) {
    expression = expression.substr(1);
  }
  std::string words;
  for (char c : expression) {
    bool capital = isupper(static_cast<unsigned char>(c)) != 0;
    if (capital && !words.empty()) words += ' ';
    words += static_cast<char>(tolower(static_cast<unsigned char>(c)));
  }
  return words;
}

std::string read(std::string text, bool namesNumbers) {
  for (size_t origin; (origin = endOfOrigin(text)) != 0;) text = text.substr(origin);
  while (text.starts_with(kRemote)) text = text.substr(std::string(kRemote).size());
  if (text.starts_with(kExpected)) {
    auto at = endOfCode(text, "; ");
    // Without a sentence it is a bug's report, and then the condition is all there is to tell.
    if (at == kNotFound) return text;
    text = text.substr(at + 2);
  }
  std::string sentence;
  bool values = false;
  for (size_t from = 0; from < text.size();) {
    auto end = text.find("; ", from);
    auto part = text.substr(from, end == kNotFound ? kNotFound : end - from);
    auto equals = endOfCode(part, " = ");
    bool value = equals != kNotFound && isExpression(part.substr(0, equals));
    // All that follows a written out exception is its own.
    if (value && endOfOrigin(text.substr(from + equals + 3)) != 0) {
      part = text.substr(from);
      end = kNotFound;
    }
    from = end == kNotFound ? text.size() : end + 2;
    if (sentence.empty()) {
      // A log may have been given a value alone.
      sentence = namesNumbers && value ? read(part.substr(equals + 3), true) : withoutCall(part);
      continue;
    }
    if (!value) {
      sentence += "; " + part;
      continue;
    }
    auto told = read(part.substr(equals + 3), namesNumbers);
    if (told.empty()) continue;
    if (namesNumbers && needsName(told)) told = wordsOf(part.substr(0, equals)) + " " + told;
    sentence += (values ? ", " : ": ") + told;
    values = true;
  }
  return sentence;
}

}  // namespace

std::string sentenceOf(kj::StringPtr description) {
  return shown(read(description.cStr(), false));
}

std::string sentenceOf(const kj::Exception& exception) {
  return sentenceOf(exception.getDescription());
}

std::string logSentence(kj::StringPtr text) {
  return shown(read(withoutStacks(text.cStr()), true));
}

}  // namespace dfs
