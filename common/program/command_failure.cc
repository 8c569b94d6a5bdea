#include "common/program/command_failure.h"

#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/sentence.h"

#include <errno.h>
#include <kj/debug.h>

#include <cstring>

namespace dfs {
namespace {

constexpr const char* kMark = "exit code";  // in place of a context's file; its line is the code

const kj::Exception::Context* markOf(const kj::Exception& exception) {
  const kj::Exception::Context* context = nullptr;
  KJ_IF_MAYBE(head, exception.getContext()) context = head;
  while (context != nullptr && strcmp(context->file, kMark) != 0) {
    const kj::Exception::Context* next = nullptr;
    KJ_IF_MAYBE(n, context->next) next = n->get();
    context = next;
  }
  return context;
}

}  // namespace

void failCommand(int exitCode, const std::string& sentence) {
  kj::Exception e(kj::Exception::Type::FAILED, __FILE__, __LINE__,
                  kj::heapString(sentence.c_str()));
  e.wrapContext(kMark, exitCode, kj::String());
  kj::throwFatalException(kj::mv(e));
}

std::string sentenceOfFailure(const kj::Exception& exception) {
  return markOf(exception) == nullptr ? sentenceOf(exception)
                                      : shown(exception.getDescription().cStr());
}

int exitCodeOf(const kj::Exception& exception) {
  if (auto mark = markOf(exception)) return mark->line;
  return exception.getType() == kj::Exception::Type::DISCONNECTED ? kExitUnreachable : kExitFailed;
}

int exitCodeOf(int hostErrno) {
  switch (hostErrno) {
    case ENOENT:
    case ENOTDIR:
      return kExitNotFound;
    case EACCES:
    case EPERM:
    case EROFS:
      return kExitDenied;
    default:
      return kExitFailed;
  }
}

}  // namespace dfs
