// SPDX-License-Identifier: Apache-2.0
// candidates.h — the files that wait to be recorded: their order, and how old their contents are.
//
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/documents/plan.h"

namespace kembar::documents {

// Watches one file that may have changed, until it is stable.
class Settling {
 public:
  explicit Settling(int64_t settle_ns) : settle_ns_(settle_ns) {}

  // Takes the file's current `facts`, with the time by the steady clock and by the wall clock.
  // True: the file has not changed for `settle_ns`.
  bool IsStable(const FileFacts& facts, int64_t now_ns, int64_t wall_ns);
  // Whether the file was stable so long that it is recorded even if a process still has it open.
  bool IsLongStable(int64_t now_ns, int64_t wall_ns = 0) const;
  // Whether the file has changed again and again, for so long that the moment of the capture is
  // old.
  bool IsRestless(int64_t now_ns) const;
  const FileFacts& seen() const { return seen_; }
  // How long the file was seen to change.
  int64_t changing_ns() const { return since_ns_ - first_ns_; }

 private:
  const int64_t settle_ns_;
  FileFacts seen_;
  int64_t since_ns_ = 0;  // when seen_ last changed, by the steady clock; 0: never seen
  int64_t first_ns_ = 0;  // when it was first seen
  uint64_t changes_ = 0;
  bool rewritten_ = false;  // a change has not made it longer
};

struct ReadyFile {
  std::string path;
  uint64_t bytes = 0;  // how much of it must still travel
  // It may be a bid, because neither it nor the files that came with it and go before it are large.
  bool urgent = false;
};

// A candidate that vanished before it was recorded. Its content may live on in another file.
struct Departure {
  uint64_t number = 0;      // how many files had become candidates before it
  int64_t due_ns = 0;       // by this steady time, that other file is there
  bool settled = false;     // it had been ready, so it hardly was a temporary file
  int64_t changing_ns = 0;  // as in Settling
};

// The files that may have changed. A file first settles (it must not change for some time); then it
// is ready to be recorded. It goes to the front, so that a new bid does not wait behind a backlog
// of weeks. But it leaves as many bytes before it as it has itself, so that a large file does not
// hold a bid back either. CopyOrder sorts the files that became ready together.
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

  // kDrop: the file needs no record. kGone: it is not there any more, which is a Departure.
  enum class Verdict : uint8_t { kDrop, kGone, kWait, kReady };
  using JudgeFn = std::function<Verdict(const std::string& path, Settling* settling)>;
  // Calls `judge` for each file that is not ready yet.
  void Judge(const JudgeFn& judge);
  // A scan has ended. It has missed a file that was moved meanwhile, so it counts as a Departure.
  void NoteScan(int64_t now_ns) { departures_.push_back({added_++, now_ns}); }
  // Removes and returns the departures whose contents are candidates now, if they still exist.
  // Every change before the steady time `seen_ns` has been noticed.
  std::vector<Departure> TakeDepartures(int64_t seen_ns);
  const std::vector<Departure>& departures() const { return departures_; }
  // Returns the next ready files, at most `most`.
  std::vector<std::string> Next(size_t most) const;
  std::vector<ReadyFile> NextFiles(size_t most) const;

  // The version of a ready file that has settled.
  const FileFacts& Settled(const std::string& path) const {
    return ready_.at(path).settling.seen();
  }
  // These tell of a ready file: that a part of it has travelled, and that it was read to its end.
  void NoteRest(const std::string& path, uint64_t bytes);
  void NoteRead(const std::string& path);
  // The version that was read is in the log. If the file may have changed since, it is a candidate
  // again, and counts as added when it was read.
  void NoteRecorded(const std::string& path);

  // How many files have become candidates so far, and whether one of the first `count` still is.
  // The canary is no data, and does not count.
  uint64_t added() const { return added_; }
  bool HasOneOfFirst(uint64_t count) const;
  // The same without files that are written on and on, such as the application's own log.
  bool HasCalmOneOfFirst(uint64_t count) const;
  // The path of the largest one of these; empty: there is none.
  std::string LargestOfFirst(uint64_t count) const;

  // The candidates that do not settle (Settling::IsRestless).
  const std::set<std::string>& restless() const { return restless_; }

  uint64_t Bytes() const;  // how much of all candidates must still travel; slow if they are many
  bool has_ready() const { return !ready_.empty(); }
  size_t size() const { return settling_.size() + ready_.size(); }
  bool empty() const { return size() == 0; }

 private:
  struct Entry {
    Settling settling;
    uint64_t number = 0;                          // how many files had become candidates before
    std::list<std::string>::iterator place = {};  // its place in order_, once it is ready
    uint64_t bytes = 0;                           // as in ReadyFile
    bool urgent = false;
    uint64_t added_at_read = 0;  // added() when it was read to its end; 0: it was not
    bool noticed_again = false;  // since then
    bool settled = false;        // as in Departure
  };
  using Entries = std::map<std::string, Entry>;

  void Enqueue(const std::vector<Entries::iterator>& files);

  const int64_t settle_ns_;
  uint64_t added_ = 0;
  Entries settling_, ready_;
  std::list<std::string> order_;  // the paths of ready_; the first is recorded next
  std::set<std::string> restless_;
  std::vector<Departure> departures_;
};

}  // namespace kembar::documents
