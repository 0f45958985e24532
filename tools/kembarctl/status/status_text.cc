// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/status/status_text.h"

#include <absl/strings/str_join.h>
#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "node/service/reader_clock.h"
#include "node/service/wrap_text.h"
#include "replicator/base/escape.h"
#include "replicator/health/alarms/place_alarms.h"
#include "replicator/health/alarms/site_contacts.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/health/recovery/recovery_text.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/text/file_names.h"
#include "tools/common/status/next_steps.h"
#include "tools/kembarctl/terminal/format.h"
#include "tools/kembarctl/terminal/lines.h"
#include "tools/kembarctl/terminal/screen.h"

namespace kembar::ctl {
namespace {

constexpr size_t kAlarmsShown = 6;

// Says what happened. It explains the alarms in `covered`, so they are not listed.
struct Summary {
  std::string verdict;  // without the severity
  std::vector<std::string> lines;
  std::set<Condition> covered;
  std::set<const common::AlarmRow*> quoted;     // nor are these, which it has word for word
  std::optional<StatusRecovery> recovery = {};  // as far as the status of the nodes tells it
  std::string recovery_point = {};  // among the lines; the account of an outage replaces it
};

// What a low screen has space for.
struct StatusSpace {
  bool is_cut = false;  // then the gaps that people have accepted are left out
  size_t rows = SIZE_MAX;
  size_t tenders = kTendersListed;
};

const common::NodeRow* FindRow(const common::LogView& view, const std::string& name) {
  const auto row = std::ranges::find(view.nodes, name, &common::NodeRow::name);
  return row == view.nodes.end() ? nullptr : &*row;
}

std::string Silence(const common::NodeRow& row) {
  if (!row.last_contact_us) return Say("{} is not responding", {SiteName(row.name)});
  return Say("{} has not responded since {}",
             {SiteName(row.name), TimestampMsg(*row.last_contact_us)});
}

Summary ExplainSafe(const common::LogView& view) {
  LogVerdict verdict = view.verdict;  // with the sites in the order of the table
  std::ranges::stable_sort(verdict.sites, {}, [&view](const SiteProof& site) {
    return std::ranges::find(view.nodes, site.name, &common::NodeRow::name);
  });
  Summary summary{.verdict = Printable(VerdictSentence(verdict, ReaderNowUs(), ReaderLanguage()))};
  if (view.verdict.safe) summary.lines = {Say("There is nothing to do.")};
  return summary;
}

// Adds the recovery point, if one is known.
Summary WithRecoveryPoint(const common::LogView& view, Summary summary) {
  summary.recovery_point =
      Printable(common::RecoveryPointSummary(view, ReaderNowUs(), ReaderLanguage()));
  if (!summary.recovery_point.empty())
    summary.lines.insert(summary.lines.begin(), summary.recovery_point);
  return summary;
}

Summary ExplainTwoPrimaries(const common::LogView& view, const std::string& other) {
  return {.verdict = Say("there are two primary sites, {} and {}",
                         {SiteName(view.primary), SiteName(other)}),
          .lines = {Say("Nothing is lost: each keeps what it accepted. But the two grow apart."),
                    Say("What one site lacks can be added again later, from quarantine.")},
          .covered = {Condition::kSecondPrimary, Condition::kFailoverUnfinished}};
}

Summary ExplainLostPrimary(const common::NodeRow& primary, const common::NodeRow& mirror) {
  Summary summary{
      .verdict = Silence(primary),
      .covered = {Condition::kNoPrimary, Condition::kNeededNodeSilent, Condition::kNodeSilent,
                  Condition::kBehind, Condition::kFarBehind, Condition::kLagUnknown}};
  if (!mirror.data_to_us) return summary;
  summary.recovery = StatusRecovery{{.safe_until_us = *mirror.data_to_us}, mirror.name};
  return summary;
}

Summary ExplainLostMirror(const common::LogView& view, const common::NodeRow& mirror) {
  Summary summary{.verdict = Silence(mirror),
                  .covered = {Condition::kStalled, Condition::kSolo, Condition::kNeededNodeSilent,
                              Condition::kNodeSilent, Condition::kLagUnknown, Condition::kBehind,
                              Condition::kFarBehind, Condition::kLeftOut}};
  if (!mirror.data_to_us) return WithRecoveryPoint(view, std::move(summary));
  summary.lines = {Say("What SPSE accepted after {} is in {} only, for now.",
                       {TimestampMsg(*mirror.data_to_us), SiteName(view.primary)})};
  return summary;
}

// The alarm or the note in the reader's language, with the sites that raise it.
std::string AlarmOf(const common::AlarmRow& row, const common::LogView& view) {
  std::string text = Say(Msg::Finished(row.text));
  if (row.alarm) {
    Alarm alarm = *row.alarm;
    const auto& fields = InfoOf(alarm.condition).fields;
    for (size_t i = 0; i < alarm.values.size(); ++i) {
      std::string& value = alarm.values[i];
      if (FindRow(view, value) != nullptr) value = SiteName(value);
      if (i < fields.size() && fields.begin()[i] == Field::kExamples) value = ShownPath(value);
    }
    text = Say(NoteMsg(alarm, LabelSource::Ask(PackagesInNote(alarm))));
  }
  // An alarm that all sites raise needs no site names, and neither does one that begins with its
  // site.
  const bool everywhere = row.nodes.empty() || text.starts_with(Say(InSites(row.nodes)) + " ") ||
                          row.nodes.size() == view.nodes.size();
  return Printable(everywhere ? text : Say(InSites(row.nodes)) + ": " + text);
}

// A situation is one cause, with the alarms that it explains, the worst first.
Summary Explain(const common::LogView& view, const Situation& situation) {
  using enum Situation::Kind;
  const common::AlarmRow& worst = view.alarms[situation.alarms.front()];
  // Not null for kPrimaryAway and kMirrorAway: situation_sites.cc makes these only for one of the
  // sites in `view.nodes`.
  const common::NodeRow* const site = FindRow(view, situation.site);
  const common::NodeRow* const mirror = common::BestMirror(view);
  if (situation.cause == Condition::kSecondPrimary)
    return ExplainTwoPrimaries(view, situation.site);
  if (situation.kind == kPrimaryLostData) {
    return WithRecoveryPoint(view,
                             {.verdict = Say("the primary site {} responds, but has lost its data",
                                             {SiteName(situation.site)}),
                              .covered = {Condition::kNoPrimary, Condition::kLagUnknown}});
  }
  if (situation.kind == kPrimaryAway && mirror != nullptr)
    return ExplainLostPrimary(*site, *mirror);
  if (situation.kind == kMirrorAway && worst.severity == Severity::kCritical)
    return ExplainLostMirror(view, *site);
  Summary summary{.verdict = AlarmOf(worst, view), .quoted = {&worst}};
  if (situation.cause == Condition::kVersionsDiffer)
    summary.covered = {Condition::kVersionsDiffer, Condition::kNoPrimary, Condition::kLagUnknown};
  return WithRecoveryPoint(view, std::move(summary));
}

// If SPSE is blocked, that comes first. What is wrong with the sites follows.
Summary Summarise(const common::LogView& view, const std::vector<Situation>& situations) {
  if (situations.empty()) return ExplainSafe(view);
  if (situations.size() == 1 || !situations[0].Has(trait::kBlocksSpse))
    return Explain(view, situations[0]);
  Summary summary = Explain(view, situations[1]);
  const common::AlarmRow& first = view.alarms[situations[0].alarms.front()];
  const Severity severity = view.alarms[situations[1].alarms.front()].severity;
  const std::string other = std::exchange(summary.verdict, AlarmOf(first, view));
  summary.lines.insert(summary.lines.begin(),
                       SeverityWord(severity, ReaderLanguage()) + ": " + other + ".");
  summary.quoted.insert(&first);
  return summary;
}

std::string OtherAlarms(const common::LogView& view, const Summary& summary) {
  std::string text;
  size_t shown = 0;
  for (const common::AlarmRow& row : view.alarms) {
    const bool is_verdict = summary.quoted.contains(&row);
    if (is_verdict || (row.alarm && summary.covered.contains(row.alarm->condition))) continue;
    const bool is_urgent = row.alarm && row.alarm->Has(trait::kIncident | trait::kBlocksSpse);
    if (!is_urgent && ++shown > kAlarmsShown) continue;
    text += SeverityWord(row.severity, ReaderLanguage()) + ": " + AlarmOf(row, view) + ".\n";
  }
  if (shown <= kAlarmsShown) return text;
  const std::string more = FormatCount(shown - kAlarmsShown);
  return text + Say("{} more: {}", {more, "kembarctl --output json status"}) + "\n";
}

std::string AccountOfStatus(const common::LogView& view, const StatusRecovery& recovery,
                            const StatusSpace& space) {
  RecoveryStyle style{
      .stage = recovery.taken_over_us == 0 ? RecoveryStage::kOutage : RecoveryStage::kAfterTakeover,
      .site = recovery.site,
      .now_us = ReaderNowUs(),
      .taken_over_us = recovery.taken_over_us,
      .tenders_max = space.tenders};
  if (space.is_cut) style.files_max = style.earlier_max = 2;
  std::vector<std::string> packages = recovery.account.Packages();
  packages.append_range(std::views::keys(recovery.account.earlier));
  RecoveryText text = DescribeRecovery(recovery.account, LabelSource::Ask(packages), style);
  if (!recovery.command.empty()) text.count = LateAccountMsg(recovery.command);
  return Say(RecoveryLines(text, Msg("See all: {}", {ReportCommand(view, recovery.site)})));
}

bool IsAcceptedGap(const common::AlarmRow& row) {
  return row.alarm && !row.alarm->accepted_by.empty();
}

// Whether the account tells of all files that this alarm or note is about. Each has one subject.
bool IsToldByAccount(const common::AlarmRow& row, const RecoveryAccount& account) {
  if (!row.alarm || row.alarm->subjects.empty()) return false;
  if (row.alarm->condition == Condition::kFilesMissing && !IsAcceptedGap(row))
    return row.alarm->subjects.size() <= account.CountOf(kNoPackage);
  if (row.alarm->condition != Condition::kPackagesIncomplete) return false;
  uint64_t told = 0;
  for (const std::string& package : SubjectNames(row.alarm->subjects)) {
    // An accepted gap must not hide a new loss of its package.
    const uint64_t accepted =
        account.accepted.contains(package) ? account.accepted.at(package).count : 0;
    const uint64_t files = IsAcceptedGap(row) ? accepted : account.CountOf(package) - accepted;
    if (files == 0) return false;
    told += files;
  }
  return row.alarm->subjects.size() <= told;
}

// Each site accepts a gap for itself, but it is one gap.
std::vector<common::AlarmRow> WithEachGapOnce(const std::vector<common::AlarmRow>& notes) {
  const auto names = [](const common::AlarmRow& row) {
    const std::vector<std::string> all = SubjectNames(row.alarm->subjects);
    return std::set<std::string>(all.begin(), all.end());
  };
  const auto add = [](const std::string& more, const char* between, std::string* text) {
    if (*text != more) *text += between + more;
  };
  std::vector<common::AlarmRow> rows;
  for (const common::AlarmRow& note : notes) {
    const auto same = std::ranges::find_if(rows, [&](const common::AlarmRow& row) {
      return IsAcceptedGap(note) && IsAcceptedGap(row) && row.id == note.id &&
             row.alarm->source == note.alarm->source && row.alarm->values == note.alarm->values &&
             names(row) == names(note);
    });
    if (same == rows.end()) {
      rows.push_back(note);
      continue;
    }
    for (const std::string& node : note.nodes) {
      if (std::ranges::count(same->nodes, node) == 0) same->nodes.push_back(node);
    }
    add(note.alarm->accepted_by, ", ", &same->alarm->accepted_by);
    add(note.alarm->reason, "; ", &same->alarm->reason);
  }
  return rows;
}

std::string NoteLines(const common::LogView& view, const StatusSpace& space) {
  std::string text;
  for (const common::AlarmRow& row : WithEachGapOnce(view.notes)) {
    if (!space.is_cut || !IsAcceptedGap(row)) text += Say("Note: {}.", {AlarmOf(row, view)}) + "\n";
  }
  for (const common::NodeRow& row : view.nodes) {
    if (row.trusted_only_at.empty()) continue;
    text += Say("Note: this is the verdict of {}, because this server does not trust the CA of {}.",
                {SiteName(row.trusted_only_at), SiteName(row.name)}) +
            "\n";
  }
  return text;
}

std::string TimeLeftLine(int64_t left_s) {
  return left_s <= 0 ? "" : Say(TimeLeftMsg(left_s)) + "\n";
}

// What the captures and the sites that are being filled still have to do.
std::string LeftToCopyLines(const common::LogView& view) {
  std::string text;
  for (const PartProof& copy : view.initial_syncs) {
    text += Printable(Say("The initial sync of {} has {} left.",
                          {copy.name, BytesMsg(copy.backlog.bytes)})) +
            "\n" + TimeLeftLine(copy.backlog.seconds);
  }
  const Msg backlog = BacklogMsg(BacklogOf(view.captures));
  if (view.initial_syncs.empty() && !backlog.empty()) text += Say(backlog) + "\n";
  for (const common::NodeRow& row : view.nodes) {
    if (!row.documents || row.documents->left_bytes() == 0) continue;
    const v1::DocumentsHeld& held = *row.documents;
    if (view.verdict.safe && held.missing() <= kDocumentsUnderWayMax) continue;
    text += Printable(
                Say("{} still lacks {} {document|documents}, with up to {} left to copy.",
                    {SiteName(row.name), CountMsg(held.missing()), BytesMsg(held.left_bytes())})) +
            "\n" + TimeLeftLine(held.left_s());
  }
  return text;
}

// The site whose count is shown: the primary, or else the mirror with the most records. But a
// mirror knows slightly earlier that it has caught up, and the verdict takes its word, too.
const common::NodeRow* CountingSite(const common::LogView& view) {
  const common::NodeRow* const primary = FindRow(view, view.primary);
  const common::NodeRow* const mirror = common::BestMirror(view);
  if (primary == nullptr || !primary->packages) return mirror;
  if (mirror == nullptr || !mirror->packages || !view.verdict.safe) return primary;
  // If one mirror suffices and this one is a member (`counts`), what it holds is safe. Its count is
  // taken only if it differs in nothing but the primary's packages at risk, which it has whole.
  const bool speaks_for_both = view.config.sync_mirrors() <= 1 && mirror->counts &&
                               mirror->commit_index == primary->commit_index;
  const v1::PackageTotals &first = *primary->packages, &second = *mirror->packages;
  const bool confirms = !second.outdated() && first.at_risk() > 0 && second.at_risk() == 0 &&
                        second.incomplete() == first.incomplete() &&
                        second.complete() + second.unproven() ==
                            first.complete() + first.unproven() + first.at_risk();
  return speaks_for_both && confirms ? mirror : primary;
}

Cells PackageCountCells(const std::string& title, const v1::PackageTotals& count,
                        bool has_primary) {
  std::vector<std::string> others;
  const auto add = [&others](uint64_t number, MsgPattern text) {
    if (number > 0) others.push_back(Say(Msg(text, {CountMsg(number)})));
  };
  add(count.incomplete(), MsgPattern("{} incomplete"));
  add(count.at_risk(), MsgPattern("{} perhaps at one site only"));
  add(count.unproven(), MsgPattern("{} unproven"));
  add(count.arriving(),
      has_primary ? MsgPattern("{} arriving") : MsgPattern("{} without {its|their} newest files"));
  return {title, Say("{} complete", {CountMsg(count.complete())}), absl::StrJoin(others, ", "), ""};
}

// A site that counts more incomplete packages raises its alarm by that number, so it is shown too.
void AddPackageCounts(const common::LogView& view, std::vector<Cells>* table) {
  const common::NodeRow* const counter = CountingSite(view);
  if (counter == nullptr || !counter->packages) return;
  const auto add = [&](const std::string& title, const v1::PackageTotals& count) {
    table->push_back(PackageCountCells(title, count, view.state != v1::LOG_STATE_NO_PRIMARY));
    if (view.state == v1::LOG_STATE_SOLO && count.at_risk() > 0)
      table->back()[1] = Say("{} at two sites", {CountMsg(count.complete())});
    if (IsCountUnknown(common::UnheardSite(view) != nullptr, count.complete(),
                       count.at_risk() + count.unproven()))
      table->back()[1] = Say("not known");
    if (count.outdated()) {
      table->push_back({"", "", Say("this count is out of date"), ""});
    } else if (view.verdict.safe && count.at_risk() > 0) {  // that site may not know it yet
      table->push_back({"", "", Say("this count is out of date, or has newer data"), ""});
    }
  };
  add(Say("Packages"), *counter->packages);
  for (const common::NodeRow& row : view.nodes) {
    if (row.packages && row.packages->incomplete() > counter->packages->incomplete()) {
      add(Say("Packages in {}", {SiteName(row.name)}), *row.packages);
    }
  }
}

// A restarted primary has the role of a mirror until its mirrors confirm it.
common::NodeRole RoleOfSite(const common::LogView& view, const common::NodeRow& row) {
  const bool resumes = row.role == common::NodeRole::kMirror && row.name == view.primary &&
                       view.state != v1::LOG_STATE_NO_PRIMARY;
  return resumes ? common::NodeRole::kPrimary : row.role;
}

// The sites, the captures, the packages and the last drill, in four columns.
std::vector<Cells> Facts(const common::LogView& view) {
  static constexpr MsgPattern kRoles[] = {MsgPattern("unknown"), MsgPattern("primary site"),
                                          MsgPattern("mirror site"), MsgPattern("left out"),
                                          MsgPattern("removed")};  // as NodeRole
  std::vector<Cells> table;
  for (const common::NodeRow& row : view.nodes) {
    Msg silent = row.linked ? Msg("is not responding here") : Msg("is not responding");
    if (row.IsVouchedFor()) silent = Msg("was not asked");
    table.push_back(
        {SiteName(row.name), Say(kRoles[static_cast<size_t>(RoleOfSite(view, row))]),
         row.data_to_us ? Say("data up to {}", {TimestampMsg(*row.data_to_us)}) : "",
         row.reachable ? "" : Say(row.versions_differ ? Msg("has another version") : silent)});
  }
  for (const v1::SourceStatus& source : view.sources) {
    if (source.retired()) continue;
    const std::string& name = source.source();
    const bool files = name.starts_with(kDocumentsSources);
    table.push_back({Say(files ? Msg("Documents") : Msg("Database")),
                     name.substr(name.find('/') + 1),
                     Say("sent {} ago", {DurationMsg(source.silent_ms())}),
                     Say(LastWriteMsg(common::LastWriteOf(view, name), ReaderNowUs()))});
  }
  for (const Evidence& one : view.verdict.evidence) {
    if (!one.name.starts_with(kStandbyPrefix)) continue;
    table.push_back({Say("Warm standby"), Printable(one.name.substr(sizeof kStandbyPrefix - 1)),
                     Say(one.ok ? Msg("works") : Msg("does not work")), ""});
  }
  AddPackageCounts(view, &table);
  if (const Drill& last = view.drills.last; last.time_us != 0) {
    const std::string age = DurationText((ReaderNowUs() - last.time_us) / 1'000, ReaderLanguage());
    table.push_back({Say("Restore drill"), Say(DrillResultMsg(last)), Say("{} ago", {age}), ""});
  }
  for (const Evidence& one : view.verdict.evidence) {
    if (!one.name.starts_with(kArchivePrefix)) continue;
    table.push_back({Say("Archive"), Printable(one.name.substr(sizeof kArchivePrefix - 1)),
                     one.time_us == 0 ? "" : Say("data up to {}", {TimestampMsg(one.time_us)}),
                     one.ok ? "" : Say("does not work")});
  }
  return table;
}

// All that follows the verdict, up to the table.
std::string ExplanationText(const common::LogView& view, const Summary& summary,
                            const StatusSpace& space) {
  const std::optional<StatusRecovery>& recovery = summary.recovery;
  const bool in_outage = recovery && recovery->taken_over_us == 0;
  std::string text;
  for (const std::string& line : summary.lines) {
    if (!in_outage || line != summary.recovery_point) text += line + "\n";
  }
  if (in_outage) text += AccountOfStatus(view, *recovery, space);
  text += OtherAlarms(view, summary) + LeftToCopyLines(view) + NoteLines(view, space);
  if (recovery && !in_outage) text += "\n" + AccountOfStatus(view, *recovery, space);
  return text;
}

std::string LogOption(const common::LogView& view) {
  return view.names_log ? " --log " + ShellWord(view.log) : "";
}

std::string FactsText(const common::LogView& view, const StatusSpace& space) {
  std::string title = Say("Log {}, {}", {view.log, TimestampMsg(ReaderNowUs(), 0)});
  if (space.is_cut)
    title = Say("{}. Details: {}", {title, "kembarctl status" + LogOption(view) + " | more"});
  std::vector<Cells> rows = Facts(view);
  rows.resize(std::min(rows.size(), space.rows));
  return "\n" + title + "\n" + FoldedTableText(rows, TerminalWidth());
}

// What is dropped first: the accepted gaps, the last rows of the table, all sites at once, and then
// the tenders with the latest deadlines.
std::vector<StatusSpace> ShrinkingSpaces(const common::LogView& view) {
  std::vector<StatusSpace> spaces = {{}};
  for (size_t rows = Facts(view).size(); rows > 0 && rows >= view.nodes.size(); --rows)
    spaces.push_back({.is_cut = true, .rows = rows});
  for (size_t fewer = 0; fewer <= kTendersListed; ++fewer)
    spaces.push_back({.is_cut = true, .rows = 0, .tenders = kTendersListed - fewer});
  return spaces;
}

// One line stays free for the shell's prompt.
bool FitsScreen(const std::string& text) {
  const size_t lines = LinesOf(STDOUT_FILENO);
  return lines == 0 ||
         std::cmp_less(std::ranges::count(WrapText(text, TerminalWidth()), '\n'), lines);
}

// Returns the plugin's performance data. Labels are quoted because of hyphens. U means unknown.
std::string Figures(const common::LogView& view, const common::AlarmThresholds& limits) {
  // A limit that is not set stays empty.
  const auto limit = [](double value) { return value > 0 ? FormatTenths(value) : ""; };
  size_t answering = 0;
  uint64_t quarantines = 0;
  std::string text;
  for (const common::NodeRow& row : view.nodes) {
    answering += row.reachable ? 1 : 0;
    quarantines += row.quarantines;
    // Only mirrors have a lag: the members (`counts`), and those that are left out.
    if (row.name == view.primary || (!row.counts && row.role != common::NodeRole::kLeftOut))
      continue;
    text += fmt::format(
        " 'lag_seconds_{0}'={1};{2:.1f};{3:.1f};0 'lag_records_{0}'={4};;;0 "
        "'lag_bytes_{0}'={5};;;0",
        row.name, row.lag_seconds ? FormatTenths(*row.lag_seconds) + "s" : "U", limits.warn_lag_s,
        limits.crit_lag_s, row.lag_records ? std::to_string(*row.lag_records) : "U",
        row.lag_bytes ? std::to_string(*row.lag_bytes) + "B" : "U");
  }
  for (const v1::SourceStatus& source : view.sources) {
    if (source.retired()) continue;
    text += " 'age_" + source.source() + "'=" + FormatTenths(common::AgeSeconds(source)) + "s;" +
            limit(limits.warn_source_s) + ";" + limit(limits.crit_source_s) + ";0";
  }
  if (const Drill& last = view.drills.last; last.time_us != 0) {
    text +=
        " 'drill_age'=" + FormatTenths(static_cast<double>(ReaderNowUs() - last.time_us) / 1e6) +
        "s;;;0";
  }
  return fmt::format("'commit_index'={}c 'nodes_reachable'={};;;0;{} 'epoch'={} 'quarantines'={}",
                     view.commit_index, answering, view.nodes.size(), EpochNumber(view.epoch),
                     quarantines) +
         text;
}

}  // namespace

std::string ReportCommand(const common::LogView& view, const std::string& site) {
  return "kembarctl report --at " + ShellWord(site) + LogOption(view);
}

std::string StatusText(const common::LogView& given,
                       const std::optional<StatusRecovery>& recovery) {
  const std::vector<Situation> situations = common::SituationsIn(given);
  // What the account tells is not repeated. If such an alarm is the verdict, it names nothing.
  const auto is_told = [&](const auto& row) {
    return recovery && IsToldByAccount(row, recovery->account);
  };
  common::LogView view = given;
  std::erase_if(view.notes, is_told);
  std::set<const common::AlarmRow*> told;
  for (common::AlarmRow& row : view.alarms) {
    if (!is_told(row)) continue;
    told.insert(&row);
    row.alarm->subjects.clear();
  }
  Summary summary = Summarise(view, situations);
  summary.quoted.merge(told);
  if (recovery) summary.recovery = recovery;
  const std::string verdict =
      SeverityWord(common::WorstOf(view), ReaderLanguage()) + ": " + summary.verdict + ".\n";
  const auto within = [&](const StatusSpace& space) {
    return verdict + ExplanationText(view, summary, space) + FactsText(view, space);
  };
  if (situations.empty()) return within({});
  const std::string steps = "\n" + Say(common::StepsText(NextSteps(situations)));
  for (const StatusSpace& space : ShrinkingSpaces(view)) {
    if (std::string text = within(space) + steps; FitsScreen(text)) return text;
  }
  return within({}) + "\n" + verdict + steps;  // the first line leaves the screen
}

std::string PluginLine(Severity severity, std::string text, const std::string& figures) {
  static constexpr const char* kNames[] = {"OK", "WARNING", "CRITICAL", "UNKNOWN"};
  // The plugin format reserves '|' and line breaks.
  std::ranges::replace(text, '|', '/');
  return std::string("KEMBAR ") + kNames[static_cast<int>(severity)] + " - " + Printable(text) +
         (figures.empty() ? "" : " | " + figures);
}

std::string CheckLine(const common::LogView& view, const common::AlarmThresholds& limits) {
  std::string text;
  for (const common::AlarmRow& alarm : view.alarms) {
    if (!text.empty()) text += "; ";
    if (!alarm.nodes.empty()) text += absl::StrJoin(alarm.nodes, " and ") + ": ";
    text += alarm.text;
  }
  if (view.verdict.safe) {
    text = "log " + view.log + " is safe, " + std::to_string(view.commit_index) +
           " records are stored at all sites";
  }
  if (view.verdict.SafeUntil() != 0) {
    text += "; data up to " + FormatTime(view.verdict.safe_until_us) + " is in " +
            absl::StrJoin(view.verdict.mirrors, " and ");
  }
  if (view.verdict.captures_nothing) text += "; the log captures nothing";
  return PluginLine(common::WorstOf(view), text, Figures(view, limits));
}

}  // namespace kembar::ctl
