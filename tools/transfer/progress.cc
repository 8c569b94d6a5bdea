#include "tools/transfer/progress.h"

#include "common/text/name_text.h"
#include "common/text/size_text.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <iomanip>
#include <iostream>
#include <sstream>

namespace dfs {
namespace {

constexpr uint64_t kEveryMs = 250;
constexpr const char* kClearLine = "\r\033[K";
constexpr size_t kBarColumns = 20;
constexpr size_t kUsualColumns = 80;

}  // namespace

size_t terminalColumns() {
  if (isatty(2) != 1) return 0;
  winsize size{};
  return ioctl(2, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : kUsualColumns;
}

std::string progressLine(const std::string& name, uint64_t done, uint64_t total, uint64_t moved,
                         uint64_t elapsedMs) {
  std::ostringstream out;
  out << name << "  ";
  if (total > 0) out << std::min<uint64_t>(100, done * 100 / total) << "%  ";
  out << sizeText(static_cast<double>(done));
  if (elapsedMs > 0) {
    auto rate = static_cast<double>(moved) * 1000 / static_cast<double>(elapsedMs);
    out << "  " << sizeText(rate) << "/s";
    if (total > done && rate >= 1) {
      auto left = static_cast<uint64_t>(static_cast<double>(total - done) / rate);
      out << "  " << left / 60 << ":" << std::setw(2) << std::setfill('0') << left % 60;
    }
  }
  return out.str();
}

std::string progressBar(uint64_t done, uint64_t total) {
  auto share = static_cast<double>(std::min(done, total)) / static_cast<double>(total);
  auto filled = static_cast<size_t>(share * kBarColumns);
  return "[" + std::string(filled, '=') + std::string(kBarColumns - filled, ' ') + "]";
}

std::string lastColumns(const std::string& text, size_t columns) {
  // No character takes more columns than bytes.
  if (text.size() <= columns) return text;
  if (columns < 3) return "";
  auto from = text.size() - (columns - 3);
  while (from < text.size() && (text[from] & 0xc0) == 0x80) ++from;
  return "..." + text.substr(from);
}

Progress::Progress(Env& env, bool wanted, size_t relayedColumns)
    : env_(env),
      relayedColumns_(relayedColumns),
      shown_(wanted && columns() > 0),
      beganMs_(env.clock.bootMs()) {
  if (shown_) showing_ = kj::Promise<void>(show()).eagerlyEvaluate(nullptr);
}

Progress::~Progress() noexcept(false) {
  if (!shown_ || cleared_ || (done_ == 0 && !drawn_)) return;
  draw();
  std::cerr << std::endl;
}

Task<void> Progress::show() {
  for (;;) {
    co_await env_.clock.timer().afterDelay(kEveryMs * kj::MILLISECONDS);
    draw();
  }
}

void Progress::draw() {
  drawn_ = true;
  auto elapsed = env_.clock.bootMs() - beganMs_;
  cleared_ = false;
  auto line = shown(name_);
  if (entriesTotal_ > 0) {
    line += "  " + std::to_string(entries_) + "/" + std::to_string(entriesTotal_) + " entries  " +
            progressBar(entries_, entriesTotal_);
  } else if (entries_ > 1) {
    line += "  " + std::to_string(entries_) + " entries";
  }
  if (total_ > 0) line += "  " + progressBar(done_, total_);
  if (total_ + done_ > 0) line = progressLine(line, done_, total_, moved_, elapsed);
  // A line that wraps cannot be rewritten.
  std::cerr << kClearLine << lastColumns(line, columns() - 1) << std::flush;
}

void Progress::expectEntries(uint64_t entries) {
  entriesTotal_ = entries_ + entries;
  if (shown_) draw();
}

void Progress::clear() {
  if (drawn_) std::cerr << kClearLine << std::flush;
  cleared_ = true;
}

void Progress::say(const std::string& line) {
  if (drawn_) std::cerr << kClearLine;
  std::cerr << shown(line) << std::endl;
}

}  // namespace dfs
