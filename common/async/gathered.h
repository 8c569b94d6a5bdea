#pragma once
// Small questions to a peer, gathered so that those of one turn of the loop go in one call: a call is three messages, each with a
// wake-up at the other end, which costs more than a few KiB of bytes.
//
// Thread: the loop's. Owner: who asks; after its end nothing is sent. Questions to the same `To` go together and are answered together:
// it names all that an answer may have to wait for.

#include "common/async/task.h"
#include "common/async/waiting.h"

#include <kj/function.h>

#include <map>
#include <vector>

namespace dfs {

template <typename To, typename One, typename Answer> class Gathered final : private kj::TaskSet::ErrorHandler {
 public:
  using Alone = kj::Function<kj::Promise<Answer>(const To&, One&)>;
  using Together = kj::Function<kj::Promise<std::vector<Answer>>(const To&, std::vector<One*>)>;
  // Send one, and several in one call. They read what they send before they first wait. An older peer, which does not know the call
  // for several, gets them one by one.

  Gathered(size_t bytesMax, Alone alone, Together together)
      : bytesMax_(bytesMax), alone_(kj::mv(alone)), together_(kj::mv(together)), tasks_(*this) {}
  KJ_DISALLOW_COPY(Gathered);

  kj::Promise<Answer> ask(const To& to, One one, size_t bytes) {
    // Whoever drops the promise before it is sent has not asked.
    auto open = open_.find(to);
    if (open != open_.end() && open->second.bytes + bytes > bytesMax_) go(to);
    auto& call = open_[to];
    auto pair = kj::newPromiseAndFulfiller<Answer>();
    call.bytes += bytes;
    call.questions.push_back({kj::mv(one), kj::mv(pair.fulfiller)});
    if (call.questions.size() == 1) tasks_.add(kj::evalLast([this, to]() { go(to); }));
    return kj::mv(pair.promise);
  }

 private:
  struct Question {
    One one;
    kj::Own<kj::PromiseFulfiller<Answer>> answer;
  };
  struct Call {
    size_t bytes = 0;
    std::vector<Question> questions;
  };

  void go(const To& to) {
    auto call = open_.extract(to);
    if (!call.empty()) tasks_.add(send(to, kj::mv(call.mapped().questions)));
  }

  Task<void> send(To to, std::vector<Question> questions) {
    std::erase_if(questions, [](Question& q) { return !q.answer->isWaiting(); });
    if (questions.size() > 1) {
      std::vector<One*> ones;
      ones.reserve(questions.size());
      for (auto& q : questions) ones.push_back(&q.one);
      auto tried = co_await attempt(together_(to, kj::mv(ones)));
      kj::Exception failure = kj::mv(tried.failure).orDefault(
          []() { return KJ_EXCEPTION(DISCONNECTED, "a peer has not answered all questions"); });
      if (failure.getType() != kj::Exception::Type::UNIMPLEMENTED) {
        size_t answered = 0;
        KJ_IF_MAYBE(answers, tried.value) {
          for (; answered < kj::min(answers->size(), questions.size()); ++answered) {
            questions[answered].answer->fulfill(kj::mv((*answers)[answered]));
          }
        }
        for (; answered < questions.size(); ++answered) questions[answered].answer->reject(kj::cp(failure));
        co_return;
      }
    }
    auto each = kj::heapArrayBuilder<kj::Promise<void>>(questions.size());
    for (auto& q : questions) each.add(sendAlone(to, q));
    co_await kj::joinPromises(each.finish());
  }

  kj::Promise<void> sendAlone(const To& to, Question& q) {
    if (!q.answer->isWaiting()) return kj::READY_NOW;
    return alone_(to, q.one).then([&q](Answer&& answer) { q.answer->fulfill(kj::mv(answer)); },
                                  [&q](kj::Exception&& e) { q.answer->reject(kj::mv(e)); });
  }

  void taskFailed(kj::Exception&& e) override { KJ_LOG(ERROR, "questions to a peer were not sent", e); }

  const size_t bytesMax_;
  Alone alone_;
  Together together_;
  std::map<To, Call> open_;
  kj::TaskSet tasks_;  // last: what runs uses the rest
};

}  // namespace dfs
