// SPDX-License-Identifier: Apache-2.0
// losses.h — detects a mass loss in a source, and when the source was last good.
//
// The ledger receives every change of the source's rows or files, in steps: a transaction, or a
// batch of files. It compares the present with the state before each step of the last day. Rows are
// counted for each table, so rows that replace others are no loss. Files are counted for each
// content, so an overwritten file is a loss, and a temporary file is none.
//
// An incident claims the losses that it is about. They do not count again, so the next large loss
// is found separately, with its own last good recovery point.
//
// A loss "by a move" (`by_move`) is what a source lacks after it was moved to another database or
// folder; see CompareWith. That differs from an item that has moved to another name or table, which
// is "kept", and no loss. "Much" means beyond the IncidentRules; see Tally::Much.
//
// A person may accept the clean-ups of a table or a folder. What it loses then does not count,
// unless the table becomes empty, or a package needs the file.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/incident_rules.h"
#include "tools/common/incidents/living_items.h"

namespace kembar::incidents {

struct LogPoint {
  uint64_t index = 0;
  int64_t time_us = 0;
  bool operator==(const LogPoint&) const = default;
};

// The number by which the ledger knows an item. It is never 0, and is not stored anywhere.
uint64_t LossId(std::string_view item);

// What is missing now, compared with the last good recovery point.
struct Loss {
  LogPoint last_good = {};
  uint64_t lost = 0;                     // rows or files
  std::set<std::string> packages = {};   // the packages that they were in
  std::vector<uint64_t> files = {};      // the LossId of each file
  std::vector<std::string> tables = {};  // those that have lost much
  int64_t began_us = 0;  // the time of its first step; only IncidentDetector sets it
  bool back = false;     // nothing that matters is missing any more
  bool by_move = false;  // the place to which the source has moved lacks some of them
};

// A sample of deleted rows that may have moved into other tables.
struct LostRows {
  uint64_t deleted_after = 0;
  std::unordered_set<uint64_t> rows = {};  // their LossIds
  uint64_t gained_after = 0;
  std::set<std::string> tables = {};  // these have gained rows since that record
};
// For each of these rows, the other tables that have got its own values.
using RowDestinations = std::map<uint64_t, std::set<std::string>>;

class LossLedger {
 public:
  enum class Of : uint8_t { kRows, kFiles };
  struct Item {
    std::string_view name;
    std::string_view package;  // "-": none
    std::string_view table;    // empty for a file
    uint32_t content = 0;      // a part of its hash; a deletion needs none
    bool newer = false;        // it was made after all that the log had before a move
    bool replaces_old = false;  // any file that it overwrites is over a day old
  };

  LossLedger(Of of, IncidentRules rules) : of_(of), rules_(rules) {}

  // Adds an item that existed before the first step.
  void Know(const Item& item);
  // `table` is a partition of `root`, or is `root` itself. A partition counts as its root until it
  // gets a row of a package.
  void SetRoot(std::string_view table, std::string_view root);
  // Replaces the places whose clean-ups are accepted; see IncidentRegistry::routines.
  void SetAccepted(std::set<std::string> places) { accepted_ = std::move(places); }
  // Removes a file, which is no loss.
  void Forget(std::string_view name);
  // A takeover has undone the records after `as_of`, up to `last`. Their steps count no more.
  void Undo(uint64_t as_of, uint64_t last);

  // These two add to the current step. `before` is the point just before the change.
  void Put(const Item& item, const LogPoint& before);
  // `new_name`: the row's table goes on under this name.
  void Delete(const Item& item, const LogPoint& before, std::string_view new_name = {});
  // Ends the step. If it was `intended`, its losses do not count. Returns how many count. `time_us`
  // never decreases.
  uint64_t EndStep(int64_t time_us, bool intended);

  // From now on, the changes show how a new place differs from the log at `before`. Each item of
  // that point that is deleted or replaced is then much by itself. Nothing: that is over.
  void CompareWith(const std::optional<LogPoint>& before);
  const std::optional<LogPoint>& compared() const { return compared_; }

  // The clock was set back to this time.
  void SetBack(int64_t time_us);
  // Whether the current step has added something.
  bool is_gaining() const { return !current_.gains.empty(); }

  // Says when a loss began that is much within a minute, an hour or a day, and that is not claimed.
  std::optional<Loss> Judge();
  // Deleted rows no longer count if `find` finds their values in tables that have grown by as many.
  // If such a table loses them in a later step, that is its own loss, and the move stays a move.
  Status KeepFound(const std::function<Result<RowDestinations>(const LostRows&)>& find);

  // Whether packages need a file decides two things: the minimum of overwritten old files is much
  // by itself, and no accepted clean-up covers it. Rows may lead to a file outside the packages, so
  // it counts as needed until this call. `find` returns the LossIds that are needed now, or were at
  // that record.
  using FindNeeded = std::function<Result<std::unordered_set<uint64_t>>(uint64_t index)>;
  Status KeepToNeededFiles(const FindNeeded& find);

