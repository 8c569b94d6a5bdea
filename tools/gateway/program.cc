#include "tools/gateway/program.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/host/own_address.h"
#include "common/host/real_env.h"
#include "common/host/service_manager.h"
#include "common/net/address.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/finder.h"
#include "common/program/log.h"
#include "common/program/process.h"
#include "common/text/name_text.h"
#include "common/text/time_text.h"
#include "tools/gateway/gateway.h"
#include "tools/gateway/http/refusal.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <cstring>
#include <fstream>
#include <iostream>
#include <sstream>

namespace dfs::gateway {
namespace {

constexpr uint64_t kDrainMs = 20'000;
constexpr uint64_t kDetachMs = 5'000;

struct Flags {
  explicit Flags(const GatewayProgram& of)
      : program(of), listen(of.listen), log{"info", "", of.protocol} {}

  const GatewayProgram& program;
  Where where;
  std::string listen;
  std::string cert;
  std::string key;
  std::vector<std::string> proxies;
  std::string anonymous;
  std::string anonymousPath;
  bool anonymousReadOnly = false;
  bool anonymousHistory = false;
  std::string umask = "022";
  std::string keepUploads = "24h";
  uint64_t patienceSec = 20;
  uint64_t connections = 1500;
  bool accessLog = false;
  bool onlyChecks = false;
  LogOptions log;
};

void addAnonymousFlags(Settings& s, Flags& f) {
  s.text(f.anonymous, "anonymous", "USER", "Serve requests without a token as this user");
  s.text(f.anonymousPath, "anonymous-path", "DIR",
         "Limit anonymous requests to this directory of the cluster");
  s.flag(f.anonymousReadOnly, "anonymous-read-only", "Make anonymous access read-only");
  s.flag(f.anonymousHistory, "anonymous-history",
         "Let anonymous requests see old versions and deleted files");
}

kj::Maybe<int> readFlags(Flags& f, int argc, char** argv) {
  Settings s(f.program.name(), f.program.summary, "/etc/dfs/" + f.program.protocol + ".toml");
  s.positional(f.where.path, "path", "A path inside a mount of the cluster", false);
  s.list(f.where.nameservers, "nameserver", "ADDR", "Name server address: HOST:PORT or unix:/path");
  s.text(f.where.root, "root", "DIR", "Directory of a cluster created by `dfs dev up`");
  s.text(f.listen, "listen", "ADDR", "Address to listen on: IP:PORT or unix:/path");
  s.text(f.cert, "cert", "FILE", "Enable TLS with this certificate chain (PEM)");
  s.text(f.key, "key", "FILE", "Private key, if it is not in the certificate file");
  s.list(f.proxies, "proxy", "IP",
         "A proxy that terminates TLS and may forward tokens over plain HTTP");
  if (f.program.hasVisitors) addAnonymousFlags(s, f);
  s.text(f.umask, "umask", "OCTAL", "Umask for new files and directories");
  s.text(f.keepUploads, "keep-uploads", "TIME", "How long an interrupted upload can be resumed");
  s.number(f.patienceSec, "patience", "SECONDS", "How long a request waits for the cluster");
  s.number(f.connections, "connections", "N", "Maximum number of concurrent connections");
  s.flag(f.accessLog, "access-log", "Log each request");
  s.text(f.log.level, "log-level", "LEVEL", "debug, info, warning or error");
  s.text(f.log.file, "log-file", "FILE", "Log to this file instead of stderr");
  s.examples(f.program.examples);
  auto ended = s.parse(argc, argv);
  f.onlyChecks = s.onlyChecks();
  return ended;
}

void demand(bool holds, const std::string& sentence) {
  if (!holds) failCommand(kExitUsage, sentence);
}

std::string contentsOf(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

std::string pemFile(const std::string& path) {
  if (access(path.c_str(), R_OK) != 0) failCommand(kExitUsage, path + ": " + strerror(errno));
  auto text = contentsOf(path);
  demand(text.find("-----BEGIN") != text.npos, path + " is not a PEM file");
  return text;
}

std::string numericHost(const std::string& given) {
  int family = given.find(':') == given.npos ? AF_INET : AF_INET6;
  in6_addr number;
  char text[INET6_ADDRSTRLEN];
  demand(inet_pton(family, given.c_str(), &number) == 1,
         "--proxy takes an IP address without a port, not " + given);
  return inet_ntop(family, &number, text, sizeof text);
}

ServerOptions serverOptionsOf(const Flags& f) {
  demand(f.connections >= 1 && f.connections <= 100'000, "--connections takes 1 to 100000");
  demand(f.key.empty() || !f.cert.empty(), "--key needs --cert");
  ServerOptions server{f.listen, "", "", static_cast<unsigned>(f.connections)};
  if (f.cert.empty()) return server;
  server.certificate = pemFile(f.cert);
  server.key = pemFile(f.key.empty() ? f.cert : f.key);
  return server;
}

std::optional<Identity> anonymousOf(const Flags& f) {
  if (f.anonymous.empty()) {
    demand(f.anonymousPath.empty() && !f.anonymousReadOnly && !f.anonymousHistory,
           "name the user too: --anonymous USER");
    return {};
  }
  auto identity = identityOf(f.anonymous);
  identity.subtree = subtreeOf(f.anonymousPath.empty() ? pathInCluster(f.where) : f.anonymousPath);
  identity.readOnly = f.anonymousReadOnly;
  identity.history = f.anonymousHistory;
  return identity;
}

GatewayOptions optionsOf(Flags f) {
  GatewayOptions options;
  options.program = f.program.name();
  options.newProtocol = f.program.newProtocol;
  demand(f.patienceSec >= 1 && f.patienceSec <= 3600, "--patience takes 1 to 3600 seconds");
  options.patienceMs = f.patienceSec * 1000;
  options.uploadLifeSec = parseDuration(f.keepUploads).value_or(0);
  demand(options.uploadLifeSec > 0, "--keep-uploads takes a time like 12h or 7d");
  demand(!f.umask.empty() && f.umask.size() <= 4 &&
             f.umask.find_first_not_of("01234567") == f.umask.npos,
         "--umask takes an octal number like 027");
  options.umask = std::stoul(f.umask, nullptr, 8) & 0777;
  for (auto& proxy : f.proxies) options.proxies.push_back(numericHost(proxy));
  options.server = serverOptionsOf(f);
  options.anonymous = anonymousOf(f);
  options.accessLog = f.accessLog;
  options.mediaTypes = contentsOf("/etc/mime.types");
  if (!f.where.path.empty()) f.where.nameservers.clear();  // those of the configuration
  if (directoryNamed(f.where)) {
    std::cerr << options.program << ": this serves the whole cluster, not only "
              << shown(f.where.path)
              << ": each token reaches the directory that it was created for\n";
  }
  options.nameservers = findNameservers(f.where);
  options.host = hostName();
  return options;
}

void warnOfReach(const GatewayOptions& options) {
  if (isLoopback(options.server.address.c_str())) return;
  if (options.anonymous) {
    KJ_LOG(WARNING, "whoever reaches this gateway acts as a user", options.anonymous->user.c_str());
  } else if (options.server.certificate.empty() && options.proxies.empty()) {
    KJ_LOG(WARNING, "without --cert or --proxy, only this machine can log in");
  }
}

void reloadCertificate(Gateway& gateway, const Flags& flags) {
  if (flags.cert.empty()) return;
  auto failure = kj::runCatchingExceptions([&]() {
    auto files = serverOptionsOf(flags);
    gateway.useCertificate(files.certificate, files.key);
    KJ_LOG(INFO, "certificate reloaded", flags.cert.c_str());
  });
  KJ_IF_MAYBE(e, failure) {
    auto reason = sentenceOfFailure(*e);
    KJ_LOG(ERROR, "cannot reload the certificate; the old one stays in use", reason.c_str());
  }
}

Task<void> askedToEndAgain(kj::UnixEventPort& port, kj::Timer& timer) {
  int signal = co_await endSignalAgain(port, timer);
  while (signal == SIGHUP) signal = co_await endSignal(port);
}

Task<void> followSignals(kj::UnixEventPort& port, kj::Timer& timer, Gateway& gateway,
                         const Flags& flags) {
  // Resolves when the gateway was asked to end and has drained.
  int signal = co_await endSignal(port);
  while (signal == SIGHUP) {
    reloadCertificate(gateway, flags);
    signal = co_await endSignal(port);
  }
  KJ_LOG(INFO, "stopping", signal);
  co_await gateway.drain()
      .exclusiveJoin(timer.afterDelay(kDrainMs * kj::MILLISECONDS))
      .exclusiveJoin(askedToEndAgain(port, timer));
}

int serve(GatewayOptions options, const Flags& flags) {
  kj::UnixEventPort::captureSignal(SIGHUP);  // also under nohup(1)
  warnOfReach(options);
  auto io = kj::setupAsyncIo();
  RealEnv real(io, {"", "", 1});
  auto& timer = real.env.clock.timer();
  auto gateway = newGateway(real.env, io.unixEventPort, kj::mv(options));
  std::cout << "serving " << gateway->url() << '\n' << std::flush;
  notifyStarted("listening");
  kj::Promise<void> drained = followSignals(io.unixEventPort, timer, *gateway, flags);
  gateway->run().exclusiveJoin(kj::mv(drained)).wait(io.waitScope);
  auto failure = attempt(withTimeout(real.env, kDetachMs, gateway->stop())).wait(io.waitScope);
  KJ_IF_MAYBE(e, failure) KJ_LOG(WARNING, "the session is left to end by itself", *e);
  return kExitOk;
}

}  // namespace

int runGateway(const GatewayProgram& program, int argc, char** argv) {
  prepareProcess();
  Flags flags(program);
  KJ_IF_MAYBE(code, readFlags(flags, argc, argv)) return *code;
  GatewayOptions options;
  auto name = program.name();
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { options = optionsOf(flags); })) {
    auto refusal = refusalIn(*e);
    std::cerr << name << ": " << (refusal ? refusal->sentence : sentenceOfFailure(*e)) << "\n";
    return refusal ? kExitUsage : exitCodeOf(*e);
  }
  if (flags.onlyChecks) return kExitOk;
  return runLogged(name.c_str(), flags.log, [&]() { return serve(kj::mv(options), flags); });
}

}  // namespace dfs::gateway
