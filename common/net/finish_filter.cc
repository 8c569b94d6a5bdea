#include "common/net/finish_filter.h"

namespace dfs {

void FinishFilter::received(capnp::rpc::Message::Reader message) {
  if (!message.isReturn()) return;
  auto answer = message.getReturn();
  if (answer.getAnswerId() >= returned_.size()) return;
  returned_[answer.getAnswerId()] =
      answer.isResults() && answer.getResults().getCapTable().size() == 0;
}

bool FinishFilter::mayDefer(capnp::rpc::Message::Reader outgoing) {
  if (outgoing.isFinish()) return take(outgoing.getFinish().getQuestionId());
  // The return of a cancelled call comes after its `Finish`, and says nothing about the next question with that id.
  if (outgoing.isCall()) take(outgoing.getCall().getQuestionId());
  if (outgoing.isBootstrap()) take(outgoing.getBootstrap().getQuestionId());
  return false;
}

bool FinishFilter::take(uint32_t question) {
  if (question >= returned_.size() || !returned_[question]) return false;
  returned_[question] = false;
  return true;
}

}  // namespace dfs
