#pragma once
// Batches the small requests of one turn of the event loop into one call. A call takes two socket
// writes, each of which wakes the other end, and that costs more than sending a few KiB.
//
// Thread: the loop's. Owner: the sender; nothing is sent after the batcher is destroyed. Requests
// with the same `To` are sent and answered together, so `To` must identify everything that a reply
// may have to wait for.

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/async/waiting.h"

#include <kj/function.h>

#include <map>
#include <vector>

namespace dfs {

template <typename To, typename Request, typename Reply> class Batcher final {
 public:
  using SendOne = kj::Function<kj::Promise<Reply>(const To&, Request&)>;
  using SendMany = kj::Function<kj::Promise<std::vector<Reply>>(const To&, std::vector<Request*>)>;
  // These send one request, or several in one call. They must read the requests before they first
  // wait.

  Batcher(size_t bytesMax, SendOne sendOne, SendMany sendMany)
      : bytesMax_(bytesMax), sendOne_(kj::mv(sendOne)), sendMany_(kj::mv(sendMany)) {}
  KJ_DISALLOW_COPY(Batcher);

  kj::Promise<Reply> submit(const To& to, Request one, size_t bytes) {
    // Dropping the promise before the batch is sent withdraws the request.
    auto open = open_.find(to);
    if (open != open_.end() && open->second.bytes + bytes > bytesMax_) flush(to);
    auto& batch = open_[to];
    auto pair = kj::newPromiseAndFulfiller<Reply>();
    batch.bytes += bytes;
    batch.requests.push_back({kj::mv(one), kj::mv(pair.fulfiller)});
    if (batch.requests.size() == 1) tasks_.add(kj::evalLast([this, to]() { flush(to); }));
    return kj::mv(pair.promise);
  }

 private:
  struct Pending {
    Request one;
    kj::Own<kj::PromiseFulfiller<Reply>> answer;
  };
  struct Batch {
    size_t bytes = 0;
    std::vector<Pending> requests;
  };

  void flush(const To& to) {
    auto batch = open_.extract(to);
    if (!batch.empty()) tasks_.add(send(to, kj::mv(batch.mapped().requests)));
  }

  Task<void> send(To to, std::vector<Pending> requests) {
    std::erase_if(requests, [](Pending& pending) { return !pending.answer->isWaiting(); });
    if (requests.empty()) co_return;
    if (requests.size() == 1) co_return co_await sendAlone(to, requests[0]);
    std::vector<Request*> ones;
    ones.reserve(requests.size());
    for (auto& pending : requests) ones.push_back(&pending.one);
    auto tried = co_await attempt(sendMany_(to, kj::mv(ones)));
    size_t answered = 0;
    KJ_IF_MAYBE(answers, tried.value) {
      for (; answered < kj::min(answers->size(), requests.size()); ++answered)
        requests[answered].answer->fulfill(kj::mv((*answers)[answered]));
    }
    if (answered == requests.size()) co_return;
    kj::Exception failure = kj::mv(tried.failure).orDefault([]() {
      return KJ_EXCEPTION(DISCONNECTED, "a peer has not answered all requests");
    });
    for (; answered < requests.size(); ++answered)
      requests[answered].answer->reject(kj::cp(failure));
  }

  kj::Promise<void> sendAlone(const To& to, Pending& pending) {
    return sendOne_(to, pending.one)
        .then([&pending](Reply&& answer) { pending.answer->fulfill(kj::mv(answer)); },
              [&pending](kj::Exception&& e) { pending.answer->reject(kj::mv(e)); });
  }

  const size_t bytesMax_;
  SendOne sendOne_;
  SendMany sendMany_;
  std::map<To, Batch> open_;
  BackgroundTasks tasks_{"requests to a peer were not sent"};
  // It is declared last, because its tasks use the other members.
};

}  // namespace dfs
