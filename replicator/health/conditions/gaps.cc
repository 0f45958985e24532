// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/conditions/gaps.h"

#include <algorithm>
#include <format>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <utility>

#include "replicator/base/join.h"
#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/attachment.h"
#include "replicator/text/file_names.h"

namespace kembar {
namespace {

constexpr char kMarkBegins = '\t';
constexpr size_t kNamesInNote = 5;
constexpr size_t kTitlesInNote = 2;  // each takes a line
constexpr size_t kReasonBytesMax = 1'000;

bool CountsPackages(const Alarm& alarm) {
  return alarm.condition == Condition::kPackagesIncomplete ||
         alarm.condition == Condition::kFilesUnassigned;
}

// An alarm without subjects has one gap. An older agent names its tables only in the values.
std::vector<std::string> SubjectsOrWhole(const Alarm& alarm) {
  if (!alarm.subjects.empty()) return alarm.subjects;
  const bool named = alarm.condition == Condition::kTablesNotCaptured ||
                     alarm.condition == Condition::kPackagesIncomplete;
  return {MarkedSubject("", named ? Join(alarm.values, " ") : "")};
}

std::string GapName(const Alarm& alarm, const std::string& subject) {
  return std::string(InfoOf(alarm.condition).id) + " " + alarm.source + " " + ReadableText(subject);
}

// The sentence must not count or name what is no longer among the subjects.
Alarm WithOnly(Alarm alarm, std::vector<std::string> subjects) {
  if (alarm.subjects.size() <= subjects.size()) return alarm;
  alarm.subjects = std::move(subjects);
  if (CountsPackages(alarm) || alarm.condition == Condition::kFilesMissing) {
    alarm.values = {std::to_string(SubjectNames(alarm.subjects).size())};
  } else if (alarm.condition == Condition::kTablesNotCaptured) {
    alarm.values = {SubjectsMsg(alarm.subjects, kNamesInNote).English()};
  }
  return alarm;
}

}  // namespace

std::string MarkedSubject(std::string_view name, std::string_view mark) {
  return std::string(name) + kMarkBegins + std::string(mark);
}

std::string SubjectOfLack(std::string_view name, uint64_t mark) {
  return MarkedSubject(name, std::format("{:x}", mark));
}

bool IsLackedHere(const std::string& subject) {
  return subject.ends_with(MarkedSubject("", kLackedHere));
}

std::vector<std::string> SubjectNames(const std::vector<std::string>& subjects) {
  std::vector<std::string> names;
  std::set<std::string_view> named;
  for (const std::string_view subject : subjects) {
    const std::string_view name = subject.substr(0, subject.rfind(kMarkBegins));
    if (!name.empty() && named.insert(name).second) names.emplace_back(name);
  }
  return names;
}

Msg SubjectsMsg(const std::vector<std::string>& subjects, size_t names_max,
                const PackageLabels& labels) {
  std::vector<std::string> names = SubjectNames(subjects);
  const size_t more = names.size() - std::min(names.size(), names_max);
  names.resize(names.size() - more);
  for (std::string& name : names) {
    if (labels.contains(name)) name = TenderWithKeyMsg(labels.at(name)).English();
  }
  const Msg named = Msg::Plain(Join(names, labels.empty() ? ", " : "; "));
  return more == 0 ? named : named + " " + Msg("and {} more", {CountMsg(more)});
}

std::vector<std::string> FewSubjects(const std::vector<std::string>& subjects, size_t bytes_max) {
  std::vector<std::string> few;
  size_t bytes = 0;
  NameId rest = 0;
  for (const std::string& subject : subjects) {
    bytes += subject.size();
    if (bytes <= bytes_max) {
      few.push_back(subject);
    } else {
      rest += IdOfName(subject);
    }
  }
  if (few.size() < subjects.size()) few.push_back(MarkedSubject("", std::to_string(rest)));
  return few;
}

std::vector<std::string> PackagesInNote(const Alarm& note) {
  std::vector<std::string> names;
  if (CountsPackages(note)) names = SubjectNames(note.subjects);
  if (note.condition == Condition::kRowsVanished) {  // "paket/1, paket/2, …", or "-"
    std::istringstream examples(note.Get(Field::kExamples));
    for (std::string word; examples >> word;) {
      if (word.ends_with(',')) word.pop_back();
      if (word != "-" && word != "…") names.push_back(word);
    }
  }
  names.resize(std::min(names.size(), kTitlesInNote));
  return names;
}

Msg WithTendersOfExamples(const Msg& sentence, const Alarm& alarm, const PackageLabels& labels) {
  if (CountsPackages(alarm)) return sentence;
  std::vector<std::string> known = PackagesInNote(alarm);
  std::erase_if(known, [&labels](const std::string& one) { return !labels.contains(one); });
  if (known.empty()) return sentence;
  return sentence + ". " +
         Msg("The tenders include {}", {SubjectsMsg(known, kTitlesInNote, labels)});
}

Msg NoteMsg(const Alarm& note, const PackageLabels& labels) {
  Msg text = WithTendersOfExamples(AlarmMsg(note), note, labels);
  if (CountsPackages(note) && !note.subjects.empty()) {
    text +=
        ": " + SubjectsMsg(note.subjects, labels.empty() ? kNamesInNote : kTitlesInNote, labels);
  }
  if (note.condition == Condition::kFilesMissing && !note.subjects.empty() && !note.without_files)
    text += ": " + Msg::Plain(ShownPath(SubjectsMsg(note.subjects, kNamesInNote).English()));
  if (note.accepted_by.empty()) return text;
  return Msg("{}; accepted by {}: {}", {text, note.accepted_by, note.reason});
}

std::string AcceptanceKey(std::string_view id) {
  return std::string(kAcceptanceKeys) + std::string(id);
}

std::string EncodeGapConsent(const GapConsent& acceptance) {
  const nlohmann::ordered_json json = {
      {"by", acceptance.by}, {"reason", acceptance.reason}, {"gaps", acceptance.gaps}};
  return JsonLine(json);
}

std::optional<GapConsent> DecodeGapConsent(std::string_view payload) try {
  const nlohmann::json json = ParseJson(payload);
  const auto text = [&json](const char* key) {
    return ReadableText(json.at(key).get<std::string>().substr(0, kReasonBytesMax));
  };
  return GapConsent{text("by"), text("reason"), json.at("gaps").get<std::vector<std::string>>()};
} catch (const nlohmann::json::exception&) {
  return std::nullopt;
}

std::vector<std::string> GapsOf(const Alarm& alarm) {
  std::vector<std::string> gaps;
  if (InfoOf(alarm.condition).demand != Demand::kActOrAccept) return gaps;
  for (const std::string& subject : SubjectsOrWhole(alarm)) {
    if (!IsLackedHere(subject)) gaps.push_back(GapName(alarm, subject));
  }
  return gaps;
}

void AcceptedGaps::Add(const GapConsent& acceptance) {
  const std::string by = acceptance.by.empty() ? "?" : acceptance.by;
  const auto consent = std::make_shared<const Consent>(Consent{++added_, by, acceptance.reason});
  for (const std::string& gap : acceptance.gaps) gaps_[gap] = consent;
  while (gaps_.size() > kGapsMax) {
    uint64_t oldest = added_;
    for (const auto& gap : gaps_) oldest = std::min(oldest, gap.second->number);
    std::erase_if(gaps_, [oldest](const auto& gap) { return gap.second->number == oldest; });
  }
}

std::vector<Alarm> AcceptedGaps::Split(const Alarm& alarm) const {
  if (InfoOf(alarm.condition).demand != Demand::kActOrAccept) return {alarm};
  // The subjects by person and reason. Those that nobody has accepted have the empty pair.
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> parts;
  for (std::string& subject : SubjectsOrWhole(alarm)) {
    const auto gap = IsLackedHere(subject) ? gaps_.end() : gaps_.find(GapName(alarm, subject));
    const Consent open;
    const Consent& consent = gap == gaps_.end() ? open : *gap->second;
    parts[{consent.by, consent.reason}].push_back(std::move(subject));
  }
  std::vector<Alarm> split;
  for (auto& [consent, subjects] : parts) {
    Alarm& part = split.emplace_back(WithOnly(alarm, std::move(subjects)));
    part.accepted_by = consent.first;
    part.reason = consent.second;
  }
  return split;
}

}  // namespace kembar
