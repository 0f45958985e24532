// SPDX-License-Identifier: Apache-2.0
// gaps.h — the subjects of alarms, and the known gaps that people have accepted
// (docs/reference/kembarctl.md).
//
// A subject is the name of a package, a table or a file. A mark may follow it after a tab. The mark
// tells two losses of one package apart, and is never shown. A person accepts the subjects that an
// alarm has at that time, so any other subject is an alarm again.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/conditions/conditions.h"
#include "replicator/text/package_label.h"

namespace kembar {

// The mark of a package that only this site lacks, or has damaged. Nobody can accept that, because
// the data would be at one site only.
inline constexpr std::string_view kLackedHere = "here";

std::string MarkedSubject(std::string_view name, std::string_view mark);
// For a package with one of PackageInfo::lacks, or for a file with the record of its deletion.
std::string SubjectOfLack(std::string_view name, uint64_t mark);
bool IsLackedHere(const std::string& subject);
// The names without their marks, each once, in the given order.
std::vector<std::string> SubjectNames(const std::vector<std::string>& subjects);
// "a, b and 7 more". A package among `labels` is named with its tender code and title.
Msg SubjectsMsg(const std::vector<std::string>& subjects, size_t names_max,
                const PackageLabels& labels = {});
// The first subjects that fit into `bytes_max`. One more, without a name, stands for the rest. It
// changes whenever the rest does, so that a new subject is news also then.
std::vector<std::string> FewSubjects(const std::vector<std::string>& subjects, size_t bytes_max);

// The alarm's sentence, its subjects, and who has accepted it for which reason.
Msg NoteMsg(const Alarm& note, const PackageLabels& labels = {});
// The keys of the packages that NoteMsg names.
std::vector<std::string> PackagesInNote(const Alarm& note);
// A released sentence may have the keys of some packages. This names their tenders after it.
Msg WithTendersOfExamples(const Msg& sentence, const Alarm& alarm, const PackageLabels& labels);

// The payload of the item AcknowledgedItem(node, AcceptanceKey(id)). All its versions count.
struct GapConsent {
  std::string by;
  std::string reason;
  std::vector<std::string> gaps;  // from GapsOf
};
inline constexpr std::string_view kAcceptanceKeys = "accepted/";
std::string AcceptanceKey(std::string_view id);
std::string EncodeGapConsent(const GapConsent& acceptance);
std::optional<GapConsent> DecodeGapConsent(std::string_view payload);  // nothing: it is unreadable
// What a person accepts with this alarm. Empty: nothing of it can be accepted.
std::vector<std::string> GapsOf(const Alarm& alarm);

// What the people of one site have accepted in one log.
class AcceptedGaps {
 public:
  // Beyond this number, the oldest gaps are forgotten, and their alarms return.
  static constexpr size_t kGapsMax = 200'000;

  void Add(const GapConsent& acceptance);
  bool empty() const { return gaps_.empty(); }
  // Returns one note for each person and reason that cover subjects of the alarm, and the alarm
  // with the other subjects, if there are any.
  std::vector<Alarm> Split(const Alarm& alarm) const;

 private:
  struct Consent {
    uint64_t number = 0;  // counts the acceptances
    std::string by, reason;
  };
  std::map<std::string, std::shared_ptr<const Consent>> gaps_;
  uint64_t added_ = 0;
};

}  // namespace kembar