  // Claims the losses since this point, and those that continue them. Returns the claim's number.
  // `logged`: the log has the incident, so earlier ones give way to it.
  uint32_t Open(const LogPoint& last_good, bool logged);
  // What is still missing of a claim.
  Loss Missing(uint32_t number) const;
  // Ends a claim. Its losses never count again, and its files may get their earlier contents back.
  void Close(uint32_t number);

  size_t steps() const { return steps_.size(); }

 private:
  // A group is a table, or the content of a file.
  struct Gone {
    LivingItems::Entry was;
    uint32_t group = 0;
    uint32_t heir = 0;  // the table that has the row in another form if it is kept; 0: none
    bool overwritten = false;
    bool kept = false;  // it lives on in another table or under another name, or it was scratch
    bool scratch = false;
    bool by_move = false;
    bool accepted = false;    // its table or folder may be cleaned up
    bool old_upload = false;  // an overwritten old file that a package may need
    uint32_t claim = 0;  // 0: none has ever had it
  };
  struct Gain {
    uint32_t group = 0;
    uint32_t count = 0;
    bool first = false;  // the table had no rows before
  };
  struct Step {
    LogPoint before = {};  // just before its first loss, or else before its first gain
    int64_t time_us = 0;
    std::vector<Gone> gone = {};
    std::vector<Gain> gains = {};
    uint64_t gained_after = 0;  // the record before its first gain
    LogPoint compared = {};     // the last good recovery point of its losses by a move
  };
  struct Group {
    std::string name = {};
    uint64_t items = 0;  // those that count for it
    // Only a table has these.
    uint64_t own_items = 0;
    uint32_t counts_as = 0;  // 0: as itself
    std::optional<uint32_t> root = {};
    bool had_package = false;
  };
  // Gives numbers to names, from 1 on. The name "-" has the number 0.
  struct Groups {
    uint32_t NumberOf(std::string_view name);
    std::map<std::string, uint32_t, std::less<>> numbers;
    std::vector<Group> all = std::vector<Group>(1);
  };
  struct LostFile {
    uint32_t good = 0;             // its content before the loss
    std::optional<uint32_t> left;  // the content that the loss has left in the log
  };
  struct Claim {
    LogPoint last_good = {};
    // When each table that has lost much last lost a row. Files have the one key 0.
    std::map<uint32_t, int64_t> lost_us = {};
    std::unordered_map<uint64_t, LostFile> files = {};  // by name
  };
  struct Block {
    size_t step = 0;  // the place in steps_ of its newest row
    std::vector<Gone*> rows = {};
  };
  class Tally;
  class SpareRows;

  uint32_t GroupOf(uint32_t table) const;
  void CountAs(uint32_t table, uint32_t group);
  void Insert(const LivingItems::Entry& entry, uint32_t table);
  void Remove(const LivingItems::Entry& entry, uint32_t table);
  bool IsCompared(uint64_t name) const { return compared_ && !renewed_.contains(name); }
  bool IsAcceptedFile(std::string_view name, const LivingItems::Entry& was) const;
  std::optional<uint32_t> AcceptedTableOf(uint32_t table) const;
  void CountIfEmptied(uint32_t accepted, Step* step);
  void NoteGone(const Gone& gone, const LogPoint& before);
  void AddGain(const Gain& gain, Step* step) const;
  std::vector<const Step*> NewestFirst() const;
  std::optional<Loss> FindOnset() const;
  std::optional<Loss> FindLossByMove() const;
  void KeepWhatLivesOn();
  void KeepMoved();
  void KeepScratch();
  // losses_heirs.cc
  void KeepRenamed();
  std::vector<Block> DivideLostRows(uint64_t* after);

  std::optional<uint32_t> ContentOf(uint64_t name) const;
  void Add(uint32_t number, int64_t time_us, Gone* gone);
  bool GoesOn(const Claim& claim, const Gone& gone, int64_t time_us) const;
  void ClaimSequels(Step* step);
  bool IsTableBack(uint32_t number, uint32_t table, const std::vector<const Step*>& steps) const;

  const Of of_;
  const IncidentRules rules_;
  LivingItems living_;
  Groups tables_, packages_;
  uint64_t living_packages_ = 0;
  std::deque<Step> steps_;  // the oldest first
  Step current_;            // it is still open
  std::set<std::string> accepted_;
  std::set<uint32_t> cleaned_;  // the accepted tables that have lost rows in the current step
  std::optional<LogPoint> compared_;
  std::unordered_set<uint64_t> renewed_;  // the names that the new place has written since then
  std::map<uint32_t, Claim> claims_;      // the open ones; their steps are kept beyond a day
  uint32_t last_claim_ = 0;
  int64_t worked_us_ = 0;                // the time of the last step that only added something
  std::unordered_set<uint64_t> former_;  // name and content of forgiven losses of files
};

}  // namespace kembar::incidents
