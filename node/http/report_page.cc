// SPDX-License-Identifier: Apache-2.0
// The package statement and the outage report, for kembarctl and for the page that prints them.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "node/http/former_files.h"
#include "node/http/https_server.h"
#include "node/http/log_pages.h"
#include "node/http/takeover_news.h"
#include "node/view/outage.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/log/control.h"
#include "replicator/log/items.h"
#include "replicator/plan/shortfall.h"
#include "replicator/text/package_texts.h"

namespace kembar {
namespace {

using StatedFacts = nlohmann::ordered_json;

// A package without a schedule may have been open if it changed so shortly before the outage.
constexpr int64_t kRecentChangeUs = 30 * kDayUs;
constexpr int64_t kTakeoverEndsUs = 600'000'000;
constexpr size_t kUnscheduledListed = 100, kSpoiledListed = 100;

StatedFacts StatedTime(int64_t time_us) {
  return time_us == 0 || time_us == kOutageLasts ? StatedFacts() : StatedFacts(JsonTime(time_us));
}

void DropEmptyColumns(StatementPart* part) {
  for (auto column = std::ssize(part->columns) - 1; column >= 0; --column) {
    const auto is_empty = [column](const auto& row) { return row.begin()[column].empty(); };
    if (!std::ranges::all_of(part->rows, is_empty)) continue;
    part->columns.erase(part->columns.begin() + column);
    for (std::vector<std::string>& row : part->rows) row.erase(row.begin() + column);
  }
}

class StatementWriter : PageWording {
 public:
  StatementWriter(const LogAccess& access, const StatementOptions& options)
      : PageWording(options.language, access.node->wall_us),
        access_(access),
        options_(options),
        log_(access.node->logs.at(access.log())),
        verdict_(VerdictOf(*access.node, access.log(), NodeAlarms(*access.node))) {}

  Result<PrintedStatement> Write() {
    facts_ = {{"log", access_.log()}, {"site", access_.context.node}, {"time", JsonTime(now_us)}};
    RETURN_IF_ERROR(options_.package.empty() ? OfOutage() : OfPackage());
    out_.language = language;
    out_.office = access_.Office();
    out_.made = out_.office + ", " + DatedTimestamp(now_us);
    out_.origin = Say(MsgPattern("Made by Kembar {} at the site {} on {}, from the log {}."),
                      {access_.node->version, SiteName(access_.context.node),
                       DatedTimestamp(now_us), access_.log()});
    // The number of records would tell how much the other work units do.
    if (access_.reader.SeesAll()) {
      out_.origin +=
          Say(MsgPattern(" It is as of record {}."), {Number(access_.context.scope.as_of)});
    }
    out_.facts = JsonLine(facts_);
    return std::move(out_);
  }

 private:
  // ---- About a package -------------------------------------------------------------------------

  Status OfPackage() {
    ASSIGN_OR_RETURN(TenderInfo tender, access_.TenderOfCode(options_.package));
    ASSIGN_OR_RETURN(const std::vector<ShownDocument> documents, access_.DocumentsOf(tender));
    ASSIGN_OR_RETURN(const PackageHistory history,
                     HistoryOfPackage(*access_.context.store, access_.log(),
                                      access_.context.scope.as_of, tender.package));
    tender.last_time_us = history.last_change_us;
    const auto former = ShowFormerFiles(access_, *this, history, documents);
    const TakeoverNews takeover = TakeoverNews::Of(access_, tender.package);
    if (takeover.MayLack(tender)) tender.whole_here = false;
    out_.title = Say(MsgPattern("Statement about a tender package"));
    out_.subject = CodeOrKey(tender.Label()) + " " + tender.title;
    facts_.update({{"package", tender.package},
                   {"code", tender.Code()},
                   {"last_change", StatedTime(history.last_change_us)},
                   {"safe_until", StatedTime(verdict_.safe_until_us)}});
    const std::string codes = Join({tender.codes.rbegin(), tender.codes.rend()}, ", ");
    const PackageVerdict state = access_.Judge(tender, SitesOfPackage(access_.context, tender));
    StatementPart about{.facts = {{Say(MsgPattern("Package")), tender.title},
                                  {Say(MsgPattern("Tender code")), codes},
                                  {Say(MsgPattern("Package code")), tender.package},
                                  {Say(MsgPattern("Work unit")), UnitsText(tender)},
                                  {Say(MsgPattern("Value")), Rupiah(tender.value)},
                                  {Say(MsgPattern("Stage")), StageText(tender, now_us)},
                                  {Say(MsgPattern("State")), TextIn(language, state.word)}}};
    std::erase_if(about.facts, [](const auto& fact) { return fact.second.empty(); });
    about.paragraphs = {TextIn(language, state.sentence)};
    for (const ShownDocument& document : documents) {
      if (IsLack(document.flaw)) about.paragraphs.push_back(FlawSentence(document));
    }
    const bool gap = MayHaveGap(verdict_.safe_until_us, takeover) ||
                     std::ranges::any_of(documents, IsLack, &ShownDocument::flaw);
    about.paragraphs.insert(
        about.paragraphs.end(),
        {SiteName(TextIn(
             language, CaveatMsg(tender.assignment, tender.unchecked_documents,
                                 tender.awaits_initial_sync, tender.unassigned_documents.size()))),
         Say(MsgPattern("Rows of the database that are stored: {}. The last change came at {}."),
             {Number(tender.items), DatedTimestamp(tender.last_time_us)}),
         ReplacedSentence(*this, former), takeover.AboutPackage(*this, tender, history),
         SafeSentence(verdict_.safe_until_us, verdict_.mirrors, gap),
         access_.SilentSitesText(*this)});
    out_.parts = {std::move(about), DocumentsPart(documents)};
    FormerPart(former);
    return {};
  }

