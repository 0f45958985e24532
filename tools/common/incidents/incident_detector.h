// SPDX-License-Identifier: Apache-2.0
// incident_detector.h — reads a log in order, and detects the incidents (mass losses) of one
// source. It gives the changes to a LossLedger, and chooses when to ask it.
//
// The log is its whole memory: the same records lead to the same incidents after a restart.
//
// Pure, apart from the function that it is given. Thread-safety: none.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "kembar/v1/record.pb.h"
#include "kembar/v1/tender.pb.h"
#include "replicator/plan/log_history.h"
#include "replicator/schema/document.h"
#include "replicator/schema/history.h"
#include "replicator/schema/incident.h"
#include "tools/common/incidents/losses.h"
#include "tools/common/incidents/takeover_rewind.h"

namespace kembar::incidents {

struct DetectedIncident {
  Incident incident;  // as the log has it, or a new one
  Loss loss;
  uint32_t claim = 0;     // its number in the ledger
};

class IncidentDetector {
 public:
  struct Start {
    LogPoint point = {};             // the records after this one will be taken
    IncidentRegistry registry = {};  // as of that point
    bool copied = false;       // false: the database's next transaction is a copy that is wanted
    uint64_t quiet_until = 0;  // up to this record, the log itself says which incidents there were
    // Reads the log up to this index. It is asked again after an error. Without it, nothing is
    // found.
    std::function<Result<RowDestinations>(const LostRows&, uint64_t)> find_destinations = {};
    // The LossIds of the files that the rows of packages lead to at this index. Without it, all do.
    std::function<Result<std::unordered_set<uint64_t>>(uint64_t)> find_needed = {};
  };
  IncidentDetector(std::string source, IncidentRules rules, Start start);

  // The prefixes of the items that Know must get. It needs the payloads of tables and documents.
  std::vector<std::string> Prefixes() const;
  // Takes an item that exists at the start.
  void Know(const LoggedVersion& version);

  // Takes the result of TakeoverRewindReader::Read. Call it after Know.
  void Expect(std::vector<TakeoverRewind> orders);

  void Take(const v1::Record& record);
  // Says that this much time has passed without a record.
  void Wait(int64_t us);
  // Judges now, without waiting for further records.
  void Conclude();

  // The incidents that have not ended, in the order in which they were found.
  const std::vector<DetectedIncident>& findings() const { return findings_; }
  // Whether the findings cover all records that it has taken.
  bool has_judged() const { return !changed_ && !much_since_us_ && step_began_us_ == 0; }
  // Whether the log still differs from the folder that a takeover has restored.
  bool is_rewinding() const { return !back_.files.empty(); }
  const IncidentRegistry& registry() const { return registry_; }
  const LogPoint& point() const { return point_; }

 private:
  // The present time by the clock of the source.
  int64_t Now() const { return step_us_ + (log_time_us_ - step_logged_us_); }
  void TakeOwnItem(const v1::Record& record);
  void TakeClaim(const v1::Record& record);
  void TakeProgress(const v1::Record& record);
  void TakeOrders();
  void Assume(const std::string& item, const std::optional<TakeoverRewind::File>& file);
  void EndRewind(bool compared);
  void TakeOfDatabase(const v1::Record& record);
  void TakeOfDirectory(const v1::Record& record);
  void TakeTable(const std::string& item, const std::string& payload, uint64_t index,
                 int64_t time_us);
  // The point before this table was marked, unless that is longer ago.
  std::optional<LogPoint> MarkedWithin(const TableName& table, int64_t us) const;
  bool ExcuseLosses();
  bool NoteModified(const std::string& item, const Document& document);
  void EndStep(int64_t source_us, int64_t logged_us, bool accepted);
  bool IsRefilling() const;
  void CheckIfDue(int64_t now_us);
  void Check(int64_t now_us);
  void Open(const Loss& loss);
  void Update();
  void SetBack(int64_t time_us);

  const std::string source_;
  const IncidentRules rules_;
  const bool files_;
  const std::string claim_item_, missing_item_;
  const uint64_t quiet_until_;
  LossLedger ledger_;
  IncidentRegistry registry_;
  std::vector<DetectedIncident> findings_;

  LogPoint point_;  // the last record that was taken
  int64_t log_time_us_;
  int64_t step_us_ = 0, step_logged_us_ = 0;  // the last step's time at the source, and in the log
  int64_t step_began_us_ = 0;                 // in the log; 0: no step is open
  bool accepts_step_;                         // the losses of the database's next step are wanted
  uint64_t accepted_deletions_ = 0;           // so many deletions of files that follow are wanted
  uint64_t step_deletions_ = 0;
  capture::SchemaHistory tables_;  // each record has the time of the one before it
  const decltype(Start::find_destinations) find_destinations_;
  const decltype(Start::find_needed) find_needed_;
  uint64_t unsought_ = 0;  // the losses since the last check for moves

  // Here a claim is the record by which an agent becomes the source's writer, and not the ledger's.
  std::string claim_id_;  // of the writer
  int64_t moved_us_ = 0;  // when it took the source
  // The latest modification of a file, apart from those that are being compared.
  int64_t newest_file_ns_ = 0;
  std::unordered_map<uint64_t, int64_t>
      young_;            // the files modified within a day, with their times
  std::string marker_;   // the payload that has ended the database's last step
  bool claims_ = false;  // this batch has a claim, so its marker only repeats the last one

  std::vector<TakeoverRewind> orders_;  // those that are still to come
  // The rewind: how a takeover that restored an earlier state has made the folder differ from the
  // log.
  TakeoverRewind back_;   // it keeps the files that the new agent has not recorded yet
  uint64_t back_at_ = 0;  // since this record, the log has nothing that was left out

  std::optional<LogPoint> missing_since_;  // see MissingState::kMany
  bool changed_ = false;            // since the last check
  // The items lost since the last check.
  uint64_t unjudged_ = 0;
  // When the last loss and the last check were, by the clock of the source.
  int64_t lost_us_ = 0, checked_us_ = 0;
  // Set while a mass loss waits out its grace period (see Check): when that began.
  std::optional<int64_t> much_since_us_;
};

}  // namespace kembar::incidents
