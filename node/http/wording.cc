// SPDX-License-Identifier: Apache-2.0
#include "node/http/wording.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/join.h"
#include "replicator/base/time.h"
#include "replicator/schema/identity.h"
#include "replicator/schema/items.h"
#include "replicator/text/package_texts.h"

namespace kembar {
namespace {

// Stands for a value that is left out, until the sentence is whole.
constexpr char kLeftOutValue[] = "\1";

// Replaces the values that are messages of programs. Returns whether there was one.
bool LeaveOutProgramMessages(Alarm* alarm) {
  bool found = false;
  auto value = alarm->values.begin();
  for (const Field field : InfoOf(alarm->condition).fields) {
    if (value == alarm->values.end()) break;
    if ((field == Field::kReason || field == Field::kDetails) && !value->empty()) {
      *value = kLeftOutValue;
      found = true;
    }
    ++value;
  }
  return found;
}

std::string WithoutLeftOut(std::string text) {
  for (const auto& [from, to] : {std::pair(": \1", ""), {" (\1)", ""}, {"\1", "…"}}) {
    const std::string_view gone = from;
    for (size_t at = text.find(gone); at != std::string::npos; at = text.find(gone)) {
      text.replace(at, gone.size(), to);
    }
  }
  return text;
}

bool RevealsNoPackage(const Alarm& alarm) {
  const auto is_left_out = [](const std::string& value) { return value == kLeftOutValue; };
  return alarm.Has(trait::kPublic) || std::ranges::all_of(alarm.values, is_left_out);
}

std::string IncidentSentence(const Alarm& alarm, bool see_all, const PageWording& wording) {
  const bool vanished = alarm.condition == Condition::kRowsVanished;  // it has no such time
  std::string text = wording.Say(
      vanished ? MsgPattern("SPSE's database is damaged. Kembar keeps the rows that it has lost.")
               : MsgPattern("SPSE has lost much data at once."));
  const std::string value = PlainNumber(alarm.Get(Field::kWorth));
  if (uint64_t packages = 0;
      see_all && ReadNumber(alarm.Get(Field::kPackages), &packages) && packages > 0) {
    text +=
        wording.SayWorth(MsgPattern(" It concerns {} worth {}."), MsgPattern(" It concerns {}."),
                         wording.Packages(packages), {packages, value});
  }
  const Result<int64_t> good_us = ParseTime(alarm.Get(Field::kLastGood));
  if (vanished || !good_us.ok()) return text;
  return text + wording.Say(MsgPattern(" The last good recovery point is {}."),
                            {wording.Timestamp(*good_us)});
}

}  // namespace

std::string PageWording::Count(uint64_t count, const MsgPattern& things) const {
  return Fill("{} " + std::string(PatternIn(language, things)), {Number(count)});
}

std::string PageWording::Worth(const CountAndValue& stake) const {
  const std::string sum = Rupiah(stake.value);
  return sum.empty() || stake.without_value == 0 ? sum : Say(MsgPattern("at least {}"), {sum});
}

std::string PageWording::SayWorth(const MsgPattern& with, const MsgPattern& without,
                                  const std::string& count, const CountAndValue& stake) const {
  const std::string worth = Worth(stake);
  return worth.empty() ? Say(without, {count}) : Say(with, {count, worth});
}

std::string PageWording::Day(int64_t time_us) const {
  const std::string timestamp = DatedTimestamp(time_us);
  // Cuts the text after the year. `sizeof` counts one more than the digits, for the leading blank.
  return timestamp.substr(0, timestamp.find(FormatTime(time_us, " %Y ")) + sizeof "2026");
}

std::string PageWording::Sites(const std::vector<std::string>& nodes) const {
  std::string text;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (i > 0) text += i + 1 < nodes.size() ? ", " : Say(MsgPattern(" and "));
    text += SiteName(nodes[i]);
  }
  return text;
}

std::string PageWording::Part(const std::string& name) const {
  if (name.find(' ') != std::string::npos) return name;
  if (name.starts_with(kDatabaseSources)) return Say(MsgPattern("SPSE's database"));
  if (name.starts_with(kDocumentsSources)) {
    return Say(MsgPattern("SPSE's folder of documents"));
  }
  if (!name.starts_with(kStandbyPrefix)) return name;
  return name.ends_with("/documents") ? Say(MsgPattern("of the documents"))
                                      : Say(MsgPattern("of the database"));
}

std::string PageWording::AlarmSentence(Alarm alarm, bool see_all) const {
  if (alarm.Has(trait::kIncident)) return IncidentSentence(alarm, see_all, *this);
  alarm = WithoutFileNames(std::move(alarm));
  const int64_t since_us = std::exchange(alarm.since_us, 0);
  const std::string source = std::exchange(alarm.source, {});
  LeaveOutProgramMessages(&alarm);
  for (std::string& value : alarm.values) value = Part(value);
  std::string text = WithPlainNames(WithoutLeftOut(AlarmText(alarm, language)));
  if (!see_all && !RevealsNoPackage(alarm)) {
    text = Say(MsgPattern("the IT staff must look at a problem"));
    if (alarm.condition == Condition::kNotProtectedYet) {
      text = Say(MsgPattern("not protected yet: the initial sync is not finished"));
    }
    return SiteName(text) + ".";
  }
  if (source.starts_with(kDatabaseSources) || source.starts_with(kDocumentsSources)) {
    text = Part(source) + ": " + text;
  }
  if (since_us != 0 && alarm.condition == Condition::kNoPrimary) {
    text = Say(MsgPattern("the primary site has not responded since {}"), {Timestamp(since_us)});
  } else if (since_us != 0) {
    text += " " + Say(MsgPattern("since {}"), {Timestamp(since_us)});
  }
  return SiteName(text) + ".";
}

