#pragma once
// Forwards a restricted machine's call to the ordinary Session capability if a check allows it, and
// refuses it otherwise. `context` is the incoming call, and `request` its sanitized copy.
//
// Thread: the loop's. Owner: the restricted session; it outlives its promises.
// Invariants: 2 and 3 of restricted_session.h.

#include "nameserver/session/leases/confinement.h"

#include <kj/function.h>

#include <functional>
#include <type_traits>

namespace dfs {

class ConfinedCalls {
 public:
  using Check = std::function<Errno(Confinement&)>;

  ConfinedCalls(schema::Session::Client inner, kj::Function<Confinement()> confinement)
      : inner_(kj::mv(inner)), confinement_(kj::mv(confinement)) {}

  Confinement confinement() { return confinement_(); }

  template <typename Context, typename Request>
  kj::Promise<void> pass(Context context, Request request) {
    copyUnconfirmed(context, request);
    return request.send().then([context](auto&& answer) mutable { context.setResults(answer); });
  }

  template <typename Context, typename Request>
  kj::Promise<void> change(Context context, Request request, Check check) {
    if (verdict(check) != Errno::OK) return refuse(context, kj::mv(check));
    return pass(context, kj::mv(request));
  }

  template <typename Context, typename Request>
  kj::Promise<void> query(Context context, Request request, Check check) {
    return query(context, kj::mv(request), kj::mv(check), [](Confinement&, auto&, auto) {});
  }

  template <typename Context, typename Request, typename Filter>
  kj::Promise<void> query(Context context, Request request, Check check, Filter filter) {
    // filter(confinement, answer, results) removes from a successful reply what the session may not
    // see.
    if (verdict(check) != Errno::OK) return refuse(context, kj::mv(check));
    copyUnconfirmed(context, request);
    return request.send().then([this, context, check, filter](auto&& answer) mutable {
      auto now = confinement_();
      if (auto err = check(now); err != Errno::OK) return context.getResults().setErr(err);
      context.setResults(answer);
      if (answer.getErr() == Errno::OK) filter(now, answer, context.getResults());
    });
  }

  template <typename Context> kj::Promise<void> refuse(Context context, Check check) {
    return confirmedRefusal(kj::mv(check)).then([context](Errno err) mutable {
      auto results = context.getResults();
      if constexpr (std::is_same_v<decltype(results), schema::Session::ApplyResults::Builder>) {
        if (err != Errno::OVERLOADED) return results.initOutcome().setErr(err);
      }
      results.setErr(err);
    });
  }

  template <typename Context> kj::Promise<void> forbid(Context context) {
    return refuse(context, [](Confinement&) { return Errno::PERM; });
  }

 private:
  Errno verdict(const Check& check) {
    auto now = confinement_();
    return check(now);
  }

  template <typename Context, typename Request>
  static void copyUnconfirmed(Context context, Request& request) {
    if constexpr (requires { request.setUnconfirmed(true); })
      request.setUnconfirmed(context.getParams().getUnconfirmed());
  }

  kj::Promise<Errno> confirmedRefusal(Check check) {
    // A getattr of inode 0 waits and is counted like any call, and confirms the leadership (S4).
    // OVERLOADED makes the client ask again.
    return inner_.getattrRequest().send().then([this, check = kj::mv(check)](auto&& answer) {
      auto err = answer.getErr() == Errno::STALE ? verdict(check) : Errno::OK;
      return err == Errno::OK ? Errno::OVERLOADED : err;
    });
  }

  schema::Session::Client inner_;
  kj::Function<Confinement()> confinement_;
};

}  // namespace dfs
