// A drive with a volatile write cache, to be put under a loop device. FUSE shows IMAGE at FILE.
//
//   dfs_test_drive IMAGE FILE SEED
//
// Each line of standard input is a command, and gets one line in reply. The end of input ends it.
//
//   cut N          power fails after N more writes and flushes; from then on, requests hang
//   release        after a cut: serves again, so that the file system can be unmounted; `restore`
//                  undoes all of it
//   restore KEEP   power returns; an unflushed page has its last contents with a chance of KEEP
//                  percent, or else any earlier ones; with 0, those of the last flush
//   drop-flushes   until `restore`, flushes are confirmed and not done
//   flush-time US  a flush takes so many microseconds
//   fail N TEXT    the next N writes that contain TEXT fail
//   status         does nothing
//
// The reply is a JSON object with the drive's state and counters.
//
// Thread: one. Invariant: IMAGE has what a read returns; the cache has what that has replaced.

#define FUSE_USE_VERSION 34

#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>
#include <optional>
#include <random>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace {

constexpr size_t kPageBytes = 4096;  // written whole or not at all

[[noreturn]] void die(const std::string& message) {
  (void)fprintf(stderr, "dfs_test_drive: %s\n", message.c_str());
  _exit(1);
}

class Drive {
 public:
  Drive(std::span<char> image, uint64_t seed) : image_(image), random_(seed) {}

  size_t size() const { return image_.size(); }
  bool hangs() const { return power_ == Power::CUT; }

  std::span<const char> read(size_t offset, size_t bytes) const {
    offset = std::min(offset, size());
    return image_.subspan(offset, std::min(bytes, size() - offset));
  }

  bool write(size_t offset, std::string_view data) {
    countRequest();
    if (offset > size() || data.size() > size() - offset) return false;
    if (writesToFail_ > 0 && data.find(failingText_) != std::string_view::npos) {
      --writesToFail_;
      ++failedWrites_;
      return false;
    }
    for (size_t at = offset - offset % kPageBytes; at < offset + data.size(); at += kPageBytes) {
      auto& earlier = power_ == Power::RELEASED ? atCut_[at] : unflushed_[at];
      if (power_ == Power::RELEASED && !earlier.empty()) continue;
      memcpy(earlier.emplace_back().data(), &image_[at], kPageBytes);
    }
    std::copy(data.begin(), data.end(), image_.subspan(offset).begin());
    return true;
  }

  void flush() {
    countRequest();
    if (power_ == Power::RELEASED) return;
    if (flushUs_ > 0) usleep(flushUs_);
    if (dropsFlushes_) {
      ++droppedFlushes_;
    } else {
      unflushed_.clear();
    }
  }

  std::string execute(const std::string& line) {
    std::istringstream words(line);
    std::string verb;
    uint32_t number = 0;
    words >> verb >> number >> std::ws;
    if (verb == "cut") {
      cutAfter(number);
    } else if (verb == "release" && hangs()) {
      power_ = Power::RELEASED;
    } else if (verb == "restore" && power_ != Power::ON) {
      restore(number);
    } else if (verb == "drop-flushes") {
      dropsFlushes_ = true;
    } else if (verb == "flush-time") {
      flushUs_ = number;
    } else if (verb == "fail") {
      writesToFail_ = number;
      failingText_.clear();
      std::getline(words, failingText_);
    } else if (verb != "status") {
      die("unknown command, or not possible now: " + line);
    }
    return status();
  }

 private:
  enum class Power : uint8_t { ON, CUT, RELEASED };
  using Page = std::array<char, kPageBytes>;
  using History = std::map<size_t, std::vector<Page>>;  // by offset; the oldest contents first

  void cutAfter(uint32_t requests) {
    if (power_ != Power::ON) return;
    requestsLeft_ = requests;
    if (requests == 0) power_ = Power::CUT;
  }

  void countRequest() {
    if (requestsLeft_ > 0) cutAfter(requestsLeft_ - 1);
  }

  void restore(uint32_t keepPercent) {
    for (auto& [at, earlier] : atCut_) memcpy(&image_[at], earlier[0].data(), kPageBytes);
    for (auto& [at, earlier] : unflushed_) {
      if (random_() % 100 < keepPercent) continue;
      auto& page = earlier[keepPercent == 0 ? 0 : random_() % earlier.size()];
      memcpy(&image_[at], page.data(), kPageBytes);
      ++lostPages_;
    }
    atCut_.clear();
    unflushed_.clear();
    dropsFlushes_ = false;
    power_ = Power::ON;
  }

