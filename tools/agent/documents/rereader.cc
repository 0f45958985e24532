// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/rereader.h"

#include <algorithm>

#include "node/service/clock.h"

namespace kembar::documents {
namespace {

// After a start, the files that are plainly new go first.
constexpr int64_t kRereadAfterStartNs = 5 * kSecondNs;
// After a restore or `chown -R`, a written file must not wait behind all others.
constexpr uint64_t kAwaitedBytes = uint64_t{256} << 20;
constexpr int64_t kAwaitedNs = 8 * kSecondNs;

}  // namespace

Rereader::Rereader(const files::KnownFiles* known, uint64_t bytes_per_s)
    : known_(*known), bytes_per_s_(bytes_per_s), due_ns_(MonoNs() + kRereadAfterStartNs) {}

bool Rereader::IsSuspect(const std::string& path, const files::FileFacts& facts) const {
  const auto known = known_.find(path);
  if (known == known_.end() || !files::MayBeRewritten(known->second, facts)) return false;
  const auto read = read_.find(path);
  return read == read_.end() || read->second != facts.ctime_ns;
}

bool Rereader::Consider(const std::string& path, const files::FileFacts& facts, bool written) {
  if (!IsSuspect(path, facts)) return false;
  const int64_t since_ns = doubts_.try_emplace(path, facts.ctime_ns).first->second;
  if (first_.contains(path) || (reader_ && reads_first_ && path == path_)) return true;
  const uint64_t bytes = first_bytes_ + facts.size + files::kOpenBytes;
  if (!written && (bytes > kAwaitedBytes || files::PauseNs(bytes, bytes_per_s_) > kAwaitedNs)) {
    later_.emplace(since_ns, path);
    return false;
  }
  first_bytes_ = bytes;
  first_.insert(path);
  return true;
}

std::string Rereader::Unread() const {
  if (reader_ && !reads_first_) return path_;
  return later_.empty() ? std::string() : later_.begin()->second;
}

int64_t Rereader::OldestDoubt() const {
  int64_t oldest_ns = INT64_MAX;
  for (const auto& [path, ctime_ns] : doubts_) oldest_ns = std::min(oldest_ns, ctime_ns);
  return oldest_ns;
}

int64_t Rereader::due_ns() const {
  return reader_ || !first_.empty() || !later_.empty() ? due_ns_ : INT64_MAX;
}

// False: the next file need not be read any more.
bool Rereader::OpenNext(const files::Tree& tree, std::vector<std::string>* unreadable) {
  reads_first_ = !first_.empty();
  path_ = reads_first_ ? first_.extract(first_.begin()).value()
                       : later_.extract(later_.begin()).value().second;
  reader_.emplace(tree, path_);
  if (IsSuspect(path_, reader_->facts())) return true;
  reader_.reset();
  doubts_.erase(path_);
  if (tree.OpenFile(path_).status().code() == Code::kIo) unreadable->push_back(path_);
  return false;
}

std::vector<std::string> Rereader::Continue(const files::Tree& tree) {
  std::vector<std::string> rewritten;
  if (MonoNs() < due_ns()) return rewritten;
  uint64_t bytes = 0;
  while (bytes < files::kSliceBytes && due_ns() != INT64_MAX) {
    if (!reader_) {
      bytes += files::kOpenBytes;
      if (!OpenNext(tree, &rewritten)) continue;
    }
    const Result<std::string> chunk = reader_->Next();
    if (chunk.ok() && !chunk->empty()) {
      bytes += chunk->size();
      continue;
    }
    doubts_.erase(path_);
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
    // A file that was changed or replaced meanwhile stays in doubt.
    if (const Result<files::FileFacts> now = tree.Stat(path_); now.ok())
      Consider(path_, *now, reads_first_);
  }
  due_ns_ = MonoNs() + files::PauseNs(bytes, bytes_per_s_);
  if (due_ns() == INT64_MAX) {
    first_bytes_ = 0;
    std::erase_if(read_, [this](const auto& file) { return !known_.contains(file.first); });
  }
  return rewritten;
}

}  // namespace kembar::documents
