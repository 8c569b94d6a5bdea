#pragma once
// What a person reads of an exception, and in a log.
//
// A kj::Exception's description is made for the log: the condition that did not hold, the sentence, then each value with
// the expression that it came from ("expected n > 0; from 1 to 64 stores; shape.stores = 0"). A person
// needs the sentence and the values: "from 1 to 64 stores: 0".
//
// Thread: any.

#include <kj/exception.h>
#include <kj/string.h>

#include <string>

namespace dfs {

std::string sentenceOf(const kj::Exception& exception);
std::string sentenceOf(kj::StringPtr description);
// Of one line, whatever names it holds (common/text/name_text).

std::string logSentence(kj::StringPtr text);
// Of what KJ_LOG was given: numbers keep a name ("a store is full: store2, free 12"), exceptions their sentence alone.

}  // namespace dfs