  std::string status() const {
    std::ostringstream out;
    out << std::boolalpha << R"({"on": )" << (power_ == Power::ON) << R"(, "lostPages": )"
        << lostPages_ << R"(, "failedWrites": )" << failedWrites_ << R"(, "droppedFlushes": )"
        << droppedFlushes_ << "}";
    return out.str();
  }

  std::span<char> image_;
  std::mt19937_64 random_;
  Power power_ = Power::ON;
  History unflushed_;
  History atCut_;              // of the pages written since `release`
  uint32_t requestsLeft_ = 0;  // until the cut; 0: none is planned
  uint32_t flushUs_ = 0;
  bool dropsFlushes_ = false;
  uint32_t writesToFail_ = 0;
  std::string failingText_;
  uint64_t lostPages_ = 0;
  uint64_t failedWrites_ = 0;
  uint64_t droppedFlushes_ = 0;
};

Drive& driveOf(fuse_req_t request) {
  return *static_cast<Drive*>(fuse_req_userdata(request));
}

fuse_lowlevel_ops driveOperations() {
  fuse_lowlevel_ops operations{};
  operations.getattr = [](fuse_req_t request, fuse_ino_t inode, fuse_file_info*) {
    struct stat attributes {};
    attributes.st_ino = inode;
    attributes.st_mode = S_IFREG | 0600;
    attributes.st_nlink = 1;
    attributes.st_size = static_cast<off_t>(driveOf(request).size());
    fuse_reply_attr(request, &attributes, 3600);
  };
  operations.open = [](fuse_req_t request, fuse_ino_t, fuse_file_info* file) {
    file->direct_io = 1;
    fuse_reply_open(request, file);
  };
  operations.read = [](fuse_req_t request, fuse_ino_t, size_t bytes, off_t at, fuse_file_info*) {
    auto data = driveOf(request).read(static_cast<size_t>(at), bytes);
    fuse_reply_buf(request, data.data(), data.size());
  };
  operations.write = [](fuse_req_t request, fuse_ino_t, const char* data, size_t bytes, off_t at,
                        fuse_file_info*) {
    if (driveOf(request).write(static_cast<size_t>(at), {data, bytes})) {
      fuse_reply_write(request, bytes);
    } else {
      fuse_reply_err(request, EIO);
    }
  };
  operations.fsync = [](fuse_req_t request, fuse_ino_t, int, fuse_file_info*) {
    driveOf(request).flush();
    fuse_reply_err(request, 0);
  };
  return operations;
}

std::span<char> mapImage(const std::string& path) {
  int fd = open(path.c_str(), O_RDWR | O_CLOEXEC);
  struct stat attributes {};
  if (fd < 0 || fstat(fd, &attributes) != 0) die("cannot open " + path);
  auto bytes = static_cast<size_t>(attributes.st_size);
  if (bytes % kPageBytes != 0) die(path + " does not consist of whole pages");
  void* start = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (start == MAP_FAILED) die("cannot map " + path);
  close(fd);
  return {static_cast<char*>(start), bytes};
}

std::optional<std::string> readCommand() {
  // Unbuffered, so that poll() sees the next one.
  std::string line;
  for (char letter = 0; read(STDIN_FILENO, &letter, 1) == 1; line += letter) {
    if (letter == '\n') return line;
  }
  return std::nullopt;
}

void serve(fuse_session* session, Drive& drive) {
  fuse_buf buffer{};
  while (fuse_session_exited(session) == 0) {
    std::array<pollfd, 2> inputs{
        {{STDIN_FILENO, POLLIN, 0}, {fuse_session_fd(session), POLLIN, 0}}};
    if (poll(inputs.data(), drive.hangs() ? 1 : 2, -1) < 0) continue;
    if (inputs[0].revents != 0) {
      auto command = readCommand();
      if (!command) return;
      if (dprintf(STDOUT_FILENO, "%s\n", drive.execute(*command).c_str()) < 0) return;
    } else if (fuse_session_receive_buf(session, &buffer) > 0) {
      fuse_session_process_buf(session, &buffer);
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) die("usage: dfs_test_drive IMAGE FILE SEED");
  Drive drive(mapImage(argv[1]), strtoull(argv[3], nullptr, 10));
  auto operations = driveOperations();
  fuse_args arguments = FUSE_ARGS_INIT(1, argv);
  auto* session = fuse_session_new(&arguments, &operations, sizeof operations, &drive);
  if (session == nullptr || fuse_session_mount(session, argv[2]) != 0) die("cannot mount");
  // A request can be withdrawn between poll() and read().
  if (fcntl(fuse_session_fd(session), F_SETFL, O_NONBLOCK) != 0) die("cannot set O_NONBLOCK");
  serve(session, drive);
  _exit(0);  // aborts the connection; whoever started the drive unmounts FILE
}
