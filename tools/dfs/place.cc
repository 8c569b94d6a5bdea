#include "tools/dfs/place.h"

#include "common/base/limits.h"
#include "common/cluster/cluster_source.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/time_text.h"
#include "tools/transfer/resolved_path.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <pwd.h>
#include <algorithm>
#include <cerrno>
#include <charconv>
#include <ctime>
#include <iostream>

namespace dfs {
namespace {

void refuseAsTheMount(const MountLine& mount, const std::string& given, bool change) {
  // What its user could not reach through the mount he does not reach beside it.
  auto above = mount.point.substr(0, mount.point.rfind('/') + 1);
  if (access(above.c_str(), X_OK) != 0) failOnPath(given, errno);
  auto options = "," + mount.options + ",";
  if (change && (mount.readOnly || options.find(",ro,") != std::string::npos)) {
    failCommand(kExitDenied, given +
                                 " is in a mount that is read-only; name the file "
                                 "HOST:PORT:/PATH, or mount it again with `-o remount,rw`");
  }
}

kj::Maybe<Place> inMount(const std::string& given, bool change) {
  auto path = mountPath(given, refuseUntrustedLink);
  auto mount = dfsMountHolding(path);
  KJ_IF_MAYBE(m, mount) {
    refuseAsTheMount(*m, given, change);
    auto note = mountNoteOf(*m);
    KJ_IF_MAYBE(n, note) {
      useKeyDirectory(n->keys);  // with another key the same path may mean another file
      auto inside = path.substr(m->point == "/" ? 0 : m->point.size());
      if (given.ends_with("/")) inside += "/";
      return Place{n->nameservers, inside,  n->subdir + m->root, n->device, m->root,
                   n->top,         m->owner};
    }
    failCommand(
        kExitUsage,
        "the mount of " + given +
            " does not show you which cluster it belongs to; name the file HOST:PORT:/PATH");
  }
  return nullptr;
}

}  // namespace

Place placeIn(const Where& where, const std::string& given, bool change) {
  if (given.empty()) failCommand(kExitUsage, "an empty string is not a cluster path");
  if (looksLikeSource(given)) {
    auto source = parseClusterSource(given);
    if (!source.wrong.empty()) failCommand(kExitUsage, source.wrong);
    return {source.nameservers, source.path, ""};
  }
  if (where.root.empty() && where.nameservers.empty()) {
    auto mounted = inMount(given, change);
    KJ_IF_MAYBE(place, mounted) return kj::mv(*place);
    // Not the cluster of the working directory: there, /tmp/x is meant to be this machine's.
    if (!given.starts_with("/") || configuredNameservers().empty()) {
      failCommand(kExitUsage,
                  given +
                      " is not a cluster path: use HOST:PORT:/PATH, a path inside a mount, or with "
                      "--nameserver or --root a path from the cluster's root");
    }
    struct stat local {};
    if (given != "/" && lstat(given.c_str(), &local) == 0) {
      std::cerr << "dfs: " << shown(given) << " is in no mount of DFS; using "
                << shown(configuredNameservers().front() + ":" + given) << "\n";
    }
  }
  return {findNameservers(where), given, ""};
}

std::string defaultPlace(const Where& where) {
  bool named = !where.root.empty() || !where.nameservers.empty();
  return !named && dfsMountHolding(mountPath(".")) != nullptr ? "." : "/";
}

Time timeCalled(const std::string& word) {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  Time present{now.tv_sec, static_cast<uint32_t>(now.tv_nsec)};
  auto time = parseTimeOrAge(word, present);
  if (!time) time = parseAgeInWords(word, present);
  if (!time) failCommand(kExitUsage, word + " is not a valid time; use " + kTimeForms);
  return *time;
}

std::string stateCalled(const std::string& word) {
  return isSnapshotName(word) ? word : exactTime(timeCalled(word));
}

std::optional<uint64_t> durationCalled(const char* option, const std::string& word) {
  auto seconds = parseDuration(word);
  if (seconds.value_or(0) != 0 && word.find_first_not_of("0123456789 ") == std::string::npos) {
    std::cerr << "dfs: warning: " << option << " " << *seconds
              << " has no unit, so it means seconds; write " << *seconds << "s, " << *seconds
              << "m, " << *seconds << "h or " << *seconds << "d\n";
  }
  return seconds;
}

uint32_t userCalled(const std::string& word) {
  if (const auto* account = getpwnam(word.c_str())) return account->pw_uid;
  uint32_t uid = 0;
  auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), uid);
  if (error != std::errc() || *end != '\0' || uid == kUnknownUid)
    failCommand(kExitNotFound, "this machine knows no user " + word + "; give a name or a uid");
  return uid;
}

uint32_t intervalCalled(const std::string& word) {
  auto seconds = parseDuration(word).value_or(0);
  auto isLetter = [](unsigned char c) { return isalpha(c) != 0; };
  // A bare number would mean seconds, which is rarely the intention.
  if (seconds == 0 || std::ranges::none_of(word, isLetter))
    failCommand(kExitUsage, word + " is not a valid interval; use one like 15m, 1h or 7d");
  return static_cast<uint32_t>(seconds);
}

bool isSnapshotName(const std::string& word) {
  return !word.empty() && word.size() <= kNameBytesMax && word != "." && word != ".." &&
         word.find('/') == std::string::npos && !parseTimeOrAge(word, Time());
}

}  // namespace dfs
