#include "tools/files/errand.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"

#include <algorithm>
#include <charconv>

namespace dfs {
namespace {

constexpr const char* kForm = "errand 1";  // changes with the number or the fields of a step
constexpr FileStep kSteps[] = {listFiles,         describeFile,  printFile,       listVersions,
                               listTrash,         restoreFile,   purgeTrash,      keepPast,
                               showUsage,         setQuota,      showQuota,       listQuotas,
                               listSnapshots,     takeSnapshot,  deleteSnapshot,  revertToSnapshot,
                               scheduleSnapshots, holdSnapshot,  releaseSnapshot, diffSnapshots,
                               setPolicy,         showPolicy,    listPolicies,    removePolicy,
                               applyPolicies,     awaitPolicies, watchTree};

ptrdiff_t numberOf(FileStep step) {
  return std::ranges::find(kSteps, step) - kSteps;
}

void expect(bool holds) {
  if (!holds)
    failCommand(kExitUsage,
                "the mount does not understand this; use the dfs that is installed with it");
}

struct FieldWriter {
  std::string bytes;

  void field(const std::string& text) { bytes += text + '\0'; }
  void field(std::integral auto number) { field(std::to_string(number)); }
  void field(StorageClass storageClass) { field(std::string(className(storageClass))); }
  void field(ErasureCode code) { fields(code.data, code.parity); }
  void field(const Operand& operand) { fields(operand.given, operand.path); }
  template <typename T> void field(const std::optional<T>& value) {
    field(value.has_value());
    if (value) field(*value);
  }
  void fields(const auto&... all) { (field(all), ...); }
};

struct FieldReader {
  std::string_view rest;

  template <typename T> T next() {
    T value{};
    field(value);
    return value;
  }
  void field(std::string& text) {
    auto end = rest.find('\0');
    expect(end != rest.npos);
    text = rest.substr(0, end);
    rest.remove_prefix(end + 1);
  }
  void field(std::integral auto& number) {
    auto text = next<std::string>();
    auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    expect(error == std::errc() && *end == '\0');
  }
  void field(bool& flag) { flag = next<int>() != 0; }
  void field(StorageClass& storageClass) {
    auto parsed = parseClass(next<std::string>());
    expect(parsed.has_value());
    storageClass = *parsed;
  }
  void field(ErasureCode& code) { fields(code.data, code.parity); }
  void field(Operand& operand) { fields(operand.given, operand.path); }
  template <typename T> void field(std::optional<T>& value) {
    if (next<bool>()) value = next<T>();
  }
  void fields(auto&... all) { (field(all), ...); }
};

void eachField(auto& coder, Errand& errand) {
  auto& o = errand.options;
  coder.fields(errand.umask, errand.zone, o.json, o.quiet, o.verbose, o.recursive, o.all, o.at,
               o.longForm, o.human, o.itself, o.byTime, o.bySize, o.target, o.yes, o.before.sec,
               o.before.nsec, o.inherit, o.days, o.minAgeSec);
  if (numberOf(errand.step) < numberOf(showUsage)) return;
  coder.fields(o.bytesMax, o.inodesMax, o.exactBytes, o.depth, o.snapshot, o.everySec, o.keep);
  if (errand.step == diffSnapshots) coder.fields(o.otherSnapshot, o.nulTerminated);
  if (numberOf(errand.step) < numberOf(setPolicy)) return;
  coder.fields(o.replicas, o.storageClass, o.roundBytes, o.timeoutSec);
  if (errand.step == watchTree) coder.fields(o.since, o.once, o.cursors);
}

void eachOptionalField(auto& coder, Errand& errand) {
  // These and the following come after the operands. Release 0.12.0 leaves out those at the end
  // that are not set.
  coder.fields(errand.options.dryRun, errand.options.force, errand.columns);
}

void eachUsageField(auto& coder, Errand& errand) {
  coder.fields(errand.options.byUser, errand.options.ofHistory);
}

void eachPolicyField(auto& coder, Errand& errand) {
  coder.fields(errand.options.enforce, errand.options.unenforce, errand.options.each);
}

void eachColdField(auto& coder, Errand& errand) {
  coder.fields(errand.options.cold.code, errand.options.cold.afterSec);
}

bool namesFile(const std::string& zone) {
  return zone.starts_with('/') || zone.starts_with(':') || zone.find("..") != zone.npos;
}

}  // namespace

bool Errand::changes() const {
  constexpr FileStep kChanging[] = {restoreFile,    purgeTrash,       setQuota,     takeSnapshot,
                                    deleteSnapshot, revertToSnapshot, holdSnapshot, releaseSnapshot,
                                    setPolicy,      removePolicy,     applyPolicies};
  if (step == revertToSnapshot && options.dryRun) return false;
  return std::ranges::count(kChanging, step) > 0 || options.setsRule() || options.keep;
}

bool isErrand(FileStep step) {
  return std::ranges::count(kSteps, step) > 0;
}

std::string encodeErrand(Errand errand) {
  FieldWriter out;
  out.fields(std::string(kForm), numberOf(errand.step));
  eachField(out, errand);
  out.field(errand.operands.size());
  for (auto& operand : errand.operands) out.field(operand);
  eachOptionalField(out, errand);
  eachUsageField(out, errand);
  eachPolicyField(out, errand);
  eachColdField(out, errand);
  return out.bytes;
}

Errand decodeErrand(const std::string& bytes) {
  FieldReader in{bytes};
  expect(in.next<std::string>() == kForm);
  auto step = in.next<size_t>();
  expect(step < std::size(kSteps));
  Errand errand;
  errand.step = kSteps[step];
  eachField(in, errand);
  for (auto n = in.next<size_t>(); n > 0; --n) errand.operands.push_back(in.next<Operand>());
  if (!in.rest.empty()) eachOptionalField(in, errand);
  if (!in.rest.empty()) eachUsageField(in, errand);
  if (!in.rest.empty()) eachPolicyField(in, errand);
  if (!in.rest.empty()) eachColdField(in, errand);
  expect(in.rest.empty() && errand.options.days.value_or(0) <= kKeepDaysMax);
  if (namesFile(errand.zone)) errand.zone.clear();
  return errand;
}

}  // namespace dfs
