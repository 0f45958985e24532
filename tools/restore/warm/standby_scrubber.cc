// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/warm/standby_scrubber.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "node/service/clock.h"
#include "tools/restore/files/restore.h"

namespace kembar::restore {

void StandbyScrubber::Plan(const files::Tree& tree, const Documents& documents,
                           const files::TreeScan& scan, int64_t now_s) {
  if (!notes_) notes_ = files::CheckedFiles::Load(tree);
  std::unordered_set<files::CheckMark> living;
  std::vector<std::pair<int64_t, std::string>> due;
  for (const auto& [path, placed] : documents) {
    const auto there = scan.files.find(path);
    if (there == scan.files.end()) continue;
    const files::CheckMark mark = files::MarkOfFile(path, placed.document.sha256, there->second);
    living.insert(mark);
    if (const files::FileCheck check = notes_->Find(mark); check.IsDue(now_s))
      due.emplace_back(check.time_s, path);
  }
  notes_->KeepOnly(living);
  std::sort(due.rbegin(), due.rend());
  due_.clear();
  for (auto& [time_s, path] : due) due_.push_back(std::move(path));
}

Status StandbyScrubber::NoteRestored(const files::Tree& tree, const Document& document,
                                     bool written, int64_t now_s) {
  if (files::IsOwnFile(document.path)) return {};  // Plan's scan has none of these either
  const Result<files::FileFacts> facts = tree.Stat(document.path);
  if (written && facts.ok() && LooksRestored(*facts, document)) {
    notes_->Note(files::MarkOfFile(document.path, document.sha256, *facts), {now_s});
  } else {
    due_.push_back(document.path);
  }
  return notes_->SaveNowAndThen(tree);
}

// A file that looks different is replaced by the standby anyway.
void StandbyScrubber::OpenNext(const files::Tree& tree, const Documents& documents, int64_t now_s) {
  const auto wanted = documents.find(due_.back());
  due_.pop_back();
  if (wanted == documents.end()) return;
  const Document& document = wanted->second.document;
  files::ContentReader reader(tree, document.path);
  const Result<files::FileFacts> facts = tree.Stat(document.path);
  if (!facts.ok() || !LooksRestored(*facts, document)) return;
  const files::CheckMark mark = files::MarkOfFile(document.path, document.sha256, *facts);
  const files::FileCheck check = notes_->Find(mark);
  if (!check.IsDue(now_s)) return;
  // A file that was never proven may be only in the page cache, so it is synced before the read.
  reading_.emplace(Reading{document.path, document.sha256, mark,
                           files::DropFromCache(tree, document.path, /*sync=*/check.time_s == 0),
                           std::move(reader)});
}

std::vector<std::string> StandbyScrubber::Continue(const files::Tree& tree,
                                                   const Documents& documents, int64_t now_s) {
  constexpr int64_t kWorkNs = 300 * kMsNs, kRestsPerWork = 3;
  std::vector<std::string> damaged;
  const int64_t began_ns = MonoNs();
  if (began_ns < rested_at_ns_) return damaged;
  while (!idle() && MonoNs() - began_ns < kWorkNs) {
    if (!reading_) OpenNext(tree, documents, now_s);
    if (!reading_) continue;
    const Result<std::string> chunk = reading_->reader.Next();
    if (chunk.ok() && !chunk->empty()) continue;
    const bool equal = chunk.ok() && reading_->reader.Finish() == reading_->sha256;
    const bool same_file = files::MarkOfFile(reading_->path, reading_->sha256,
                                             reading_->reader.facts()) == reading_->mark;
    // Anything less than a proof sets the time to 0, so the file is not trusted and is due again.
    notes_->Note(reading_->mark, {equal && same_file && reading_->synced.ok() ? now_s : 0});
    if (chunk.ok() ? !equal : chunk.status().code() == Code::kIo) damaged.push_back(reading_->path);
    reading_.reset();
  }
  rested_at_ns_ = MonoNs() + kRestsPerWork * (MonoNs() - began_ns);
  return damaged;
}

}  // namespace kembar::restore
