// SPDX-License-Identifier: Apache-2.0
// recovery_text.h — the sentences of a RecoveryAccount, which the takeover, `status`, the page and
// the outage report share.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/base/msg.h"
#include "replicator/health/recovery_account.h"

namespace kembar {

struct RecoveryStyle {
  int64_t now_us = 0;         // a time of this day is shown without its date
  size_t packages_max = 100;  // further packages are named without their files
  bool one_package = false;   // the account has only the missing files of one package
  bool as_list = false;       // the sentences about missing files begin with a dash
};

// What is known beyond the recovery point of everything, which the caller states first. Each
// sentence is a line or a paragraph.
std::vector<Msg> RecoverySentences(const RecoveryAccount& account, const RecoveryStyle& style);

// Follows the sentences of an account whose search for files was late.
Msg LateAccountMsg(const std::string& command);

// What the office must ask of the bidders; empty: the account has no time and no missing file.
// `rolled_back`: the rows after their recovery point were left out on purpose.
Msg AskBiddersMsg(const RecoveryAccount& account, int64_t now_us, bool rolled_back = false);

}  // namespace kembar
