#include "tools/gateway/routes/settings_observer.h"
#include "common/text/size_text.h"
#include "tools/gateway/routes/call.h"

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
  auto text = lost_;
  if (entriesWithNewOwner_ > 0) {
    text += counted(entriesWithNewOwner_, "entry", "entries") +
            " of other users came back as yours; an administrator can return them with chown.";
  }
  gateway::addWarning(response, text);
}

}  // namespace dfs::gateway
