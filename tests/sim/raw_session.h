#pragma once
// A client without the client library: it sends whatever ids a test gives it.

#include "common/base/checksum.h"
#include "common/cluster/moment.h"
#include "tests/sim/secure_history.h"
#include "tests/support/nameserver/hellos.h"

#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/storage.capnp.h>

namespace dfs {

class RawSession {
 public:
  using Fill = kj::FunctionParam<void(schema::Command::Do::Builder)>;

  RawSession(SecureHistory& cluster, std::string machine, uint64_t session,
             bool writesBehind = false)
      : id(session), c_(cluster), machine_(kj::mv(machine)), writesBehind_(writesBehind) {
    KJ_REQUIRE(attach(id, true) == Errno::OK);
  }

  template <typename Request> auto ask(Request&& request) {
    return c_.get(request.send().then([](auto&& answer) { return kj::mv(answer); }));
  }

  Errno attach(uint64_t session, bool fresh, Moment heard = {}) {
    auto door = connect(c_.leaderAddress()).castAs<schema::NameDoor>();
    nameServer = door.nameServerRequest().send().getNameServer();
    auto request = nameServer.attachRequest();
    fillHello(request);
    request.setSession(session);
    request.setFresh(fresh);
    request.setCallback(kj::heap<Callback>(askedAbout));
    request.setOwnsDirectories(true);
    if (writesBehind_) request.setNames(schema::Names::DELAYED);
    toWire(heard, request.initHeard());
    auto answer = ask(request);
    if (answer.getErr() == Errno::OK) server = answer.getSession();
    takesOrdered = answer.getTakesOrdered();
    attachedAt = fromWire(answer.getMoment());
    return answer.getErr();
  }

  auto applying(Fill fill, uint64_t sequence = 0) {
    auto request = server.applyRequest();
    auto command = request.initCommand();
    toWire(RequestId{id, sequence != 0 ? sequence : ++lastSequence}, command.initRequest());
    command.setAckedUpTo(lastSequence > 8 ? lastSequence - 8 : 0);
    command.initCredentials().setUid(uid);
    fill(command.getDo());
    request.setOwn(true);
    return request;
  }
  Errno apply(Fill fill) {
    auto answer = ask(applying(fill));
    return answer.getErr() != Errno::OK ? answer.getErr() : answer.getOutcome().getErr();
  }
  template <typename Request> auto about(Request request, InodeId ino) {
    request.setIno(ino.value);
    return ask(request);
  }
  Errno getattr(InodeId ino) { return about(server.getattrRequest(), ino).getErr(); }
  Errno acquire(InodeId ino) { return about(server.acquireRequest(), ino).getErr(); }
  auto lookup(InodeId parent, const std::string& name) {
    auto request = server.lookupRequest();
    request.setParent(parent.value);
    request.setName(asBytes(name));
    return ask(request);
  }
  BlockId firstBlock(InodeId ino) {
    auto request = server.rowsRequest();
    request.setCount(1);
    return BlockId(about(kj::mv(request), ino).getRows()[0].getBlock());
  }

  // The following block calls go to the head of the block's chain, in the name of `session`.
  View view() { return fromWire(ask(server.viewRequest()).getView()); }
  schema::StorageDaemon::Client head(BlockId block) {
    if (view_.chain(block.chain()) == nullptr) view_ = view();
    auto node = KJ_ASSERT_NONNULL(view_.chain(block.chain())->head());
    auto known = stores_.find(node);
    if (known != stores_.end()) return known->second;
    auto door = connect(view_.node(node)->addresses.at(0)).castAs<schema::StoreDoor>();
    return stores_.emplace(node, door.storageRequest().send().getStorage()).first->second;
  }
  void fillAt(schema::At::Builder at, BlockId block, uint64_t session) {
    at.setView(view_.version);
    at.setSession(session);
    at.setEpoch(view_.chain(block.chain())->epoch);
    at.setCluster(view_.cluster.low);
  }
  void fillWrite(schema::Write::Builder write, BlockId block, uint64_t session) {
    fillAt(write.initAt(), block, session);
    auto update = write.initUpdate();
    update.setBlock(block.value);
    update.setData(asBytes("evil"));
    update.initSums(1).set(0, unitSums(0, asBytes("evil"))[0]);
    toWire(RequestId{session, ++writes_}, update.initRequest());
    update.setWindowFrom(writes_);
    update.setClearFrom(kBlockBytes);
  }
  std::string read(BlockId block, uint32_t bytes, uint64_t session, bool map = false) {
    auto request = head(block).readRequest();
    fillAt(request.initAt(), block, session);
    request.setBlock(block.value);
    request.setBytes(bytes);
    request.setMap(map);
    auto answer = ask(request);
    return answer.getErr() == Errno::OK ? asString(answer.getData())
                                        : nameOf(answer.getErr()).cStr();
  }
  Errno write(BlockId block, uint64_t session) {
    auto request = head(block).writeRequest();
    fillWrite(request, block, session);
    return ask(request).getErr();
  }

  uint64_t id;
  Moment attachedAt;
  bool takesOrdered = false;
  uint32_t uid = 0;
  uint64_t lastSequence = 0;
  std::set<InodeId> askedAbout;  // The inodes that Callback.stillUsed has asked about.
  schema::NameServer::Client nameServer = nullptr;
  schema::Session::Client server = nullptr;

 private:
  struct Callback final : schema::Callback::Server {
    explicit Callback(std::set<InodeId>& inos) : asked(inos) {}
    kj::Promise<void> recall(RecallContext) override { return kj::READY_NOW; }
    kj::Promise<void> stillUsed(StillUsedContext context) override {
      for (auto ino : context.getParams().getInos()) asked.emplace(ino);
      return kj::READY_NOW;
    }
    std::set<InodeId>& asked;
  };

  capnp::Capability::Client connect(const std::string& address) {
    connections_.push_back(c_.connect(machine_, address));
    return connections_.back().connection->bootstrap();
  }

  SecureHistory& c_;
  const std::string machine_;
  const bool writesBehind_;
  View view_;
  uint64_t writes_ = 0;
  std::deque<SecureHistory::Caller> connections_;
  std::map<NodeId, schema::StorageDaemon::Client> stores_;
};

}  // namespace dfs
