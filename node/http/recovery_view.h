// SPDX-License-Identifier: Apache-2.0
// recovery_view.h — what this site has received from a lost primary site, as one reader may see it:
// only the packages of his work units, and no hidden names.
//
// An *account* here is no login, but a RecoveryAccount: the recovery point, and the files that the
// recovered rows need and lack. A *shortfall* is all that a takeover would not bring.
//
// The searches end at the reader's deadline, which only the status page has.
//
// Thread-safety: as LogAccess.
#pragma once

#include <string>
#include <vector>

#include "node/http/log_pages.h"
#include "node/view/outage.h"
#include "replicator/health/recovery/recovery_text.h"
#include "replicator/plan/find_account.h"
#include "replicator/plan/shortfall.h"

namespace kembar {

// If `only` names a package, it may leave out the others.
Result<Shortfall> ShortfallOf(const LogAccess& access, const Outage& outage,
                              const std::string& only = {});

// The account before a takeover. If the log cannot be read, it has only the recovery point.
AccountInTime AccountOfOutage(const LogAccess& access, const Outage& outage);
// If `only` names a package, which the reader must be allowed, it leaves out the others.
Result<RecoveryAccount> AccountForReader(const LogAccess& access, RecoveryAccount account,
                                         const std::string& only = {});
// Of the packages that the reader may see. None if their list is late.
PackageLabels LabelsOfSeen(const Result<LogAccess::Seen>& seen, int64_t now_us);

// `account` must come from AccountOfOutage or AccountForReader, here and below.
RecoveryText DescribeForReader(const LogAccess& access, const RecoveryAccount& account,
                               const PackageLabels& labels, const RecoveryStyle& style);
// For a verdict. The count leads to OutageSection, or after a takeover to the anchor "takeover".
void AccountInShort(const RecoveryText& text, HtmlPage* page);
void OutageSection(const LogAccess& access, const RecoveryText& text, HtmlPage* page);
// The list, the earlier gaps, and the doubts.
void LackingList(const LogAccess& access, const RecoveryText& text, HtmlPage* page);
// Adds the count and the whole list to the last of the parts, and a part about the proof.
void AddLackingParts(const LogAccess& access, const PageWording& wording,
                     const RecoveryAccount& account, RecoveryStage stage,
                     std::vector<StatementPart>* parts);

}  // namespace kembar
