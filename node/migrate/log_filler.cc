// SPDX-License-Identifier: Apache-2.0
#include "node/migrate/log_filler.h"

#include <utility>

namespace kembar::migrate {

LogFiller::LogFiller(std::string log, LogStore* records, BlobStore* chunks, ChunkReader read,
                     merkle::Frontier held)
    : log_(std::move(log)),
      records_(records),
      store_(chunks),
      read_(std::move(read)),
      tree_(std::move(held)) {}

Status LogFiller::AddFrame(std::string frame) {
  if (batch_.frames.empty()) batch_ = {.first_index = tree_.size() + 1, .prev_root = tree_.Root()};
  batch_.bytes += frame.size();
  tree_.Append(merkle::HashLeaf(frame), &nodes_);
  batch_.frames.push_back(std::move(frame));
  return batch_.bytes < kCopyBytes ? Status() : WriteRecords();
}

Status LogFiller::WriteRecords(std::optional<HardState> hard) {
  LogWrite write{.log = log_, .nodes = std::exchange(nodes_, {}), .hard = std::move(hard)};
  batch_.root = tree_.Root();
  if (!batch_.frames.empty()) write.batch = std::make_shared<FrameBatch>(std::move(batch_));
  batch_ = {};
  return records_->Write({&write, 1});
}

Status LogFiller::AddChunks(const std::vector<Digest>& digests) {
  if (digests.empty()) return {};
  ASSIGN_OR_RETURN(const auto missing, store_->Missing(log_, digests));
  for (const Digest& digest : missing) {
    ASSIGN_OR_RETURN(std::optional<std::string> chunk, read_(digest));
    if (!chunk) continue;
    chunk_bytes_ += chunks_.emplace_back(digest, *std::move(chunk)).second.size();
    if (chunk_bytes_ >= kCopyBytes) RETURN_IF_ERROR(WriteChunks());
  }
  return {};
}

Status LogFiller::WriteChunks() {
  const auto chunks = std::exchange(chunks_, {});
  std::vector<HashedChunk> views;
  views.reserve(chunks.size());
  for (const auto& [digest, bytes] : chunks) views.push_back({digest, bytes});
  chunk_bytes_ = 0;
  return store_->PutHashed(log_, views);
}

}  // namespace kembar::migrate
