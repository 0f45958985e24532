// SPDX-License-Identifier: Apache-2.0
// recovery_text.h — tells a RecoveryAccount to people. The takeover, `status`, the page and the
// outage report all have the same parts in the same order: the recovery point, that later work may
// be missing, how many tenders lack files, their list, the earlier gaps, and what is not proven.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/base/msg.h"
#include "replicator/health/recovery/recovery_account.h"
#include "replicator/text/package_label.h"

namespace kembar {

inline constexpr size_t kTendersListed = 20;  // only the outage report lists more

// After a takeover, the account is history: a file may have been sent again since.
enum class RecoveryStage : uint8_t { kOutage, kTakeover, kAfterTakeover };

struct RecoveryStyle {
  RecoveryStage stage = RecoveryStage::kOutage;
  std::string site = {};      // the one that has survived
  int64_t now_us = 0;         // a time of this day is shown without its date
  int64_t taken_over_us = 0;  // for kAfterTakeover
  size_t tenders_max = kTendersListed;
  size_t files_max = 20;  // of each tender
  size_t earlier_max = 5;  // of the tenders with earlier gaps
};

struct LackingTender {
  PackageLabel label;  // its package is "-" for the files outside the packages
  Msg files;           // "a.pdf, b.pdf and 3 more", or "5 files" if the account has no names
};

struct RecoveryText {
  Msg point;
  Msg later;                        // empty: no recovery point is known
  Msg count;                        // "at least" or "not known", unless the proof is full
  std::vector<LackingTender> list;  // the nearest deadline first, and "-" last
  size_t unlisted = 0;              // further tenders
  Msg earlier;                      // the gaps from before the disaster; may be empty
  Msg doubts;                       // in short; may be empty
  bool past = false;
};
RecoveryText DescribeRecovery(const RecoveryAccount& account, const PackageLabels& labels,
                              const RecoveryStyle& style);
// For the terminal. `lists_all` says where the unlisted tenders are.
Msg RecoveryLines(const RecoveryText& text, const Msg& lists_all);
// What is proven beyond the recovery point of everything, and the doubts in full. `one_package`:
// the account has only the missing files of one package.
std::vector<Msg> ProofSentences(const RecoveryAccount& account, bool one_package = false);

// Takes the place of the count if the search for files was late.
Msg LateAccountMsg(const std::string& command);

// The nearest deadline first, and then those without one by their keys. Each package comes once.
std::vector<PackageLabel> ByDeadline(const std::vector<std::string>& packages,
                                     const PackageLabels& labels);
// The first of them in that order, for a sentence of a report.
Msg TendersMsg(const std::vector<std::string>& packages, const PackageLabels& labels,
               size_t tenders_max);

// What the office must ask of the bidders; empty: the account has no time and no missing file.
// `rolled_back`: the rows after their recovery point were left out on purpose.
Msg AskBiddersMsg(const RecoveryAccount& account, int64_t now_us, bool rolled_back = false,
                  const PackageLabels& labels = {});

}  // namespace kembar
