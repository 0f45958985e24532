// SPDX-License-Identifier: Apache-2.0
#include "node/http/recovery_view.h"

#include <map>
#include <set>
#include <utility>

#include "node/service/log.h"
#include "replicator/content/local_log_history.h"
#include "replicator/log/record.h"

namespace kembar {
namespace {

// What the last record from the lost site lacks, in the packages of all work units.
struct OutageSearch {
  Shortfall shortfall;
  std::set<std::string> allowed;  // the packages that the reader may see
  bool has_unassigned = false;
};

// `outage.left_at` is that last record. `offers`: also search for files whose earlier versions fit
// their rows better than the newest, which an account does not need.
Result<OutageSearch> SearchOutage(const LogAccess& access, const Outage& outage,
                                  const std::string& only, const ReadRules& rules, bool offers,
                                  std::optional<CapturesAsOf> captures = {}) {
  // The recovery point of an incident is earlier than the one up to which the log has everything.
  const ShortfallScope scope{
      .as_of = outage.left_at,
      .last = outage.left_at,
      .safe_until_us = outage.cause == OutageCause::kIncident ? 0 : outage.safe_until_us,
      .offers = offers};
  OutageSearch search;
  LocalLogHistory history(access.context.store, access.context.scope, rules);
  // The packages to search; true: it lacks a document, or may.
  std::map<std::string, bool> packages;
  if (only.empty()) {
    ASSIGN_OR_RETURN(const LogAccess::Seen seen, access.Tenders(scope.as_of));
    for (const PackageInfo& one : *seen.list) {
      packages[one.package] = one.missing_documents > 0;
      if (!one.unassigned_documents.empty()) search.has_unassigned = true;
    }
    for (const TenderInfo* tender : seen.tenders) search.allowed.insert(tender->package);
  } else {
    packages[only] = true;
    search.allowed = {only};
  }
  Result<Shortfall> found = SearchPackages(&history, scope, packages, std::move(captures));
  search.shortfall = found.ok() ? *std::move(found) : Shortfall{.unknown = found.status().what()};
  return search;
}

Result<AccountInTime> ReadAccountOfOutage(const LogAccess& access, const Outage& outage) {
  bool skipped = false;  // a damaged record may be about any file
  ReadRules rules = access.Rules();
  rules.skipped = [&skipped](const SkippedRecords& /*which*/) { skipped = true; };
  LocalLogHistory history(access.context.store, access.context.scope, rules);
  AccountScope scope{.as_of = outage.left_at,
                     .last = outage.left_at,
                     .safe_until_us = outage.safe_until_us,
                     .captures = access.node->logs.at(access.log()).proof.captures};
  return FindAccountInTime(
      &history, rules, scope, [&](const CapturesAsOf& captures) -> Result<RecoveryAccount> {
        ASSIGN_OR_RETURN(const OutageSearch search,
                         SearchOutage(access, outage, {}, rules, /*offers=*/false, captures));
        scope.has_unassigned = search.has_unassigned;
        ASSIGN_OR_RETURN(RecoveryAccount account,
                         FindRecoveryAccount(&history, scope, search.shortfall));
        if (skipped) account.proof = FileProof::kNone;
        return AccountForReader(access, std::move(account));
      });
}

}  // namespace

Result<Shortfall> ShortfallOf(const LogAccess& access, const Outage& outage,
                              const std::string& only) {
  ASSIGN_OR_RETURN(OutageSearch search,
                   SearchOutage(access, outage, only, access.Rules(), /*offers=*/true));
  Shortfall found = std::move(search.shortfall);
  if (!found.unknown.empty() && access.HidesNames()) found.unknown = Msg("the log cannot be read");
  if (access.reader.SeesAll()) return found;
  const auto is_hidden = [&search](const auto& one) {
    return !search.allowed.contains(one.package);
  };
  std::erase_if(found.erased, is_hidden);
  std::erase_if(found.spoiled, is_hidden);
  std::erase_if(found.incomplete, is_hidden);
  return found;
}

AccountInTime AccountOfOutage(const LogAccess& access, const Outage& outage) {
  Result<AccountInTime> account = ReadAccountOfOutage(access, outage);
  if (account.ok()) return *std::move(account);
  LogWarning("recovery_unknown log={} error=\"{}\"", access.log(), account.status().ToString());
  return {{.safe_until_us = outage.safe_until_us}};
}

Result<RecoveryAccount> AccountForReader(const LogAccess& access, RecoveryAccount account,
                                         const std::string& only) {
  if (access.HidesNames()) account.LimitNames(0);
  // A file outside the packages may be that of any work unit, so an account learns only the number.
  if (access.reader.account != nullptr && account.missing.contains(kNoPackage))
    account.missing[kNoPackage] = {.count = account.CountOf(kNoPackage)};
  if (only.empty() && access.reader.SeesAll()) return account;
  std::set<std::string> allowed = {only.empty() ? kNoPackage : only};
  if (only.empty()) {
    ASSIGN_OR_RETURN(const LogAccess::Seen seen, access.Tenders());
    for (const TenderInfo* tender : seen.tenders) allowed.insert(tender->package);
  }
  for (auto* list : {&account.missing, &account.earlier, &account.accepted})
    std::erase_if(*list, [&](const auto& one) { return !allowed.contains(one.first); });
  return account;
}

PackageLabels LabelsOfSeen(const Result<LogAccess::Seen>& seen, int64_t now_us) {
  PackageLabels labels;
  if (!seen.ok()) return labels;
  for (const TenderInfo* tender : seen->tenders) labels[tender->package] = tender->Label(now_us);
  return labels;
}

RecoveryText DescribeForReader(const LogAccess& access, const RecoveryAccount& account,
                               const PackageLabels& labels, const RecoveryStyle& style) {
  RecoveryText text = DescribeRecovery(account, labels, style);
  if (!access.reader.SeesAll())
    text.count += " " + Msg("Only the work units of this account are counted.");
  if (access.reader.only_counts) text.list.clear();
  return text;
}

void AccountInShort(const RecoveryText& text, HtmlPage* page) {
  page->Paragraph(TextIn(page->language, text.point));
  const std::string count = TextIn(page->language, text.count);
  page->Html("<p>{} ", {TextIn(page->language, text.later)});
  if (text.list.empty()) return page->Html("{}</p>\n", {count});
  page->Html("<a href=#{}>{}</a></p>\n", {text.past ? "takeover" : "lacking", count});
}

void OutageSection(const LogAccess& access, const RecoveryText& text, HtmlPage* page) {
  if (text.list.empty() && text.earlier.empty() && text.doubts.empty()) return;
  page->Html("<section class=part id=lacking><h2>{}</h2>\n",
             {page->Say(MsgPattern("Missing files"))});
  LackingList(access, text, page);
  page->EndSection();
}

void LackingList(const LogAccess& access, const RecoveryText& text, HtmlPage* page) {
  if (!text.list.empty()) page->BeginTable({MsgPattern("Package"), MsgPattern("Missing files")});
  for (const auto& [label, files] : text.list) {
    page->Html("<tr><td>");
    if (label.package == kNoPackage) {
      page->Html("{}", {page->Say(MsgPattern("Outside the packages"))});
    } else {
      page->Link("package", {{"log", access.log()}, {"package", label.package}},
                 TextIn(page->language, TenderMsg({label.package, label.code, label.title})));
      page->Html(" <small>{}</small>", {label.unit});
    }
    page->Html("<td class=paths>{}", {TextIn(page->language, files)});
  }
  if (!text.list.empty()) page->Html("</table>\n");
  if (text.unlisted > 0) {
    page->Html("<p>");
    page->Link("report", {{"log", access.log()}},
               page->Say(MsgPattern("and {} more"), {page->Number(text.unlisted)}));
    page->Html("</p>\n");
  }
  page->Paragraph(TextIn(page->language, text.earlier));
  page->Paragraph(TextIn(page->language, text.doubts));
}

void AddLackingParts(const LogAccess& access, const PageWording& wording,
                     const RecoveryAccount& account, RecoveryStage stage,
                     std::vector<StatementPart>* parts) {
  const RecoveryText text =
      DescribeForReader(access, account, LabelsOfSeen(access.Tenders(), wording.now_us),
                        {.stage = stage, .tenders_max = SIZE_MAX, .earlier_max = SIZE_MAX});
  StatementPart& part = parts->back();
  part.paragraphs.push_back(TextIn(wording.language, text.count));
  part.columns = {wording.Say(MsgPattern("Package")), wording.Say(MsgPattern("Missing files"))};
  for (const auto& [label, files] : text.list) {
    const Msg name = label.package == kNoPackage ? Msg("Outside the packages") : TenderMsg(label);
    part.rows.push_back({TextIn(wording.language, name), TextIn(wording.language, files)});
  }
  StatementPart& proof = parts->emplace_back();
  if (!text.earlier.empty()) proof.paragraphs.push_back(TextIn(wording.language, text.earlier));
  for (const Msg& sentence : ProofSentences(account))
    proof.paragraphs.push_back(TextIn(wording.language, sentence));
}

}  // namespace kembar