std::string PageWording::Headline(const LogVerdict& verdict, bool see_all) const {
  if (!verdict.reasons.empty()) return AlarmSentence(verdict.reasons.front(), see_all);
  return SiteName(VerdictSentence(verdict, now_us, language)) + ".";
}

std::string PageWording::StaffSentence(Alarm alarm, bool* cut) const {
  *cut = language != Language::kEnglish && LeaveOutProgramMessages(&alarm);
  return WithoutLeftOut(AlarmText(alarm, language));
}

std::string PageWording::OutageSentences(const Outage& outage) const {
  const bool by_parts = outage.cause < OutageCause::kFailover;
  std::vector<std::string> sentences = {by_parts ? "" : CauseSentence(outage)};
  for (const Outage& part : outage.parts | std::views::reverse) {
    const auto explains = [&](const Outage& site) {
      return site.IsOfSilentSite() && site.start_us - kOutageMinUs <= part.start_us &&
             std::min(part.end_us, now_us) - kOutageMinUs <= site.end_us;
    };
    const std::string sentence = CauseSentence(part);
    if ((part.IsOfSilentSite() || (by_parts && std::ranges::none_of(outage.parts, explains))) &&
        !std::ranges::contains(sentences, sentence))
      sentences.push_back(sentence);
  }
  std::erase(sentences, "");
  return Join(sentences, " ");
}

std::string PageWording::CauseSentence(const Outage& outage) const {
  const std::string site = SiteName(outage.site);
  if (outage.IsOfSilentSite() && !outage.lasts()) {
    return Say(outage.cause == OutageCause::kMirrorSilent
                   ? MsgPattern("The mirror site {} did not respond from {} to {}.")
                   : MsgPattern("The primary site {} did not respond from {} to {}."),
               {site, DatedTimestamp(outage.start_us), DatedTimestamp(outage.end_us)});
  }
  switch (outage.cause) {
    case OutageCause::kMirrorBehind:
      return Say(MsgPattern("In this time the mirror site was more than a minute behind."));
    case OutageCause::kNotRecorded:
      return Say(MsgPattern(
          "In this time Kembar could not confirm that it was recording all of SPSE's data. "
          "It cannot tell whether SPSE itself was working."));
    case OutageCause::kMirrorSilent:
      return Say(MsgPattern("The mirror site {} is not responding."), {site});
    case OutageCause::kPrimarySilent:
      return Say(MsgPattern("The primary site {} is not responding."), {site});
    case OutageCause::kFailover:
      return Say(
          MsgPattern("The primary site {} was lost, and {} took over. The start is the time of "
                     "the last record from {}."),
          {site, SiteName(outage.successor), site});
    case OutageCause::kIncident: return Say(MsgPattern("SPSE lost much data at once."));
    case OutageCause::kStated: break;
  }
  return Say(MsgPattern("The person who made this statement has given the start and the end."));
}

std::string PageWording::StageText(const TenderInfo& tender, int64_t time_us) const {
  if (tender.stages.empty()) return {};
  const TenderStage* const stage = tender.StageAt(time_us);
  if (stage == nullptr) return Say(MsgPattern("The schedule is over"));
  if (!tender.IsOpen(time_us, time_us)) return Say(MsgPattern("Not begun"));
  const std::string name = stage->name.empty() ? Say(MsgPattern("Open")) : stage->name;
  return stage->begins_us <= time_us ? name : Say(MsgPattern("Next: {}"), {name});
}

std::string PageWording::DocumentName(const ShownDocument& document) const {
  if (document.foreign) return Say(MsgPattern("A file of another work unit"));
  if (document.unnamed != 0) return Say(MsgPattern("Document {}"), {Number(document.unnamed)});
  if (!document.name.empty()) return document.name;
  if (!document.item.empty()) return PercentToBytes(ParseItem(document.item).key);
  return Say(MsgPattern("Attachment {}"), {document.number});
}

std::string PageWording::FlawSentence(const ShownDocument& document) const {
  if (document.foreign || document.unnamed != 0) {
    const bool differs = IsOtherContent(document.flaw);
    return Say(document.arriving ? MsgPattern("{} is on its way.")
               : differs         ? MsgPattern("{} differs from what SPSE states.")
                                 : MsgPattern("{} is missing."),
               {DocumentName(document)});
  }
  NeededDocument named = static_cast<const NeededDocument&>(document);
  if (!named.name.empty()) named.item.clear();  // the path on disk says nothing to officials
  return TextIn(language, FlawMsg(named));
}

std::string PageWording::WhereText(const NeededDocument& document,
                                   const std::vector<std::string>& sites) const {
  if (document.arriving) return Say(MsgPattern("Arriving"));
  if (document.flaw == Flaw::kErased) return Say(MsgPattern("Content erased"));
  if (sites.empty()) {
    return IsLack(document.flaw) ? Say(MsgPattern("Missing")) : Say(MsgPattern("Not checked yet"));
  }
  const bool differs = IsOtherContent(document.flaw);
  return Sites(sites) + (differs ? Say(MsgPattern(", but it differs")) : "");
}

std::string WithPlainNames(std::string text) {
  for (size_t at = text.find(kIdentityScheme); at != std::string::npos;
       at = text.find(kIdentityScheme, at + 1)) {
    std::string uri = text.substr(at, text.find_first_of(" ,;()\"", at) - at);
    while (uri.ends_with('.') || uri.ends_with(':')) uri.pop_back();
    const Result<Identity> who = ParseIdentity(uri);
    if (who.ok()) text.replace(at, uri.size(), who->name + " (" + who->institution + ")");
  }
  return text;
}

const std::string& TitleOfPackage(const PackageInfo& package) {
  return package.title.empty() ? package.package : package.title;
}

}  // namespace kembar
