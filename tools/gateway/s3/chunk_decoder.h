#pragma once
// Takes the framing out of an aws-chunked body, and verifies the signatures in it.
//
// Thread: any; a value. Errors: thrown as a Refusal, after which the decoder must not be used.
// Data is returned before its signature is verified, so none of it may be trusted until finish()
// has returned.

#include "tools/gateway/s3/digest.h"
#include "tools/gateway/s3/signature.h"

namespace dfs::gateway::s3 {

class ChunkDecoder {
 public:
  explicit ChunkDecoder(std::optional<Signer> signer) : signer_(std::move(signer)) {}
  // Without a signer the chunks are unsigned.

  size_t decode(kj::ArrayPtr<kj::byte> bytes);
  // Moves the data in `bytes` to their front, and returns its size.

  Fields finish();  // Call it at the end of the body. Returns the trailer.

 private:
  enum class Stage { HEADER, DATA, END_OF_DATA, TRAILER };

  void takeFraming(char c);
  void beginChunk(std::string_view header);
  void endChunk();

  std::optional<Signer> signer_;
  Digest chunkHash_{Algorithm::SHA256};
  Stage stage_ = Stage::HEADER;
  std::string line_;  // The current line, or the whole trailer.
  std::string claimed_;
  uint64_t left_ = 0;
};

}  // namespace dfs::gateway::s3
