#include "fuse-client/meta/logged_command.h"

namespace dfs {

void LoggedCommand::toWire(schema::Session::Ordered::Builder to) {
  to.setCommand(root().asReader());
  to.setGrant(grant);
}

void LoggedCommand::save(schema::ClientState::QueuedCommand::Builder to) {
  to.setCommand(root().asReader());
  to.setSubject(subject.value);
  to.setMode(mode);
  to.setGrant(grant);
  to.setReplaced(replaced.value);
  to.setModeBefore(modeBefore);
  dfs::toWire(versions, to.initVersions(versions.size()));
}

LoggedCommand LoggedCommand::restore(schema::ClientState::QueuedCommand::Reader from) {
  LoggedCommand logged{.command = kj::heap<capnp::MallocMessageBuilder>(),
                       .subject = InodeId(from.getSubject()),
                       .mode = from.getMode(),
                       .grant = from.getGrant(),
                       .replaced = InodeId(from.getReplaced()),
                       .modeBefore = from.getModeBefore(),
                       .versions = fromWire(from.getVersions())};
  logged.command->setRoot(from.getCommand());
  return logged;
}

}  // namespace dfs