  void FormerPart(const std::vector<ShownFormerFile>& former) {
    constexpr const char* kEnds[] = {"replaced", "deleted", "left"};
    StatementPart part{
        .heading = Say(MsgPattern("Earlier versions of documents")),
        .columns = {Say(MsgPattern("Document")), Say(MsgPattern("Received")),
                    Say(MsgPattern("#Size")), Say(MsgPattern("What happened")), "`SHA-256"}};
    StatedFacts list = StatedFacts::array();
    for (const ShownFormerFile& one : former) {
      part.rows.push_back({one.name, one.received, one.size, one.end, one.sha256});
      list.push_back({{"name", one.name},
                      {"received", StatedTime(one.file.received_us)},
                      {"bytes", one.file.size},
                      {"sha256", one.sha256},
                      {"fate", kEnds[static_cast<size_t>(one.file.end)]},
                      {"ended", StatedTime(one.file.ended_us)},
                      {"came_back", StatedTime(one.file.back_us.value_or(0))}});
    }
    facts_["earlier_versions"] = std::move(list);
    if (!former.empty()) out_.parts.push_back(std::move(part));
  }

  StatementPart DocumentsPart(const std::vector<ShownDocument>& documents) {
    StatementPart part{
        .heading = Say(MsgPattern("Documents")),
        .columns = {Say(MsgPattern("Document")), Say(MsgPattern("Received")),
                    Say(MsgPattern("#Size")), Say(MsgPattern("Stored in")), "`SHA-256"}};
    part.paragraphs = {
        documents.empty()
            ? Say(MsgPattern("This package has no documents."))
            : Say(MsgPattern(
                  "\"Received\" is when Kembar first stored the file. SPSE accepted it "
                  "earlier, so this time does not show that a bid was late. SHA-256 is the "
                  "fingerprint of the file's content."))};
    StatedFacts list = StatedFacts::array();
    for (const ShownDocument& document : documents) {
      const std::vector<std::string> sites = SitesOfDocument(access_.context, document);
      const bool known = document.received_us != 0;
      const std::string hash = known ? ToHex(document.sha256) : "";
      part.rows.push_back(
          {DocumentName(document), known ? DatedTimestamp(document.received_us) : "–",
           known ? BytesText(document.size, language) : "–", WhereText(document, sites), hash});
      ShownDocument on_disk = document;
      on_disk.name.clear();
      list.push_back({{"name", DocumentName(on_disk)},
                      {"own_name", document.name},
                      {"received", StatedTime(document.received_us)},
                      {"bytes", document.size},
                      {"sha256", hash},
                      {"sites", sites},
                      {"flaw", FlawName(document.flaw)}});
    }
    if (access_.HidesNames()) part.paragraphs.push_back(Say(kNamesAreHidden));
    facts_["documents"] = std::move(list);
    return part;
  }

