// SPDX-License-Identifier: Apache-2.0
#include "node/http/takeover_news.h"

#include <algorithm>
#include <ranges>
#include <vector>

#include "node/service/log.h"
#include "replicator/base/join.h"
#include "replicator/base/time.h"
#include "replicator/health/recovery/recovery_text.h"
#include "replicator/log/items.h"
#include "replicator/text/file_names.h"

namespace kembar {
namespace {

Status ReadTakeoverNews(const LogAccess& access, const std::string& only, TakeoverNews* news) {
  const Store& store = *access.context.store;
  Result<TakeoverHistory> history = ReadTakeovers(store, access.log(), access.context.scope.as_of);
  news->read = history.status();
  ASSIGN_OR_RETURN(news->history, std::move(history));
  ASSIGN_OR_RETURN(const auto found, FindTakeover(store, *access.node, access.log()));
  if (!found) return {};
  if (found->time_us < access.node->wall_us - kTakeoverIsNewsUs && !access.context.others.empty())
    return {};
  news->found = found;
  news->account.safe_until_us = found->until_us;
  for (const auto& [stopped_at, takeover] : news->history.takeovers) {
    if (takeover.time_us != found->time_us) continue;
    ASSIGN_OR_RETURN(news->account, AccountForReader(access, takeover.Account(), only));
  }
  if (!found->failover) return {};
  ASSIGN_OR_RETURN(Shortfall shortfall, ShortfallOf(access, *found->failover, only));
  news->unsure = !shortfall.unknown.empty() || !shortfall.unfinished.empty();
  for (const Spoiled& one : shortfall.spoiled) {
    if (one.kind == Spoiled::Kind::kShrunk) news->lacking.insert(one.package);
    shortfall.incomplete.push_back({one.package, one.files});
  }
  // A file that was lacked at the takeover and is deleted by now does not show in its package's
  // state. So the package is listed here.
  for (const LackedFiles& one : shortfall.incomplete) {
    RETURN_IF_ERROR(access.Rules().CheckTime());
    for (const std::string& path : one.files) {
      const auto now = FindItem(store, access.log(), access.context.scope.as_of, one.package,
                                DocumentItem(path));
      if (now.status().code() != Code::kNotFound) RETURN_IF_ERROR(now.status());
      if (now.ok() && now->kind == RecordKind::kDelete) news->lacking.insert(one.package);
    }
  }
  return {};
}

using NewsFacts = nlohmann::ordered_json;

// Whether the loss names this package only for its gaps from before the disaster.
bool IsEarlierGap(const RecordedLoss& loss, const std::string& key, const RecoveryAccount& told) {
  const bool of_files = loss.kind == "missing-files" || loss.kind == "mismatch";
  return of_files && told.CountOf(key) > 0 && !told.missing.contains(key);
}

// Whether the account has all that this loss says.
bool IsInAccount(const RecordedLoss& loss, const RecoveryAccount& account) {
  uint64_t listed = 0;
  for (const std::string& package : loss.packages) {
    const bool is_listed = loss.kind == "missing-files" && account.CountOf(package) > 0;
    if (!is_listed && !IsEarlierGap(loss, package, account)) return false;
    listed += account.CountOf(package);
  }
  return listed > 0 && loss.files && listed >= *loss.files && loss.accepted_by.empty();
}

// The words and the counts of a loss may tell of any package and any file, so they are details.
struct TakeoverParts {
  const LogAccess& access;
  const PageWording& wording;
  PackageLabels labels;  // of the packages that the reader may see

  bool Sees(const std::string& package) const {
    return access.reader.SeesAll() || labels.contains(package);
  }
  std::string Text(const Msg& message) const { return TextIn(wording.language, message); }

  std::string Sentences(const RecordedLoss& loss, NewsFacts* list) const {
    constexpr size_t kPackagesNamed = 100;
    std::vector<std::string> packages(loss.packages.begin(), loss.packages.end());
    std::erase_if(packages, [this](const std::string& one) { return !Sees(one); });
    if (packages.empty() && !loss.packages.empty()) return {};
    list->push_back({{"kind", loss.kind}, {"packages", packages}});
    Msg text = Msg("Some data has not come back. The IT staff knows which.");
    if (!access.HidesNames()) {
      const auto count = [](const auto& known) { return known ? NewsFacts(*known) : NewsFacts(); };
      list->back().update({{"what", loss.what},
                           {"rows", count(loss.rows)},
                           {"files", count(loss.files)},
                           {"accepted_by", loss.accepted_by}});
      const Msg what = Capitalised(Msg::Finished(ShownPath(loss.what))),
                cost = RowsAndFilesMsg(loss.rows, loss.files);
      text = (cost.empty() ? what : Msg("{}. That concerns {}", {what, cost})) + ".";
      if (!loss.accepted_by.empty())
        text += " " + Msg("{} has accepted this loss.", {WithPlainNames(loss.accepted_by)});
    }
    if (!packages.empty())
      text += " " + Msg("The packages are: {}.", {TendersMsg(packages, labels, kPackagesNamed)});
    return Text(text);
  }

