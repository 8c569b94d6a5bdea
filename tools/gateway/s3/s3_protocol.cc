#include "tools/gateway/s3/s3_protocol.h"

#include "tools/gateway/s3/documents.h"
#include "tools/gateway/s3/operations.h"
#include "tools/gateway/s3/s3_router.h"
#include "tools/gateway/s3/sorted_directories.h"

namespace dfs::gateway::s3 {
namespace {

class S3Protocol final : public Protocol {
 public:
  explicit S3Protocol(Backend backend) : backend_(backend), directories_(backend.env.clock) {}

  Task<Response> handle(Request& request, std::string& user) override {
    auto refused = [&](kj::Exception&& failure) {
      auto refusal = refusalFor(failure);
      if (refusal.status == 401 || refusal.code == "SignatureDoesNotMatch")
        backend_.refusals.refusal("a login from " + clientOf(request, backend_.door),
                                  refusal.sentence);
      return errorResponse(refusal);
    };
    auto response = co_await kj::Promise<Response>(answer(request, user)).catch_(kj::mv(refused));
    // A browser may open a presigned URL.
    response.add("X-Content-Type-Options", "nosniff");
    response.add("Content-Security-Policy", "sandbox");
    co_return response;
  }

 private:
  Task<Response> answer(Request& request, std::string& user) {
    auto address = parseAddress(request.url);
    if (address.bucket == kStateName) {
      Target own{{kStateName, address.key}, false, {}};
      if (auto probed = backend_.probes.probe(request, own)) co_return kj::mv(*probed);
    }
    refuseCleartext(request, backend_.door);
    auto signature = parseSignature(request.fields, address.query);
    checkTime(signature, services_.state.nowSec());
    co_await backend_.cluster.whenReady();
    auto key = co_await services_.logins.s3Key(signature.accessKey);
    auto secret = co_await s3SecretOf(services_.state, key.hash);
    if (secret.empty()) refuse(401, "this access key has no secret; create another");
    Signer signer(secret, signature);
    signer.verifyRequest(request.method, address, request.fields);
    user = key.identity.user;

    normalizeFields(request.fields, address.query);
    const auto& operation = operationOf(request.method, address, request.fields);
    auto call = co_await logIn(request, kj::mv(key), secret, kj::mv(address));
    call->payload = kj::heap<Payload>(request, signature, kj::mv(signer),
                                      operation.run != completeMultipartUpload);
    auto response = co_await run(*call, operation);
    if (response.stream.get() != nullptr) response.stream = response.stream.attach(kj::mv(call));
    co_return response;
  }

  Task<kj::Own<S3Call>> logIn(Request& request, Token key, std::string secret, Address address) {
    auto accessKey = accessKeyIn(key.hash);
    auto identity = co_await services_.logins.identityOf(kj::mv(key));
    request.slot = services_.connections.take(std::to_string(identity.caller.uid));
    identity.caller.umask = backend_.umask;
    auto top = co_await servedTree(backend_.host(), identity, false);
    Call call{services_, request, {}, kj::mv(identity), secret, top, ""};
    call.accessKey = accessKey;
    call.validators = objectValidators;
    call.uploadedLink = LastLink::KEEP;
    co_return kj::heap(S3Call{kj::mv(call), kj::mv(address), top, directories_});
  }

  static Task<Response> run(S3Call& call, const Operation& operation) {
    using Scope = Operation::Scope;
    bool changes = !onlyReads(call.request.method);
    if (changes && call.identity.readOnly)
      refuse(403, "this key may only read; use one that may write");
    if (operation.scope == Scope::IN_BUCKET || operation.scope == Scope::OBJECT)
      co_await call.enterBucket();
    if (operation.scope == Scope::OBJECT) {
      call.target.names = namesOfKey(call.address.key);
      if (changes) checkKeyToChange(call.address.key);
    }
    co_return co_await operation.run(call);
  }

  const Backend backend_;
  Services& services_ = backend_.services;
  SortedDirectories directories_;
};

}  // namespace

kj::Own<Protocol> newS3Protocol(Backend backend) {
  return kj::heap<S3Protocol>(backend);
}

}  // namespace dfs::gateway::s3