  // Whether something that SPSE accepted before this time may be lacking, in any package.
  bool MayHaveGap(int64_t until_us, const TakeoverNews& takeover) const {
    const auto is_earlier = [until_us](const auto& one) { return one.second.time_us < until_us; };
    return !log_.packages || log_.packages->incomplete + log_.packages->unproven > 0 ||
           verdict_.captures_rows != verdict_.captures_files || takeover.unsure ||
           (takeover.found && takeover.found->time_us < until_us) ||
           std::ranges::any_of(takeover.history.takeovers, is_earlier);
  }

  // `later`: it also says that later work may be missing.
  std::string SafeSentence(int64_t until_us, const std::vector<std::string>& sites, bool gap,
                           bool later = true) const {
    if (until_us == 0 || sites.empty()) {
      return Say(MsgPattern(
          "No recovery point is known: SPSE's data is not known to be safe at a second site."));
    }
    return Say(gap ? MsgPattern("What Kembar has recorded of SPSE up to {} is stored in {}.")
                   : MsgPattern("Everything that SPSE accepted before {} is stored in {}."),
               {DatedTimestamp(until_us), TextIn(language, InSites(sites))}) +
           (later ? " " + Say(MsgPattern("What SPSE accepted later may be missing there.")) : "");
  }

  // ---- About an outage -------------------------------------------------------------------------

  // `recorded` has the latest first.
  Result<std::optional<Outage>> FindOutage(const std::vector<Outage>& recorded) const {
    if (options_.from_us == 0) {
      auto latest = recorded.empty() ? std::nullopt : std::optional(recorded.front());
      if (options_.to_us == 0) return latest;
      if (latest && latest->start_us < options_.to_us && options_.to_us <= now_us) {
        latest->end_us = options_.to_us;
        return latest;
      }
    }
    const int64_t end_us = options_.to_us == 0 ? kOutageLasts : options_.to_us;
    if (options_.from_us <= 0 || options_.from_us >= std::min(end_us, now_us) ||
        options_.to_us > now_us) {
      return Status(Code::kInvalid,
                    Msg("an outage must begin before it ends, and neither may be in the future"));
    }
    ASSIGN_OR_RETURN(Outage outage, StatedOutage(*access_.context.store, access_.log(),
                                                 log_.local_index(), options_.from_us, end_us));
    // Records that only this site holds prove nothing about the other one.
    outage.safe_until_us = std::min(outage.safe_until_us, verdict_.safe_until_us);
    for (const Outage& one : recorded) {
      // No recovery point is known at present. That of an earlier failover still holds.
      if (verdict_.safe_until_us == 0 && outage.successor.empty() &&
          one.cause == OutageCause::kFailover && one.as_of <= outage.as_of) {
        outage.safe_until_us = one.safe_until_us;
        outage.successor = one.successor;
      }
      if (one.start_us > end_us || one.end_us < outage.start_us) continue;
      if (one.safe_until_us != 0)
        outage.safe_until_us = std::min(outage.safe_until_us, one.safe_until_us);
      outage.parts.append_range(one.parts);
    }
    return std::optional(std::move(outage));
  }

  void AddTimesOfData(const Outage& outage, bool taken_over, StatementPart* part) const {
    part->facts.emplace_back(Say(MsgPattern("Data safe until")),
                             outage.safe_until_us == 0 ? Say(MsgPattern("not known"))
                                                       : DatedTimestamp(outage.safe_until_us));
    const std::optional<FileFill>& fill = log_.fill;
    if (!taken_over || !fill || fill->begun_us < outage.start_us) return;
    part->facts.emplace_back(Say(MsgPattern("Open tenders restored")),
                             DatedTimestamp(fill->begun_us));
    part->facts.emplace_back(
        Say(MsgPattern("End of the fill with old files")),
        fill->ended ? DatedTimestamp(fill->time_us) : Say(MsgPattern("not yet")));
  }

