#include "tools/gateway/routes/settings_observer.h"

#include "common/text/name_text.h"
#include "tools/gateway/page/escape.h"

namespace dfs::gateway {

Task<void> SettingsObserver::restoreSettings() {
  constexpr size_t kBytesMax = 1000;  // for a header
  auto notes = co_await settings_.run(SettingsRestorer::Mode::APPLY);
  for (auto& note : notes) {
    if (!note.lost) continue;
    auto sentence = top_ + note.path + ": " + note.text + ". ";
    if (lost_.size() + sentence.size() > kBytesMax) {
      lost_ += "Further policies, quotas or schedules are gone.";
      break;
    }
    lost_ += sentence;
  }
}

void SettingsObserver::addWarning(Response& response) const {
  if (!lost_.empty()) response.add("DFS-Warning", page::escapeUrl(shown(lost_)));
}

}  // namespace dfs::gateway