  Status OfTakeover(const TakeoverRecord& takeover, std::vector<StatementPart>* parts,
                    NewsFacts* list) const {
    StatementPart part{.heading = wording.Say(
                           MsgPattern("Takeover by {} at {}"),
                           {SiteName(takeover.site), wording.DatedTimestamp(takeover.time_us)})};
    const int64_t until_us = takeover.until_us.value_or(0);
    if (takeover.until_us) {
      part.facts.emplace_back(
          wording.Say(MsgPattern("Data brought until")),
          until_us == 0 ? wording.Say(MsgPattern("not known")) : wording.DatedTimestamp(until_us));
    }
    if (access.SeesDetails())
      part.facts.emplace_back(wording.Say(MsgPattern("Decided by")), WithPlainNames(takeover.by));
    ASSIGN_OR_RETURN(const RecoveryAccount account, AccountForReader(access, takeover.Account()));
    parts->push_back(std::move(part));
    if (takeover.until_us)
      AddLackingParts(access, wording, account, RecoveryStage::kAfterTakeover, parts);
    NewsFacts losses = NewsFacts::array();
    for (const RecordedLoss& loss : takeover.losses) {
      const std::string text = Sentences(loss, &losses);
      if (!IsInAccount(loss, takeover.Account())) parts->back().paragraphs.push_back(text);
    }
    list->push_back({{"site", takeover.site},
                     {"time", JsonTime(takeover.time_us)},
                     {"safe_until", until_us == 0 ? NewsFacts() : NewsFacts(JsonTime(until_us))},
                     {"recovery", takeover.until_us ? RecoveryJson(account) : NewsFacts()},
                     {"losses", std::move(losses)}});
    return {};
  }