  Status OfOutage() {
    out_.title = out_.subject = Say(MsgPattern("Outage report"));
    ASSIGN_OR_RETURN(const OutageAccount recorded,
                     access_.node->outages->Of(*access_.node, access_.log(), /*since_us=*/0));
    ASSIGN_OR_RETURN(const std::optional<Outage> found, FindOutage(recorded.outages));
    const Outage outage = found.value_or(Outage{.start_us = now_us,
                                                .end_us = now_us,
                                                .as_of = log_.local_index(),
                                                .safe_until_us = verdict_.safe_until_us});
    constexpr const char* kCauses[] = {"not-recorded",   "mirror-behind", "mirror-silent",
                                       "primary-silent", "failover",      "incident",
                                       "stated"};
    facts_.update({{"cause", found ? kCauses[static_cast<size_t>(outage.cause)] : "none"},
                   {"start", StatedTime(found ? outage.start_us : 0)},
                   {"end", StatedTime(found ? outage.end_us : 0)},
                   {"safe_until", StatedTime(outage.safe_until_us)}});
    StatementPart what;
    const TakeoverNews takeover = TakeoverNews::Of(access_);
    // The takeover belongs to this outage if the primary was lost (`left_at`), or if the outage
    // lasted until shortly before it: an incident ends just before the takeover does.
    const bool taken_over =
        found && takeover.found && outage.start_us <= takeover.found->time_us &&
        (outage.left_at != 0 || takeover.found->time_us - kTakeoverEndsUs <= outage.end_us);
    // The log does not show when SPSE ran again after a takeover, so the signer fills in the end.
    const bool by_person = options_.to_us == 0 && outage.cause != OutageCause::kStated &&
                           (taken_over || outage.cause == OutageCause::kFailover);
    facts_["end_left_to_person"] = by_person;
    if (found) what.facts = OutageFacts(outage, by_person);
    AddTimesOfData(outage, taken_over, &what);
    std::optional<RecoveryAccount> account;
    std::string later;  // an account may prove more than the recovery point does
    if (taken_over) {   // the part about that takeover has the list
      account = takeover.account;
      later = takeover.Headline(*this) + " " + takeover.SendAgain(*this);
    } else if ((outage.cause == OutageCause::kPrimarySilent && outage.left_at != 0) ||
               (outage.cause == OutageCause::kFailover && outage.lasts())) {
      account = AccountOfOutage(access_, outage).account;
      later = TextIn(language, DescribeRecovery(*account, {}, {}).later);
    }
    std::vector<std::string> sites =
        outage.successor.empty() ? verdict_.mirrors : std::vector{outage.successor};
    // A primary that was restarted meanwhile knows the recovery point only from the outage.
    if (sites.empty() && outage.cause == OutageCause::kMirrorSilent) sites = {outage.site};
    what.paragraphs = {
        found ? OutageSentences(outage) : Say(MsgPattern("Kembar has recorded no outage.")),
        outage.cause == OutageCause::kIncident
            ? Say(MsgPattern("SPSE can be restored as it was at {}."),
                  {DatedTimestamp(outage.safe_until_us)})
            : SafeSentence(outage.safe_until_us, sites, MayHaveGap(outage.safe_until_us, takeover),
                           /*later=*/later.empty()),
        later};
    facts_["recovery"] = account ? RecoveryJson(*account) : StatedFacts();
    what.paragraphs.push_back(EndSentence(outage, by_person));
    out_.parts = {std::move(what)};
    if (account && !taken_over) {
      out_.parts.push_back({.heading = Say(MsgPattern("Missing files"))});
      AddLackingParts(access_, *this, *account, RecoveryStage::kOutage, &out_.parts);
    }
    facts_["shortfall"] = nullptr;
    const auto lost = std::ranges::find_if(recorded.outages, [&outage](const Outage& one) {
      return one.left_at != 0 && one.start_us <= outage.end_us && outage.start_us <= one.end_us;
    });
    if (lost != recorded.outages.end())
      RETURN_IF_ERROR(ShortfallPart(*lost, account.value_or(RecoveryAccount())));
    RETURN_IF_ERROR(takeover.AddParts(access_, *this, options_, &out_, &facts_));
    RETURN_IF_ERROR(TendersParts(outage));
    return PresentPart();
  }

