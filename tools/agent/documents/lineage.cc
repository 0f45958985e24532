// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/lineage.h"

#include <algorithm>

namespace kembar::documents {

// `now_` is a logical clock that counts events, because only their order matters. A content is
// "lost" when its file is removed or overwritten before it was recorded. Without all events, the
// traces prove nothing, and only renames are followed.
std::set<std::string> ContentLineage::Take(const std::vector<FileEvent>& events, bool whole) {
  if (!whole && !traces_.empty()) Forget();
  std::set<std::string> directories;
  for (const FileEvent& event : events) {
    ++now_;
    if (skips_(event.path)) {
      if (!event.from.empty()) candidates_.Move(event.from, event.path);
    } else if (whole ? TakeOne(event) : event.kind == FileEvent::Kind::kMoved && Move(event)) {
      lost_ = now_;
      if (whole && !event.hears_reads) directories.insert(files::ParentOf(event.path));
    }
  }
  return directories;
}

void ContentLineage::NoteMissed(const files::TreeScan& scan, const ChangeHints& since,
                                int64_t due_ns) {
  const auto is_unseen = [&](const FileEvent& event) {
    using Kind = FileEvent::Kind;
    const bool arrives =
        event.kind != Kind::kOpened && event.kind != Kind::kRead && event.kind != Kind::kRemoved;
    return arrives && !skips_(event.path) && !candidates_.Has(event.path) &&
           !scan.directories.contains(event.path);
  };
  candidates_.NoteScan(due_ns, since.lost || std::ranges::any_of(since.events, is_unseen));
  // It may also have moved into a row, or to another directory.
  candidates_.NoteUnseenUntil(due_ns);
}

void ContentLineage::Forget() {
  traces_.clear();
  begun_.clear();
  deaf_until_ = kNever;
  candidates_.NoteEventsLost();
}

bool ContentLineage::TakeOne(const FileEvent& event) {
  using Kind = FileEvent::Kind;
  const auto found = traces_.find(event.path);
  Trace* const trace = found == traces_.end() ? nullptr : &found->second;
  switch (event.kind) {
    case Kind::kRemoved: return Remove(event.path);
    case Kind::kMoved: return Move(event);
    case Kind::kFolder:
      folder_came_ = now_;
      deaf_until_ = kNever;
      return false;
    case Kind::kCreated:
      Remove(event.path);  // the file before it may have been moved out of the tree
      traces_[event.path] = {.created = now_, .read = event.hears_reads ? kNever : now_};
      candidates_.NoteBegun(event.path);
      return false;
    case Kind::kWritten:
      if (trace == nullptr || !trace->written || trace->finished) return Begin(event);
      NoteGrown(event.path, trace);
      return false;
    case Kind::kClosed:
      // A write through a mapping of memory gives no other event. Nor does a clone on older
      // kernels.
      if (trace == nullptr) return false;
      if (trace->begun == 0) Begin(event);
      NoteGrown(event.path, trace);
      trace->finished = true;
      return false;
    case Kind::kOpened:
    case Kind::kRead:
      if (trace == nullptr) return false;
      if (event.kind == Kind::kOpened) trace->opened = now_;
      trace->finished = trace->finished || event.kind == Kind::kRead;
      if (trace->finished) trace->read = std::min(trace->read, now_);
      return false;
  }
  return false;
}

void ContentLineage::NoteGrown(const std::string& path, Trace* trace) {
  begun_.erase(std::exchange(trace->grown, now_));
  begun_[now_] = path;
}

// A new name may be a hard link. That matters once another file has lost its content.
bool ContentLineage::IsBlank(const Trace& trace) const {
  if (trace.begun != 0) return !trace.written;
  return (!trace.finished && std::max(lost_, deaf_until_) < trace.created) ||
         (trace.opened != 0 && trace.read == kNever);
}

// A program starts to write a new content. Unless the file was blank, that loses the old one.
bool ContentLineage::Begin(const FileEvent& event) {
  const auto found = traces_.find(event.path);
  const bool is_blank = found != traces_.end() && IsBlank(found->second);
  const bool lost = !is_blank && candidates_.NoteLoss(event.path, WhereaboutsOf(event.path, false),
                                                      /*removed=*/false);
  Trace& trace = traces_[event.path];
  begun_.erase(trace.grown);
  begun_[now_] = event.path;
  trace = {.begun = now_,
           .grown = now_,
           .read = event.hears_reads ? kNever : now_,
           .opened = event.hears_reads ? 0 : kNever,
           .written = event.kind == FileEvent::Kind::kWritten,
           .unheard_source = trace.unheard_source || now_ <= deaf_until_};
  candidates_.NoteBegun(event.path);
  return lost;
}

bool ContentLineage::Remove(const std::string& path) {
  const bool lost = candidates_.NoteLoss(path, WhereaboutsOf(path, true), /*removed=*/true);
  if (const auto trace = traces_.extract(path)) begun_.erase(trace.mapped().grown);
  return lost;
}

bool ContentLineage::Move(const FileEvent& event) {
  const bool lost = Remove(event.path);
  if (event.from.empty() || skips_(event.from)) {
    if (!event.from.empty()) candidates_.Move(event.from, event.path);
    candidates_.Add(event.path);
    return lost;
  }
  candidates_.Move(event.from, event.path);
  if (auto moved = traces_.extract(event.from)) {
    Trace& trace = traces_[event.path] = moved.mapped();
    if (trace.begun != 0) begun_[trace.grown] = event.path;
    if (!event.hears_reads) {
      trace.read = std::min(trace.read, now_);
      trace.opened = kNever;
    }
  }
  for (auto at = traces_.lower_bound(event.from + "/");
       at != traces_.end() && files::IsBelow(at->first, event.from); at = traces_.erase(at)) {
    begun_.erase(at->second.grown);
  }
  return lost;
}

// The possible copies are the files that have grown after this one was first read. `begun_` is
// ordered by the last write, so they are its tail.
Whereabouts ContentLineage::WhereaboutsOf(const std::string& path, bool removed) const {
  constexpr size_t kHeirsMax = 64;
  const auto found = traces_.find(path);
  if (found == traces_.end()) return {};
  const Trace& trace = found->second;
  // A name that nobody has written is a hard link, unless its maker has opened it and read nothing.
  if (trace.begun == 0) return {.known = trace.opened != 0 && trace.read == kNever};
  Whereabouts where{.known = true};
  const bool has_links = traces_.size() > begun_.size();
  where.unheard_source = trace.unheard_source && (trace.read != kNever || has_links);
  if (trace.read == kNever) return where;
  for (auto at = begun_.upper_bound(trace.read);
       at != begun_.end() && where.heirs.size() < kHeirsMax; ++at) {
    where.heirs.push_back(at->second);
  }
  // Without a whole copy since the last reading, the content may be in the memory of a program.
  const uint64_t used = std::max(trace.read, trace.opened);
  const bool in_memory =
      folder_came_ <= used && std::ranges::none_of(where.heirs, [&](const std::string& name) {
        const Trace& heir = traces_.at(name);
        return heir.begun > used && heir.finished;
      });
  where.anywhere = where.heirs.size() == kHeirsMax || (removed && in_memory);
  return where;
}

}  // namespace kembar::documents
