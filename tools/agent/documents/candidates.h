// SPDX-License-Identifier: Apache-2.0
// candidates.h — the files that wait to be recorded, and how old their contents are.
//
// Each content gets a number when it is noticed. The recovery point waits for the first so many
// numbers. A content that leaves its file unrecorded may have been copied or converted. So the
// files that may have got it inherit its number, however often that happens.
//
// Thread-safety: none. It does no input or output.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/agent/documents/send_queue.h"
#include "tools/common/files/known_files.h"

namespace kembar::documents {

// Watches one file that may have changed, until it is stable.
class SettleTimer {
 public:
  explicit SettleTimer(int64_t settle_ns) : settle_ns_(settle_ns) {}

  // Takes the file's current `facts`, with the time by the steady clock and by the wall clock.
  // True: the file has not changed for `settle_ns`.
  bool IsStable(const files::FileFacts& facts, int64_t now_ns, int64_t wall_ns);
  // Whether the file was stable so long that it is recorded even if a process still has it open.
  bool IsLongStable(int64_t now_ns, int64_t wall_ns = 0) const;
  // Whether the file has changed again and again, for so long that the recovery point of the
  // capture is old.
  bool IsRestless(int64_t now_ns) const;
  const files::FileFacts& seen() const { return seen_; }
  int64_t since_ns() const { return since_ns_; }
  int64_t first_ns() const { return first_ns_; }
  bool was_seen() const { return changes_ > 0; }
  // Whether it is written on and on, as the application's own log is.
  bool KeepsChanging() const;

 private:
  const int64_t settle_ns_;
  files::FileFacts seen_;
  int64_t since_ns_ = 0;  // when seen_ last changed, by the steady clock; 0: never seen
  int64_t first_ns_ = 0;  // when it was first seen
  uint64_t changes_ = 0;
  bool rewritten_ = false;  // a change has not made it longer
};

struct WaitingFile {
  std::string path;
  files::FileFacts facts;  // as they were last seen
  int64_t changed_ns = 0;  // since this steady time
  bool refused = false;    // it was deferred at some time
  bool read = false;       // one of its versions was read to its end
};

// What the events tell of a content that leaves its file (lineage.h).
struct Whereabouts {
  bool known = false;                   // false: the rest says nothing
  std::vector<std::string> heirs = {};  // the files that were written after it was read
  bool anywhere = false;                // it was read, and any file may have got it
  bool unheard_source = false;          // it may itself be the copy of a file that gave no events
};

// The files that may have changed. A file first settles (it must not change for some time); then it
// is ready to be recorded, and waits in a SendQueue.
class Candidates {
 public:
  explicit Candidates(int64_t settle_ns) : settle_ns_(settle_ns) {}

  // Adds a file. Has no effect if the file is already a candidate.
  void Add(const std::string& path);
  // Adds a file that was just changed. If it was ready, it must settle again.
  void Touch(const std::string& path);
  void Erase(const std::string& path);
  // A file or a directory was renamed. Its candidates count as added when they were before.
  void Move(const std::string& from, const std::string& to);

  // Touches the ready files below `directory` that a scan has not found as they were.
  void Compare(const std::string& directory, const files::TreeScan& scan);

  // A program begins to write this file. From now on, events tell all that happens to it.
  void NoteBegun(const std::string& path);
  // The file is `removed`, or gets another content. False: no content waited there.
  bool NoteLoss(const std::string& path, const Whereabouts& where, bool removed);
  void NoteEventsLost();

  // kDrop: the file needs no record. kGone: it is not there any more.
  enum class Verdict : uint8_t { kDrop, kGone, kWait, kReady };
  using JudgeFn = std::function<Verdict(const std::string& path, SettleTimer* settling)>;
  // Calls `judge` for each file that is not ready yet.
  void Judge(const JudgeFn& judge);
  // A scan has ended. It has missed a file that was moved meanwhile, which an event will name.
  // `eluded`: such events have come, so the search for departed contents takes another turn.
  void NoteScan(int64_t due_ns, bool eluded = false);
  // Every change before the steady time `seen_ns` has been noticed. So the contents that left their
  // files early enough are among the candidates now, if the directory still has them.
  void Follow(int64_t seen_ns);
  bool searching() const { return !departures_.empty(); }
  // Up to this steady time, contents may have gone elsewhere unrecorded; 0: none have.
  int64_t departed_ns() const { return departed_ns_; }
  void NoteUnseenUntil(int64_t ns) { departed_ns_ = std::max(departed_ns_, ns); }

