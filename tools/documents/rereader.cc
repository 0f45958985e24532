// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/rereader.h"

#include "node/service/clock.h"

namespace kembar::documents {
namespace {

// After a start, the files that are plainly new go first.
constexpr int64_t kRereadAfterStartNs = 5 * kSecondNs;

}  // namespace

Rereader::Rereader(const KnownFiles* known, uint64_t bytes_per_s)
    : known_(*known), bytes_per_s_(bytes_per_s), due_ns_(MonoNs() + kRereadAfterStartNs) {}

bool Rereader::IsSuspect(const std::string& path, const FileFacts& facts) const {
  const auto known = known_.find(path);
  if (known == known_.end() || !MayBeRewritten(known->second, facts)) return false;
  const auto read = read_.find(path);
  return read == read_.end() || read->second != facts.ctime_ns;
}

void Rereader::Consider(const std::string& path, const FileFacts& facts, FoundBy by) {
  if (IsSuspect(path, facts)) (by == FoundBy::kEvent ? first_ : later_).insert(path);
}

int64_t Rereader::due_ns() const {
  return reader_ || !first_.empty() || !later_.empty() ? due_ns_ : INT64_MAX;
}

// False: the next file need not be read any more.
bool Rereader::OpenNext(const Tree& tree) {
  std::set<std::string>& queue = first_.empty() ? later_ : first_;
  path_ = std::move(queue.extract(queue.begin()).value());
  reader_.emplace(tree, path_);
  if (!IsSuspect(path_, reader_->facts())) reader_.reset();
  return reader_.has_value();
}

std::vector<std::string> Rereader::Continue(const Tree& tree) {
  std::vector<std::string> rewritten;
  if (MonoNs() < due_ns()) return rewritten;
  uint64_t bytes = 0;
  while (bytes < kSliceBytes && due_ns() != INT64_MAX) {
    if (!reader_) {
      bytes += kOpenBytes;
      if (!OpenNext(tree)) continue;
    }
    const Result<std::string> chunk = reader_->Next();
    if (chunk.ok() && !chunk->empty()) {
      bytes += chunk->size();
      continue;
    }
    // The file may have been recorded meanwhile. One that cannot be read is left to the recorder,
    // which reports it.
    if (IsSuspect(path_, reader_->facts())) {
      read_[path_] = reader_->facts().ctime_ns;
      const bool differs = chunk.ok() ? reader_->Finish() != known_.at(path_).sha256
                                      : chunk.status().code() == Code::kIo;
      if (differs) rewritten.push_back(path_);
      if (!differs && chunk.ok() && on_equal) on_equal(path_, reader_->facts().ctime_ns);
    }
    reader_.reset();
  }
  due_ns_ = MonoNs() + PauseNs(bytes, bytes_per_s_);
  if (due_ns() == INT64_MAX) {
    std::erase_if(read_, [this](const auto& file) { return !known_.contains(file.first); });
  }
  return rewritten;
}

}  // namespace kembar::documents
