#include "nameserver/raft/proposal_queue.h"

#include "common/posix/command_traits.h"

#include <capnp/serialize.h>
#include <kj/debug.h>

namespace dfs {
namespace {

constexpr size_t kEntryOverhead = 64;

kj::Array<kj::byte> encodeCommands(kj::ArrayPtr<CommandMessage> commands, size_t bytes) {
  capnp::MallocMessageBuilder message(static_cast<uint32_t>(bytes / sizeof(capnp::word) + 8));
  auto list =
      message.initRoot<schema::Entry>().initCommands(static_cast<uint32_t>(commands.size()));
  for (uint32_t i = 0; i < commands.size(); ++i) {
    list.setWithCaveats(i, commands[i]->getRoot<schema::Command>().asReader());
  }
  auto words = capnp::messageToFlatArray(message);
  return kj::heapArray<kj::byte>(words.asBytes());
}

}  // namespace

OutcomeMessage noSpaceOutcome() {
  auto message = kj::heap<capnp::MallocMessageBuilder>();
  message->initRoot<schema::Outcome>().setErr(Errno::NO_SPACE);
  return message;
}

ProposalQueue::Proposal ProposalQueue::prepare(CommandMessage command, Durable when) const {
  auto reader = command->getRoot<schema::Command>().asReader();
  size_t bytes = (reader.totalSize().wordCount + 4) * sizeof(capnp::word);
  KJ_REQUIRE(bytes + kEntryOverhead <= entryBytesMax_, "a command that fits no entry", bytes);
  bool needsRoom = when != Durable::ANSWERED && traitsOf(reader.getDo()).needsRoom;
  return {kj::mv(command), when, bytes, needsRoom};
}

kj::Promise<OutcomeMessage> ProposalQueue::push(Proposal proposal) {
  if (full()) return KJ_EXCEPTION(OVERLOADED, "too many commands wait for the log");
  if (proposal.needsRoom) ++needingRoom_;
  auto pair = kj::newPromiseAndFulfiller<OutcomeMessage>();
  queued_.push_back({kj::mv(proposal), kj::mv(pair.fulfiller)});
  return kj::mv(pair.promise);
}

ProposalQueue::Queued ProposalQueue::pop() {
  auto oldest = kj::mv(queued_.front());
  queued_.pop_front();
  if (oldest.needsRoom) --needingRoom_;
  return oldest;
}

void ProposalQueue::refuseNeedingRoom() {
  for (auto& proposal : queued_) {
    if (proposal.needsRoom) proposal.waiter->fulfill(noSpaceOutcome());
  }
  needingRoom_ -= std::erase_if(queued_, [](auto& proposal) { return proposal.needsRoom; });
}

void ProposalQueue::refuseQueued() {
  while (!empty()) pop().waiter->fulfill(noSpaceOutcome());
}

void ProposalQueue::rejectQueued(const kj::Exception& reason) {
  while (!empty()) pop().waiter->reject(kj::cp(reason));
}

ProposalQueue::Batch ProposalQueue::takeBatch(uint64_t index, const AdmitsMore& admitsMore) {
  auto when = Durable::SOON;
  size_t bytes = kEntryOverhead;
  kj::Vector<CommandMessage> commands;
  while (!empty() && bytes + queued_.front().bytes <= entryBytesMax_) {
    auto proposal = pop();
    bytes += proposal.bytes;
    if (proposal.when == Durable::NOW) when = Durable::NOW;
    commands.add(kj::mv(proposal.command));
    addWaiter(index, kj::mv(proposal.waiter));
    if (admitsMore && !admitsMore(commands.back()->getRoot<schema::Command>())) break;
  }
  return {encodeCommands(commands, bytes), when};
}

void ProposalQueue::addWaiter(uint64_t index, Waiter waiter) {
  inFlight_[index].add(kj::mv(waiter));
}

kj::Vector<ProposalQueue::Waiter> ProposalQueue::takeWaiters(uint64_t index) {
  auto entry = inFlight_.extract(index);
  if (entry.empty()) return {};
  return kj::mv(entry.mapped());
}

void ProposalQueue::rejectInFlight(uint64_t fromIndex, const kj::Exception& reason) {
  for (auto it = inFlight_.lower_bound(fromIndex); it != inFlight_.end();) {
    for (auto& waiter : it->second) waiter->reject(kj::cp(reason));
    it = inFlight_.erase(it);
  }
}

}  // namespace dfs
