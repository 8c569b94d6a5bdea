#pragma once
// Reads trees through a mount so that its disk cache takes them (M15). It runs with the caller's
// rights, follows no symbolic link below the paths that it is given, and enters no other file
// system.
//
// Thread: the object is made and polled on main's. Its own threads read the files, and share only
// what is atomic or under its mutex.

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace dfs {

class CacheWarmer {
 public:
  struct Failure {
    std::string path;
    int hostErrno;
  };

  explicit CacheWarmer(const std::vector<std::string>& paths);  // Lists the files in these trees.
  ~CacheWarmer();                                               // Waits for the reads.
  CacheWarmer(const CacheWarmer&) = delete;
  CacheWarmer& operator=(const CacheWarmer&) = delete;

  uint64_t files() const { return paths_.size(); }
  uint64_t bytes() const { return bytes_; }  // Does not count holes.
  void start();
  bool isDone() const { return piecesDone_ == pieces_.size(); }
  uint64_t bytesDone() const { return bytesDone_; }
  const std::vector<Failure>& failures() const { return failures_; }
  // REQUIRES: no reads are running.

 private:
  struct Piece {
    size_t file;  // An index into paths_.
    uint64_t offset;
  };

  void addTree(std::string path);
  void addFile(const char* path, uint64_t size, uint64_t stored);
  void readPieces();
  int readPiece(Piece piece, char* buffer);  // Returns an errno, or zero.

  std::vector<std::string> paths_;
  std::vector<Piece> pieces_;
  uint64_t bytes_ = 0;
  std::atomic<size_t> nextPiece_ = 0, piecesDone_ = 0;
  std::atomic<uint64_t> bytesDone_ = 0;
  std::mutex mutex_;
  std::vector<Failure> failures_;
  std::vector<std::thread> threads_;
};

}  // namespace dfs
