#include "common/net/finish_filter.h"

#include "rpc-schema/group.capnp.h"

namespace dfs {
namespace {

bool mayAnswerLater(capnp::rpc::Call::Reader call) {
  constexpr uint16_t kSendMethod = 1;
  if (call.getInterfaceId() != capnp::typeId<schema::RaftPeer>() ||
      call.getMethodId() != kSendMethod)
    return false;
  auto params = call.getParams().getContent();
  return params.isStruct() && params.getAs<schema::RaftPeer::SendParams>().getAnswerLater();
}

}  // namespace

void FinishFilter::received(capnp::rpc::Message::Reader message) {
  if (message.isCall() && message.getCall().getQuestionId() < patient_.size())
    patient_[message.getCall().getQuestionId()] = mayAnswerLater(message.getCall());
  if (!message.isReturn()) return;
  auto answer = message.getReturn();
  if (answer.getAnswerId() >= returned_.size()) return;
  returned_[answer.getAnswerId()] =
      answer.isResults() && answer.getResults().getCapTable().size() == 0;
}

bool FinishFilter::mayDefer(capnp::rpc::Message::Reader outgoing) {
  if (outgoing.isFinish()) return take(returned_, outgoing.getFinish().getQuestionId());
  if (outgoing.isReturn())
    return take(patient_, outgoing.getReturn().getAnswerId()) && outgoing.getReturn().isResults();
  // The return of a cancelled call comes after its `Finish`, and says nothing about the next question with that id.
  if (outgoing.isCall()) take(returned_, outgoing.getCall().getQuestionId());
  if (outgoing.isBootstrap()) take(returned_, outgoing.getBootstrap().getQuestionId());
  return false;
}

bool FinishFilter::take(Questions& from, uint32_t question) {
  if (question >= from.size() || !from[question]) return false;
  from[question] = false;
  return true;
}

}  // namespace dfs
