// SPDX-License-Identifier: Apache-2.0
// preview_text.h — what a takeover shows before its question, and what its dry run answers.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replicator/text/package_label.h"
#include "tools/office/rebuild/agenda.h"
#include "tools/office/takeover/journal.h"

namespace kembar::office {

// What a takeover would bring, and what not.
struct TakeoverPreview {
  std::string site;
  TakeoverAgenda agenda = {};
  std::vector<Msg> notes = {};                  // of the plan
  std::optional<RecoveryAccount> account = {};  // unset: it waits for the last row and file
  restore::Losses losses = {};
  bool more_may_come = false;  // as in LossesText
  RepairCommands repairs = {};
  std::string log = {};
  PackageLabels labels = {};  // of PackagesOfOutcome
};

// All packages that the texts about these name.
std::vector<std::string> PackagesOfOutcome(const RecoveryAccount& account,
                                           const restore::Losses& losses,
                                           const RepairCommands& repairs);
// Losses and repairs name packages by their keys. This lists the tenders that they are.
Msg ConcernedTendersText(const restore::Losses& losses, const RepairCommands& repairs,
                         const PackageLabels& labels);

// What `site` gets, and what it may lack. The plan, the dry run and the end all say this.
Msg AccountText(const RecoveryAccount& account, const PackageLabels& labels,
                const std::string& site, const std::string& log);
// Without the loss of missing files, if the account names each of them.
restore::Losses BeyondAccount(restore::Losses losses, const RecoveryAccount& account);

// The notes, the account, the losses and the repairs.
Msg OutlookText(const TakeoverPreview& preview);
// `cautions` say what the person must do or know before he confirms. `done` is as in AgendaText,
// and is set if an interrupted takeover goes on.
Msg QuestionText(const TakeoverPreview& preview, const Msg& cautions,
                 const std::optional<std::map<std::string, std::string>>& done = {});
// `saved_in` is the file that has got the options; empty: none has.
Msg DryRunText(const TakeoverPreview& preview, const Msg& duration, const std::string& saved_in);

}  // namespace kembar::office