  // It says what the plan of a takeover says. Commands and facts name files, so they are details.
  // The packages that lack files are left out if the report has `listed` them already.
  Status ShortfallPart(const Outage& outage, const RecoveryAccount& listed) {
    ASSIGN_OR_RETURN(Shortfall found, ShortfallOf(access_, outage));
    const auto command_of = [this](const Spoiled& one) {
      return "sudo kembarctl " + one.Command() + (one.IsOfRows() ? "" : " --to DIR") + " --log " +
             ShellWord(access_.log());
    };
    const bool details = !access_.HidesNames();
    if (details) facts_["shortfall"] = ShortfallJson<StatedFacts>(found, command_of);
    std::erase_if(found.incomplete,
                  [&listed](const LackedFiles& one) { return listed.CountOf(one.package) > 0; });
    const PackageLabels labels = LabelsOfSeen(access_.Tenders(), now_us);
    StatementPart part{.heading = Say(MsgPattern("What a takeover does not bring")),
                       .columns = {Say(MsgPattern("Package")), Say(MsgPattern("What is spoiled")),
                                   Say(MsgPattern("Command that brings it back"))}};
    for (const Msg& sentence : ShortfallSentences(found, labels)) {
      part.paragraphs.push_back(TextIn(language, sentence));
    }
    for (const Spoiled& one : found.spoiled) {
      const Msg tender = labels.contains(one.package) ? TenderMsg(labels.at(one.package)) : Msg();
      part.rows.push_back(
          {TextIn(language, tender), TextIn(language, one.What()), details ? command_of(one) : ""});
    }
    if (part.rows.size() > kSpoiledListed) {
      part.rows.resize(kSpoiledListed);
      part.paragraphs.push_back(Say(MsgPattern("The list has the first {} of {} entries."),
                                    {Number(kSpoiledListed), Number(found.spoiled.size())}));
    }
    if (!part.rows.empty()) {
      part.paragraphs.push_back(Say(
          MsgPattern("Later changes have spoiled what was whole before. The IT staff can bring it "
                     "back. That undoes all later changes of these packages or files. This list "
                     "does not show whether it was done.")));
    }
    DropEmptyColumns(&part);
    if (!part.paragraphs.empty()) out_.parts.push_back(std::move(part));
    return {};
  }