  // A site has no space, so no ready file is offered any more. The `largest` one that was on its
  // way pauses longer each time.
  void Defer(const std::string& largest, int64_t now_ns);
  // Offers those files again that have paused, and fit into `free_bytes` together. After an hour it
  // offers any, because the sites may have most of its chunks.
  void ResumeDeferred(uint64_t free_bytes, int64_t now_ns);
  size_t deferred() const { return deferred_.size(); }
  bool HasRefused() const;
  std::vector<WaitingFile> Waiting() const;  // all candidates but the canary
  bool Has(const std::string& path) const {
    return settling_.contains(path) || ready_.contains(path);
  }
  // Whether a candidate has this path or this size.
  bool HasOneLike(const std::string& path, uint64_t size) const;

  // Returns the next ready files, at most `most`.
  std::vector<std::string> Next(size_t most) const;
  std::vector<ReadyFile> NextFiles(size_t most) const { return queue_.Next(most); }

  // The version of a ready file that has settled.
  const files::FileFacts& Settled(const std::string& path) const {
    return ready_.at(path).settling.seen();
  }
  // These tell of a ready file: that a part of it has travelled, and that it was read to its end.
  void NoteRest(const std::string& path, uint64_t bytes);
  void NoteRead(const std::string& path);
  // The version that was read is in the log. If the file may have changed since, it is a candidate
  // again, and counts as added when it was read.
  void NoteRecorded(const std::string& path);

  // How many contents were noticed so far, and whether one of the first `count` may still wait.
  // The canary is no data, and does not count.
  uint64_t added() const { return added_; }
  bool HasOneOfFirst(uint64_t count) const;
  // The same without files that keep changing, or are deferred.
  bool HasCalmOneOfFirst(uint64_t count) const;
  // The file that has lately passed one of these on, or else the largest one that waits. Empty:
  // there is none.
  std::string HolderOfFirst(uint64_t count) const;

  // The candidates that do not settle (SettleTimer::IsRestless).
  const std::set<std::string>& restless() const { return restless_; }

  struct Totals {
    uint64_t ready_bytes = 0;  // that are not sent yet
    uint64_t settling_bytes = 0;
    int64_t since_ns = INT64_MAX;  // when the oldest file was first seen, by the steady clock
    bool any_ready = false;
    bool operator==(const Totals&) const = default;
  };
  // Without the canary, and without files that are restless or deferred. Slow for many candidates.
  Totals Sum() const;
  bool has_ready() const { return ready_.size() > deferred_.size(); }
  size_t size() const { return settling_.size() + ready_.size(); }
  bool empty() const { return size() == 0; }

 private:
  // The numbers of the oldest contents that a file may have. Temporary files that overlap would
  // pass a number on for ever. So where events rule a copy out, it only `waits`, as a precaution.
  struct Age {
    uint64_t waits = UINT64_MAX;
    uint64_t carries = UINT64_MAX;  // it passes this one on; never less than `waits`
    void Inherit(const Age& other) {
      *this = {std::min(waits, other.waits), std::min(carries, other.carries)};
    }
  };
  struct Entry {
    SettleTimer settling;
    uint64_t own = 0;  // the number of its newest content
    Age age = {own, own};
    Age since_read = {};          // the age of what may have come after it was read to its end
    Age owes = {};                // a file that keeps changing passes its losses on only in the end
    bool holds = false;           // it may have a content: no event has reported its removal
    bool heard = false;           // events have reported all since it was begun
    bool missed = false;          // it is gone, and the event of that may still come
    SendQueue::Place place = {};  // once it is ready
    bool read = false;            // to its end
    bool noticed_again = false;   // since then
    bool settled = false;         // this content was ready, so it hardly is a temporary one
    bool refused = false;         // it was deferred
    int64_t pause_ns = 0;         // as in Defer

    void Inherit(const Age& other) {
      age.Inherit(other);
      since_read.Inherit(other);
    }
  };
  using Entries = std::map<std::string, Entry>;

  Entry* Find(const std::string& path);
  void Depart(const Age& age, int64_t after_ns);
  Age Departing() const;
  Verdict JudgeOne(const JudgeFn& judge, const std::string& path, Entry* entry);
  void Enqueue(const std::vector<Entries::iterator>& files);

  const int64_t settle_ns_;
  uint64_t added_ = 0;
  Entries settling_, ready_;
  SendQueue queue_;  // of ready_
  std::set<std::string> restless_;
  std::map<std::string, int64_t> deferred_;  // ready files, each with the end of its pause
  std::map<int64_t, Age> departures_;        // by the steady time at which a copy would be there
  int64_t departed_ns_ = 0;
  struct Passing {
    std::string path;
    uint64_t number = UINT64_MAX;
    int64_t at_ns = 0;
  };
  Passing passing_;  // the last file that was removed with an inherited number
};

}  // namespace kembar::documents
