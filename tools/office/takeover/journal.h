// SPDX-License-Identifier: Apache-2.0
// journal.h — the file takeover.state, which says how far a takeover has come. With it, the same
// command continues after an interruption, and does nothing after the end. It keeps choices. That
// a step has ended does not prove that its result is still there.
//
// It is first written when the old agents are stopped and the recovery point is chosen. All steps
// before that can simply be repeated.
//
// Thread-safety: none. Only the first two functions are not pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/writer.h"
#include "tools/common/json/json.h"
#include "tools/office/takeover/course.h"
#include "tools/restore/plan/loss.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::office {

inline constexpr char kStepDone[] = "done", kStepSkipped[] = "skipped";

// See repair_commands.h.
struct RepairCommands {
  common::Json shortfall = nullptr;  // null: an earlier release has begun this takeover
  std::vector<std::pair<Msg, std::string>> commands = {};  // each after what is spoiled
  bool shown = false;  // this run has printed them with its plan; the file does not keep that
};

struct TakeoverJournal {
  std::string log, site;  // empty: there is no journal
  CourseProgress progress;

  // ---- What was chosen when the old agents had stopped
  std::string as_of;       // as it was typed
  uint64_t index = 0;      // the recovery point that is restored
  bool site_lost = false;  // a source is not waited for
  bool newest = false;
  bool later_is_suspect = true;  // as in PlanRequest
  uint64_t good_files = 0;       // as in PlanRequest
  int64_t target_us = 0;         // as in PlanRequest
  int64_t safe_until_us = 0;
  std::string database, dir;
  bool warm_dir = false;
  bool defers = false;         // the old files are left to a fill
  bool rebuilds = false;       // SPSE stays on this server
  bool retires = false;        // as in TakeoverNote. Each run asks, so the file does not keep it
  std::string from;            // the site that hands over, or that is lost
  bool from_only_kept = false;  // it has kept the log after the loss, and SPSE has not run there
  std::string former_host;     // where the old agent runs; empty: here, or not known
  uint64_t stopped_index = 0;  // the last record at that time
  // For each source, the id and the run of its writer.
  std::map<std::string, std::pair<std::string, std::string>> writers;
  std::set<std::string> awaited;      // the sources that the gate asks again
  std::vector<std::string> standbys;  // the names of the warm standbys in the log

  // ---- Names that are chosen before they are used
  std::string built;  // of the database until it gets its own
  bool warm_database = false;
  std::string aside;         // for the old database of this server
  std::string aside_suffix;  // of the folder for the old files

  // ---- For people
  restore::Losses losses;  // those that were shown and agreed to, and those of the result
  restore::Losses
      shown;          // those that this run has printed with its plan; the file does not keep them
  Msg shown_account;  // the same for the text of the account
  restore::Losses
      stopped_at;  // those of the result that have stopped a run. The next one may accept them
  std::vector<restore::RefusedPart> refused;  // without the SQL of rows
  std::vector<Msg> remarks;
  std::vector<std::string> logins;
  std::vector<std::string> logins_with_password;  // those of them that had one here already
  std::string place;      // of the server, for the commands of its superuser
  std::string owner_dsn;  // how the owner of the database enters it
  RepairCommands repairs;
  std::set<std::string>
      returned;              // the lost sites that are linked again; the file does not keep them
  RecoveryAccount recovery;  // that of the plan; empty if the plan expected to lose no work

  // The account of the result, with the losses that are known by now.
  RecoveryAccount Account() const;
  // Whether the result is the newest state of the log, with any damage that it has.
  bool IsAsLogged() const { return newest && good_files == 0; }
  // Whether the result may lack what SPSE accepted after `safe_until_us`.
  bool MayLackWork() const {
    return site_lost || !newest ||
           restore::FindLoss(losses, restore::LossKind::kSourceInDoubt) != nullptr;
  }
  // Whether the result is complete only up to `safe_until_us`, and not up to the very end.
  bool StatesRecoveryPoint() const {
    return MayLackWork() ||
           !restore::BlockingLosses(losses, restore::RestoreKind::kTakeover, /*accept_loss=*/false)
                .empty();
  }
};

Result<TakeoverJournal> ReadJournal(const std::string& config_dir);
// A file that was only deleted may return after a power cut. So an unbegun journal is written
// empty.
Status WriteJournal(const std::string& config_dir, const TakeoverJournal& journal);

// "done" or "skipped" for each step that has ended (agenda.h). The file has its progress in this
// form.
std::map<std::string, std::string> StepResults(const TakeoverJournal& journal);

// Whether nothing has happened to the sources since the journal was written, except that the next
// agent has taken them. Otherwise the journal belongs to an earlier takeover.
bool IsCurrent(const TakeoverJournal& journal, const std::map<std::string, WriterItems>& writers);
// Whether this source, or any, has another writer than the one that the takeover has stopped.
bool IsTaken(const TakeoverJournal& journal, const std::string& source, const WriterItems& items);
bool IsTaken(const TakeoverJournal& journal, const std::map<std::string, WriterItems>& writers);

}  // namespace kembar::office