  std::vector<std::pair<std::string, std::string>> OutageFacts(const Outage& outage,
                                                               bool by_person) const {
    const bool lasts = outage.end_us == kOutageLasts;
    const int64_t seconds =
        (lasts ? now_us : outage.end_us) / 1'000'000 - outage.start_us / 1'000'000;
    std::string duration;
    const std::pair<int64_t, MsgPattern> parts[] = {{seconds / 86'400, MsgPattern("{} d")},
                                                    {seconds / 3'600 % 24, MsgPattern("{} h")},
                                                    {seconds / 60 % 60, MsgPattern("{} min")}};
    for (const auto& [count, pattern] : parts) {
      if (count > 0) duration += Say(pattern, {std::to_string(count)}) + " ";
    }
    duration += Say(MsgPattern("{} s"), {std::to_string(std::max<int64_t>(seconds, 0) % 60)});
    std::vector<std::pair<std::string, std::string>> facts = {
        {Say(MsgPattern("Start")), DatedTimestamp(outage.start_us)},
        {Say(MsgPattern("End")),
         lasts ? Say(MsgPattern("not yet, as of {}"), {DatedTimestamp(now_us)})
               : DatedTimestamp(outage.end_us)},
        {Say(MsgPattern("Duration")), duration}};
    if (by_person) facts[1].second = facts[2].second = "……………………";
    if (outage.taken_over_us != 0) {
      facts.emplace_back(
          Say(MsgPattern("{} became the primary site"), {SiteName(outage.successor)}),
          DatedTimestamp(outage.taken_over_us));
    }
    return facts;
  }

  // Deadlines are extended by the outage, so the statement says where its end comes from.
  std::string EndSentence(const Outage& outage, bool by_person) const {
    if (outage.cause == OutageCause::kStated) return {};
    if (options_.to_us != 0)
      return Say(MsgPattern("The person who made this statement has given the end."));
    if (by_person) {
      return Say(
          MsgPattern(
              "Kembar cannot see when bidders could use SPSE again. The person who signs enters "
              "that time as the end. The tenders below are those that were open until {}."),
          {DatedTimestamp(std::min(outage.end_us, now_us))});
    }
    return outage.cause == OutageCause::kIncident
               ? Say(MsgPattern("The end is when a person closed the incident."))
               : "";
  }

  // The packages are read as they were before the outage, because schedules are moved after it.
  Status TendersParts(const Outage& outage) {
    ASSIGN_OR_RETURN(const LogAccess::Seen seen,
                     access_.Tenders(std::max<uint64_t>(outage.as_of, 1)));
    std::vector<const TenderInfo*> open, unscheduled;
    for (const TenderInfo* tender : seen.tenders) {
      if (tender->IsOpen(outage.start_us, std::min(outage.end_us, now_us))) open.push_back(tender);
      const bool recent = tender->last_time_us >= outage.start_us - kRecentChangeUs;
      if (tender->stages.empty() && recent && !tender->deleted) unscheduled.push_back(tender);
    }
    StatementPart part = TendersPart("open", open, outage.start_us);
    part.heading = Say(MsgPattern("Tenders that were open"));
    if (!access_.reader.SeesAll()) {
      part.paragraphs.push_back(
          Say(MsgPattern("Only the work units of this account are counted.")));
    }
    out_.parts.push_back(std::move(part));
    part = TendersPart("unscheduled", unscheduled, outage.start_us);
    if (part.rows.empty()) return {};
    part.heading = Say(MsgPattern("Packages whose schedule is not known"));
    part.paragraphs.push_back(Say(MsgPattern(
        "Kembar recorded data of them in the 30 days before, so they may have been open.")));
    if (part.rows.size() > kUnscheduledListed) {
      part.rows.resize(kUnscheduledListed);
      part.paragraphs.push_back(Say(MsgPattern("The {} with the greatest value are listed."),
                                    {Packages(kUnscheduledListed)}));
    }
    out_.parts.push_back(std::move(part));
    return {};
  }

  StatementPart TendersPart(const std::string& key, std::vector<const TenderInfo*> tenders,
                            int64_t time_us) {
    SortByValue(&tenders);
    const bool staged = key == "open";
    StatementPart part{.columns = {Say(MsgPattern("Code")), Say(MsgPattern("Package")),
                                   Say(MsgPattern("Work unit")), Say(MsgPattern("#Value"))}};
    if (staged) {
      part.columns.insert(part.columns.end() - 1, Say(MsgPattern("Stage, and its end")));
    }
    CountAndValue stake;
    StatedFacts list = StatedFacts::array();
    for (const TenderInfo* tender : tenders) {
      stake.Add(*tender);
      auto& row = part.rows.emplace_back(std::vector{CodeOrKey(tender->Label()), tender->title,
                                                     UnitsText(*tender), Rupiah(tender->value)});
      list.push_back({{"package", tender->package},
                      {"code", tender->Code()},
                      {"title", tender->title},
                      {"unit", UnitsText(*tender)},
                      {"value", tender->value}});
      if (!staged) continue;
      // Not null: a tender that was open during the outage has a stage that ends after its start.
      const TenderStage& stage = *tender->StageAt(time_us);
      row.insert(row.end() - 1,
                 stage.name + (stage.name.empty() ? "" : ", ") + DatedTimestamp(stage.ends_us));
      list.back().update({{"stage", stage.name}, {"stage_ends", JsonTime(stage.ends_us)}});
    }
    facts_[key] = {{"packages", stake.packages},
                   {"value", stake.value},
                   {"without_value", stake.without_value},
                   {"list", std::move(list)}};
    part.paragraphs = {tenders.empty()
                           ? Say(MsgPattern("No schedule shows an open tender."))
                           : SayWorth(MsgPattern("In all {}, worth {}."), MsgPattern("In all {}."),
                                      Packages(stake.packages), stake)};
    DropEmptyColumns(&part);
    return part;
  }

  // The verdict, and who chose the present primary, when, and why.
  Status PresentPart() {
    const bool see_all = access_.SeesDetails();
    StatementPart part{.heading = Say(MsgPattern("State when this was made"))};
    part.facts = {{SeverityWord(verdict_.severity, language), Headline(verdict_, see_all)}};
    // The first committed record of the present primary's epochs; 0: there is none.
    uint64_t index = 0;
    for (const EpochEntry& epoch : log_.history.entries()) {
      const bool present = SamePrimary(epoch.epoch, log_.history.LastEpoch());
      if (index == 0 && present && epoch.first_index <= log_.commit_index)
        index = epoch.first_index;
    }
    if (index != 0) {
      ASSIGN_OR_RETURN(const Record first,
                       ReadRecord(*access_.context.store, access_.log(), index));
      ASSIGN_OR_RETURN(const ControlState control, DecodeControl(first.payload));
      part.facts.emplace_back(
          Say(MsgPattern("Primary site")),
          Say(MsgPattern("{} is the primary site since {}"),
              {language == Language::kEnglish ? control.primary : SiteName(control.primary),
               DatedTimestamp(first.time_us)}));
      // An operator's reason may name any package. Record 1 only creates the log.
      if (see_all && index > 1) {
        part.facts.emplace_back(Say(MsgPattern("Decided by")), WithPlainNames(control.actor));
        part.facts.emplace_back(Say(MsgPattern("Reason given")), WithPlainNames(control.reason));
      }
      if (!control.assurance.empty()) {
        part.paragraphs = {
            Say(MsgPattern("The operator has assured that the silent site did not go on alone."))};
      }
      if (control.lossy) {
        part.paragraphs.push_back(
            Say(MsgPattern("The operator has accepted that data may be lost.")));
      }
    }
    if (const Msg backlog = BacklogMsg(BacklogOf(log_.proof.captures)); !backlog.empty())
      part.paragraphs.push_back(TextIn(language, backlog));
    out_.parts.push_back(std::move(part));
    return {};
  }

  const LogAccess& access_;
  const StatementOptions& options_;
  const LogFacts& log_;
  const LogVerdict verdict_;
  PrintedStatement out_;
  StatedFacts facts_;
};

// A field of the type datetime-local gives "2026-12-17T13:56". Empty: 0.
Result<int64_t> TimeOfField(std::string text) {
  if (text.empty()) return int64_t{0};
  if (text.size() <= sizeof "2026-12-17T13:56:04") std::ranges::replace(text, 'T', ' ');
  return ParseTime(text);
}

// What stands above a statement on the screen.
std::string ReportControls(const LogAccess& access, const HttpQuery& query) {
  HtmlPage page(query, access.node->wall_us);
  const auto link_with = [&](const char* name, const char* value, const std::string& text) {
    HttpQuery other = query;
    other.erase(name);
    other.emplace(name, value);
    page.Link("report", other, text);
  };
  const std::string package = page.Asked("package");
  const bool english = page.language == Language::kEnglish;
  page.Html("<aside><nav>");
  if (access.reader.account != nullptr) {
    page.Html(R"(<button onclick="{}">{}</button>)", {kPrintScript, page.Say(MsgPattern("Print"))});
  } else {  // the plain server allows no script at all
    page.Html("{}", {page.Say(MsgPattern("Print this with your browser."))});
  }
  page.Link(package.empty() ? "./" : "package", {{"log", access.log()}, {"package", package}},
            page.Say(MsgPattern("Back")));
  link_with("format", "markdown", page.Say(MsgPattern("Download as Markdown")));
  link_with("lang", english ? "id" : "en", english ? "Bahasa Indonesia" : "English");
  page.LogoutButton(access.reader.account);
  page.Html("</nav>");
  if (package.empty()) {
    page.BeginDetails(page.Say(MsgPattern("Give the times yourself")));
    page.TimesForm();
    page.EndDetails();
  }
  return page.html() + "</aside>\n";
}

Result<HttpAnswer> WriteReport(const NodeSnapshot& snapshot, const HttpQuery& query,
                               const PackageReader& packages) {
  ASSIGN_OR_RETURN(const LogAccess access,
                   LogAccess::Open(snapshot, packages, Parameter(query, "log")));
  StatementOptions options{Parameter(query, "package"), LanguageOfQuery(query)};
  ASSIGN_OR_RETURN(options.from_us, TimeOfField(Parameter(query, "from")));
  ASSIGN_OR_RETURN(options.to_us, TimeOfField(Parameter(query, "to")));
  ASSIGN_OR_RETURN(const PrintedStatement statement, MakeStatement(access, options));
  if (Parameter(query, "format") == "markdown") {
    return HttpAnswer{.body = StatementMarkdown(statement), .type = "text/markdown; charset=utf-8"};
  }
  return HttpAnswer{.body = StatementHtml(statement, ReportControls(access, query)),
                    .type = "text/html; charset=utf-8"};
}

}  // namespace

Result<PrintedStatement> MakeStatement(const LogAccess& access, const StatementOptions& options) {
  return StatementWriter(access, options).Write();
}

HttpAnswer RenderReport(const NodeSnapshot& snapshot, const HttpQuery& query,
                        const PackageReader& packages) {
  Result<HttpAnswer> report = WriteReport(snapshot, query, packages);
  return report.ok() ? *std::move(report) : RenderFailure(query, report.status(), packages.account);
}

}  // namespace kembar