  // *Late* data is what the old server holds and the takeover has not brought. A *clone* is a copy
  // of SPSE's server, such as a training server.
  StatementPart OfLate(const TakeoverHistory& whole, bool of_clones, NewsFacts* list) const {
    const TakeoverHistory history = whole.Part(of_clones);
    StatementPart part{
        .heading = wording.Say(of_clones ? MsgPattern("Data from a copy of SPSE's server")
                                         : MsgPattern("Data that came too late")),
        .columns = {wording.Say(MsgPattern("Package")),
                    wording.Say(of_clones ? MsgPattern("What differs")
                                          : MsgPattern("What came too late"))}};
    if (!access.HidesNames()) part.columns.push_back(wording.Say(MsgPattern("Stored in")));
    for (const auto& [package, late] : history.Late()) {
      if (!Sees(package)) continue;
      part.rows.push_back({package == kNoPackage ? wording.Say(MsgPattern("Outside the packages"))
                                                 : Text(TenderMsg(LabelIn(labels, package))),
                           Text(RowsAndFilesMsg(late.rows, late.files))});
      list->push_back({{"package", package}, {"rows", late.rows}, {"files", late.files}});
      if (access.HidesNames()) continue;
      part.rows.back().push_back(Join(std::vector(late.where.begin(), late.where.end()), ", "));
      list->back().update({{"names", late.names}, {"where", late.where}});
    }
    if (!part.rows.empty()) {
      part.paragraphs = {
          of_clones
              ? Text(CloneDataMsg())
              : wording.Say(MsgPattern(
                    "This data came too late for a takeover. Kembar has not entered it into SPSE. "
                    "The committee decides about it."))};
    }
    for (const Msg& sentence : history.Unexamined())
      part.paragraphs.push_back(
          Text(access.HidesNames() ? Msg("A part of the old server was not examined.") : sentence));
    return part;
  }
};

}  // namespace

// The page must come up on a bad day, so it says what it does not know.
TakeoverNews TakeoverNews::Of(const LogAccess& access, const std::string& only) {
  TakeoverNews news;
  if (const Status all = ReadTakeoverNews(access, only, &news); !all.ok()) {
    if (all.code() != Code::kTimeout)
      LogWarning("takeover_unknown log={} error=\"{}\"", access.log(), all.ToString());
    news.unsure = true;
  }
  return news;
}

// A person starts SPSE after the takeover, and the log does not show when.
std::string TakeoverNews::Headline(const PageWording& wording) const {
  return wording.Say(MsgPattern("SPSE has moved to {}."), {SiteName(found->site)});
}

std::string TakeoverNews::SendAgain(const PageWording& wording) const {
  if (found->until_us == 0) {
    return wording.Say(MsgPattern(
        "It is not known up to which time the data has arrived. Bidders must check their "
        "bids, and send again what is missing."));
  }
  std::string text =
      wording.Say(MsgPattern("Bids and other data that the old server got after {} may be missing. "
                             "Bidders must check them, and resend only what is missing."),
                  {wording.DatedTimestamp(account.CompleteUntilUs())});
  if (!account.PackagesToAsk().empty())
    text += " " + wording.Say(MsgPattern("The files that did not arrive must be sent again too."));
  return text;
}

std::string TakeoverNews::AboutPackage(const PageWording& wording, const PackageInfo& package,
                                       const PackageHistory& changes) const {
  // A package that begins with a rewrite is older: a new mapping has only given it this name.
  const bool is_newer = found && !changes.records.empty() &&
                        changes.records.begin()->second.time_us > found->time_us &&
                        !changes.records.begin()->second.rewrite;
  std::vector<std::string> sentences;
  if (found && !is_newer) sentences = {Headline(wording), SendAgain(wording)};
  const RecoveryText text = DescribeRecovery(account, {}, {});
  for (const LackingTender& one : text.list) {
    sentences.push_back(
        TextIn(wording.language, Msg("At the takeover, this package lacked {}.", {one.files})));
  }
  for (const Msg& sentence :
       ProofSentences(is_newer ? RecoveryAccount() : account, /*one_package=*/true))
    sentences.push_back(TextIn(wording.language, sentence));
  if (MayLack(package))
    sentences.push_back(
        wording.Say(MsgPattern("A file may have been lost in the takeover. Ask the IT staff.")));
  for (const TakeoverRecord& takeover : std::views::values(history.takeovers)) {
    const auto names_it = [&](const RecordedLoss& one) {
      return one.packages.contains(package.package) &&
             !IsEarlierGap(one, package.package, takeover.Account());
    };
    if (std::ranges::none_of(takeover.losses, names_it)) continue;
    sentences.push_back(
        wording.Say(MsgPattern("The takeover of {} has not brought all data of this package."),
                    {wording.DatedTimestamp(takeover.time_us)}));
  }
  if (const auto list = history.Part(/*of_clones=*/false).Late(); list.contains(package.package)) {
    const LateEntry& late = list.at(package.package);
    sentences.push_back(
        wording.Say(MsgPattern("{} of this package came too late for a takeover. Kembar has "
                               "not entered that into SPSE. The IT staff has it."),
                    {TextIn(wording.language, RowsAndFilesMsg(late.rows, late.files))}));
  }
  if (history.Part(/*of_clones=*/true).Late().contains(package.package)) {
    sentences.push_back(
        wording.Say(MsgPattern("This package was also changed on a copy of SPSE's server, such "
                               "as a training server. Those changes are not in SPSE.")));
  }
  return Join(sentences, " ");
}

Status TakeoverNews::AddParts(const LogAccess& access, const PageWording& wording,
                              const StatementOptions& options, PrintedStatement* statement,
                              nlohmann::ordered_json* facts) const {
  RETURN_IF_ERROR(read);
  const Result<LogAccess::Seen> seen = access.Tenders();
  if (!access.reader.SeesAll()) RETURN_IF_ERROR(seen.status());
  const TakeoverParts parts{access, wording, LabelsOfSeen(seen, wording.now_us)};
  (*facts)["takeovers"] = NewsFacts::array();
  (*facts)["late"] = NewsFacts::array();
  for (const auto& [stopped_at, takeover] : history.takeovers) {
    const int64_t began_us = takeover.until_us.value_or(takeover.time_us);
    if (takeover.time_us < options.from_us || (options.to_us != 0 && began_us > options.to_us))
      continue;
    // Without `until_us`, it has brought the data up to the very end.
    if (!takeover.until_us && takeover.losses.empty()) continue;
    RETURN_IF_ERROR(parts.OfTakeover(takeover, &statement->parts, &(*facts)["takeovers"]));
  }
  for (const bool of_clones : {false, true}) {
    StatementPart late = parts.OfLate(history, of_clones, &(*facts)["late"]);
    if (!late.paragraphs.empty()) statement->parts.push_back(std::move(late));
  }
  return {};
}

}  // namespace kembar
