#include "tools/transfer/first_use.h"

#include "fuse-client/vfs/offsite.h"
#include "tools/admin/confirmation.h"

#include <iostream>

namespace dfs {

Task<FirstUse> FirstUse::begin(Remote& remote, Feature feature, bool hasConsent) {
  auto format = co_await remote.answered(remote.vfs().offsite().metadataFormat(remote.caller()));
  if (!format.ok() || supports(*format, feature)) co_return FirstUse(remote, 0);
  if (!hasConsent && isTypedOnTerminal()) {
    auto question = "This finalizes the upgrade: the metadata leaves format " +
                    std::to_string(*format) + ", and older name servers can no longer run. Go on?";
    // On a thread: a person may take longer than a session may be silent.
    auto asking = remote.files().run([&question]() { confirm(question); });
    co_await kj::mv(asking);
  }
  co_return FirstUse(remote, *format);
}

Task<void> FirstUse::end() {
  if (formerFormat_ == 0) co_return;
  auto format = co_await remote_->vfs().offsite().metadataFormat(remote_->caller());
  if (!format.ok() || *format == formerFormat_) co_return;
  bool isNewest = *format >= kNameStoreFormat;
  std::cerr << "dfs: this has finalized the upgrade" << (isNewest ? "" : " in part")
            << ": the metadata format has risen from " << formerFormat_ << " to " << *format
            << ", and older name servers can no longer run"
            << (isNewest ? "\n" : ". `dfs upgrade finalize` does the rest\n");
}

}  // namespace dfs
