// SPDX-License-Identifier: Apache-2.0
// cross_check.h — the rule by which the two captures check each other (docs/reference/limits.md,
// "When SPSE works somewhere else").
//
// A canary proves that a source is captured, but not that the application still uses it. A bid is
// rows and files, so each capture is a witness for the other: it collects its own halves of new
// bids until the other source is written to. Three halves that stay alone raise the alarm.
//
// From the third half on, the witness does not let its recovery point advance. So no site calls
// that bid safe while the rule still waits. With the alarm, the recovery point goes back.
//
// A person's confirmation ends the alarm, but may be wrong. So the halves and the recovery point of
// that alarm are kept until the application writes to the confirmed source.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/evidence/doubt.h"
#include "replicator/health/evidence/file_patterns.h"
#include "replicator/schema/attachment.h"

namespace kembar {

inline constexpr size_t kBidsForDoubt = 3;
// A half is alone when the other capture has come this far beyond it.
inline constexpr int64_t kOtherHalfWithinUs = 30'000'000;
// A file that only its path assigns has a row if its package changed at most this long before it.
inline constexpr int64_t kRowBeforeFileUs = 3'000'000;

// A set of names that needs 8 bytes for most of them.
class CompactNames {
 public:
  void Add(std::string_view name);
  bool Has(std::string_view name) const;

 private:
  std::vector<NameId> sorted_;
  std::set<NameId> recent_;
};

// What the log has held up to some record. A file is the item of a document, or Attachment::folder.
class FileCensus {
 public:
  // Give all references before the first file, so that each file is learned with its rows.
  void AddReference(std::string_view row, std::string_view file);
  void AddFile(std::string_view file);

  bool HasFile(std::string_view file) const { return files_.Has(file); }
  // Whether a row names this file, or a folder that it lies in.
  bool IsNamed(std::string_view file) const;
  bool NamesAFile(std::string_view row) const { return references_.Has(row); }
  void Learn(std::string_view file, FilePatterns::Kind kind);
  FilePatterns::Likeness Compare(std::string_view file) const;
  bool NeverComes(std::string_view file) const;

 private:
  CompactNames files_;
  CompactNames references_;  // the files that rows name, and those rows
  FilePatterns patterns_;
};

class CrossCheck {
 public:
  enum class Witness : uint8_t { kDatabase, kDirectory };
  struct Start {
    Witness witness = Witness::kDatabase;
    SourceDoubt doubt = {};      // as the witness has last reported it
    int64_t other_wrote_us = 0;  // the other source was not written to after this time
    // As of the record before the first one that is taken. It is costly, and seldom needed.
    std::optional<FileCensus> known = {};
  };
  // When the application did something, and the record that says so.
  struct Event {
    uint64_t index = 0;
    int64_t done_us = 0;
    int64_t logged_us = 0;
    bool copied = false;  // a file that has kept an older time: it may come from a backup
  };
  explicit CrossCheck(Start start)
      : state_(std::move(start)),
        last_other_write_us_(state_.other_wrote_us),
        before_confirmation_(state_.doubt.confirmed_at != 0) {}

  // These take the log's records in their order.
  void TakeFile(const std::string& file, const std::string& package, const Event& written);
  void TakeRow(const std::string& package);
  void TakeReference(const std::string& row, const std::string& file);
  void TakeDeletion(const std::string& item);  // of a file, or of a row as TakeReference names it
  // Ends the rows and references since the last call. `committed` is unset for a copy of tables.
  void TakeCommit(const std::optional<Event>& committed);
  // The other capture reports this time as the application's last write.
  void TakeWriteOfOther(int64_t time_us);
  // A person has confirmed the other source, or has moved it, with the record `index`.
  void TakeConfirmation(uint64_t index, int64_t time_us);
  // The other source was retired, or replaced by a takeover. A person has accepted what it lacks.
  void TakeReplacement(int64_t time_us) { End(time_us); }

  // Call it at the end of the log. `other_until_us` is the recovery point of the other capture.
  const SourceDoubt& Decide(int64_t other_until_us, int64_t now_us);
  // Whether Decide has stopped for lack of Start::known. Then begin again at SourceDoubt::from.
  bool needs_census() const { return needs_census_; }
  const Start& state() const { return state_; }

 private:
  // The files or the rows of one upload, which the witness has recorded and the other capture has
  // not. kBid: it looks like earlier bids. kUnclear: it may be something else, and gives at most a
  // note. kUnexamined: there is no census yet to tell. kConfirmed: it is from an alarm that a
  // person's confirmation has ended.
  struct Half {
    enum class Kind : uint8_t { kBid, kUnclear, kUnexamined, kConfirmed };
    Kind kind = Kind::kUnexamined;
    Event event;
    std::string package = {};
    std::set<std::string> names = {};   // its files, and for a transaction the rows that name them
    int64_t next_write_us = INT64_MAX;  // the first write to the other source after it
    int64_t confirmed_us = 0;           // of kConfirmed: only a write after this time answers it
  };
  struct OpenTransaction {
    bool changes = false;
    bool names_known_file = false;
    bool completes_bid = false;  // it has the first row of a new file
    std::set<std::string> names;
    std::map<std::string, size_t> packages;  // with the number of their rows
  };

  bool raised() const {
    return before_confirmation_ || state_.doubt.level == SourceDoubt::Level::kAlarm;
  }
  void OtherSourceWrote(int64_t time_us);
  void DropAnsweredHalves();
  void MatchByPackage(OpenTransaction* ended, const std::optional<Event>& committed);
  void AddHalf(Half half);
  void AddWholeBid(const Event& event);
  std::optional<Half::Kind> KindOfFile(const std::string& file, const std::string& package,
                                       const Event& written);
  std::vector<const Half*> HalvesOf(std::initializer_list<Half::Kind> kinds) const;
  void DecideWhileRaised(int64_t other_until_us, int64_t now_us);
  void ReportEvidence(int64_t other_until_us);
  void DecideWhileCalm(int64_t other_until_us);
  void End(int64_t time_us);

  Start state_;
  int64_t last_other_write_us_;  // it is later than that of `state_` if it has come too late
  bool before_confirmation_;     // the records before SourceDoubt::confirmed_at are read again
  std::vector<Half> halves_;     // in the order of the log
  size_t most_bids_ = 0;         // the most overdue bids that this alarm has had
  size_t with_known_files_ = 0;  // transactions among the halves that name files which the log has
  std::set<uint64_t> whole_bids_;  // the records of the last bids of this alarm with both halves
  OpenTransaction open_;
  std::map<std::string, int64_t> changed_us_;  // when rows of recent packages last reached the log
  bool needs_census_ = false;
};

}  // namespace kembar
