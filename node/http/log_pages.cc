// SPDX-License-Identifier: Apache-2.0
#include "node/http/log_pages.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "node/service/clock.h"
#include "replicator/base/decimal.h"
#include "replicator/log/items.h"
#include "replicator/text/package_choice.h"

namespace kembar {
namespace {

Status NoSuchPackage(const std::string& typed) {
  return {Code::kNotFound, Msg("there is no package {}", {typed}),
          Msg("kembarctl package find WORD")};
}

// The packages in which the log holds a document, and the rows that name it by its number.
Result<std::set<std::string>> HomesOf(const LogReadContext& context,
                                      const NeededDocument& document) {
  std::set<std::string> owners;
  if (document.index != 0) {
    ASSIGN_OR_RETURN(const Record file,
                     ReadRecord(*context.store, context.scope.log, document.index));
    owners.insert(file.package);
  }
  if (document.table.empty()) return owners;
  const ItemQuery rows{
      .package = kNoPackage,
      .item_prefix = AttachmentsOf(HolderOfNumber(document.table, document.number)),
      .as_of = context.scope.as_of};
  RETURN_IF_ERROR(ForEachRecord(*context.store, context.scope.log, rows, [&](const Record& record) {
    const Result<Attachment> row = DecodeAttachment(record.payload);  // a deletion has none
    if (!row.ok()) return true;
    const bool in_folder = !row->folder.empty() && document.item.starts_with(row->folder);
    if (in_folder || row->document == document.item) owners.insert(row->package);
    return true;
  }));
  return owners;
}

// Leaves only the state of the documents that are recorded in packages of other work units.
Status ConcealForeign(const LogAccess& access, const std::string& package,
                      std::vector<ShownDocument>* documents) {
  // By package: whether the reader may see it. One hidden owner makes a document foreign.
  std::map<std::string, bool> allowed = {{kNoPackage, true}, {package, true}};
  for (ShownDocument& document : *documents) {
    const Result<std::set<std::string>> owners = HomesOf(access.context, document);
    bool foreign = owners.status().code() == Code::kCorrupt;  // nobody knows whose it is
    if (!foreign) RETURN_IF_ERROR(owners.status());
    for (const std::string& owner : owners.ok() ? *owners : std::set<std::string>()) {
      if (!allowed.contains(owner)) {
        const Status seen = access.Tender(owner).status();
        if (seen.code() != Code::kNotFound) RETURN_IF_ERROR(seen);
        allowed[owner] = seen.ok();
      }
      foreign = foreign || !allowed.at(owner);
    }
    if (!foreign) continue;
    document = {{.flaw = document.flaw, .index = document.index, .arriving = document.arriving}};
    document.foreign = true;
  }
  return {};
}

}  // namespace

Result<LogAccess> LogAccess::Open(const NodeSnapshot& snapshot, const PackageReader& packages,
                                  std::string log) {
  if (packages.catalog == nullptr) return Status(Code::kDenied, Msg("packages are not shown here"));
  if (log.empty() && snapshot.logs.size() == 1) log = snapshot.logs.begin()->first;
  const auto facts = snapshot.logs.find(log);
  if (facts == snapshot.logs.end())
    return Status(Code::kNotFound, Msg("there is no log {}", {log}));
  LogAccess access{&snapshot, packages, packages.catalog->ReadContext(log, facts->second), {}};
  ASSIGN_OR_RETURN(access.settings, ReadPageSettings(access.context));
  access.stale_us =
      StaleRecoveryPoint(facts->second, VerdictOf(snapshot, log, NodeAlarms(snapshot)));
  return access;
}

Result<LogAccess::Seen> LogAccess::Tenders(uint64_t as_of) const {
  Seen seen;
  const int64_t wait_ms = std::clamp<int64_t>(reader.until_ms - MonoMs(), 0, reader.wait_ms);
  ASSIGN_OR_RETURN(seen.list, as_of == 0 ? reader.catalog->Current(context, settings, wait_ms)
                                         : reader.catalog->Earlier(log(), as_of, wait_ms));
  for (const TenderInfo& tender : *seen.list) {
    if (reader.Sees(tender)) seen.tenders.push_back(&tender);
  }
  if (as_of == 0 || reader.SeesAll()) return seen;
  ASSIGN_OR_RETURN(const Seen now, Tenders());
  std::set<std::string_view> allowed;
  for (const TenderInfo* tender : now.tenders) allowed.insert(tender->package);
  std::erase_if(seen.tenders,
                [&](const TenderInfo* one) { return !allowed.contains(one->package); });
  return seen;
}

Result<TenderInfo> LogAccess::Tender(const std::string& package) const {
  Result<TenderInfo> tender = ReadTender(context, package);
  // A hidden package gets the same error as a missing one, so that its existence stays hidden.
  if (tender.ok() ? reader.Sees(*tender) : tender.status().code() != Code::kNotFound) return tender;
  return NoSuchPackage(package);
}

ReadRules LogAccess::Rules() const {
  return {.left_ms = [until_ms = reader.until_ms] { return until_ms - MonoMs(); }};
}

std::function<bool()> LogAccess::WhileReaderWaits() const {
  return [until_ms = MonoMs() + reader.wait_ms] { return MonoMs() < until_ms; };
}

Result<TenderInfo> LogAccess::TenderOfCode(const std::string& typed) const {
  Result<TenderInfo> named = Tender(typed);
  if (named.ok() || named.status().code() != Code::kNotFound) return named;
  ASSIGN_OR_RETURN(const Seen seen, Tenders());
  std::vector<PackageCandidate> candidates;
  candidates.reserve(seen.tenders.size());
  for (const TenderInfo* one : seen.tenders)
    candidates.push_back({one->Label(), one->codes, one->former_codes, one->gone, one->regrouped});
  Result<ChosenPackage> chosen = ChoosePackage(candidates, typed);
  if (chosen.status().code() == Code::kNotFound) {
    ASSIGN_OR_RETURN(const auto with_row,
                     TendersWithKey(context, seen.tenders, typed, WhileReaderWaits()));
    candidates.clear();
    for (const TenderInfo* one : with_row) candidates.push_back({one->Label(), {typed}});
    chosen = ChoosePackage(candidates, typed);
  }
  RETURN_IF_ERROR(chosen.status());
  return Tender(chosen->package);
}

PackageVerdict LogAccess::Judge(const PackageInfo& package,
                                const std::vector<std::string>& sites) const {
  return VerdictOfPackage({.state = package.state,
                           .regrouped = package.regrouped,
                           .whole_here = package.whole_here,
                           .missing_documents = package.missing_documents,
                           .arriving_documents = package.arriving_documents,
                           .deleted_us = package.last_time_us,
                           .sites = sites,
                           .stale_us = stale_us,
                           .primary_silent = IsPrimarySilent()},
                          node->wall_us);
}

Result<std::vector<ShownDocument>> LogAccess::DocumentsOf(const TenderInfo& tender) const {
  ASSIGN_OR_RETURN(std::vector<NeededDocument> needed,
                   DocumentsOfPackage(*context.store, context.scope, tender.package));
  std::vector<ShownDocument> documents;
  documents.reserve(needed.size());
  for (NeededDocument& one : needed) documents.push_back({std::move(one)});
  if (!reader.SeesAll()) RETURN_IF_ERROR(ConcealForeign(*this, tender.package, &documents));
  if (HidesNames()) {
    // They are numbered as they came, so a new one changes no number. Those that never came are
    // last.
    std::ranges::stable_sort(documents, {}, [](const ShownDocument& one) {
      return std::pair(one.received_us == 0, one.received_us);
    });
    size_t place = 0;
    for (ShownDocument& one : documents) {
      one.unnamed = ++place;
      one.item = one.name = one.row = one.number = "";
    }
  }
  std::ranges::stable_sort(documents, {}, [](const ShownDocument& one) {
    return std::tuple(!one.lacks(), !one.arriving, one.foreign, LooseName(one.name), one.item);
  });
  return documents;
}

std::string LogAccess::SilentSitesText(const PageWording& wording) const {
  const LogFacts& facts = node->logs.at(log());
  std::vector<std::string> silent;
  if (facts.state == LogState::kNoPrimary && !facts.primary.empty()) silent = {facts.primary};
  for (const PeerStatus& peer : facts.peers) {
    if (peer.member && !peer.connected) silent.push_back(peer.name);
  }
  if (silent.empty()) return {};
  return wording.Say(
      MsgPattern("{} is not responding now. What is shown for it is its last report."),
      {wording.Sites(silent)});
}

void SortByValue(std::vector<const TenderInfo*>* tenders) {
  const auto value = [](const TenderInfo* one) {
    return IsDecimal(one->value) ? std::string_view(one->value) : "0";
  };
  std::ranges::stable_sort(*tenders, [&value](const TenderInfo* a, const TenderInfo* b) {
    return CompareDecimals(value(a), value(b)) > 0;
  });
}

void LinkToPackage(const LogAccess& access, const TenderInfo& tender, HtmlPage* page) {
  page->Link("package", {{"log", access.log()}, {"package", tender.package}},
             TextIn(page->language, TenderMsg(tender.Label())));
}

void LateDetails(HtmlPage* page) {
  page->Html("<p>{} ", {page->Say(MsgPattern("The details are not known yet, because this server "
                                             "has not read them in time."))});
  page->Link("./", {{"log", page->Asked("log")}, {"wait", "1"}},
             page->Say(MsgPattern("Wait for the details")));
  page->Html("</p>\n");
}

std::string NodeLine(const NodeSnapshot& node, const PageWording& wording) {
  return wording.Say(MsgPattern("Kembar {}, running for {}"),
                     {node.version, wording.Duration(node.uptime_ms)});
}

void AlarmList(const std::vector<Alarm>& alarms, bool see_all, HtmlPage* page) {
  if (alarms.empty()) return;
  std::set<std::string> listed;
  page->Html("<ul class=alarms>");
  for (const Alarm& alarm : alarms) {
    const std::string sentence = page->AlarmSentence(alarm, see_all);
    if (!listed.insert(sentence).second) continue;
    page->Html("<li>");
    page->State(SeverityOf(alarm), sentence);
  }
  page->Html("</ul>\n");
}

}  // namespace kembar
