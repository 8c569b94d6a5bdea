#include "common/status/document.h"

#include "common/text/time_text.h"

#include <kj/debug.h>

namespace dfs::status {

Timestamp timestamp(int64_t unixSec) {
  return unixSec == 0 ? Timestamp() : isoTime(unixSec);
}

void throwMalformed() {
  kj::throwFatalException(KJ_EXCEPTION(FAILED, "the status report is not a JSON object"));
}

}  // namespace dfs::status
