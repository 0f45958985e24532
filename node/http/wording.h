// SPDX-License-Identifier: Apache-2.0
// wording.h — the sentences of pages and statements for officials, in Bahasa Indonesia or English.
//
// Thread-safety: pure functions and values, except for the machine's time zone.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/view/outage.h"
#include "node/view/tenders.h"
#include "replicator/health/alarms/verdict.h"
#include "replicator/text/package_verdict.h"

namespace kembar {

// A document, with only what its reader may learn of it.
struct ShownDocument : NeededDocument {
  size_t unnamed = 0;    // its place among the package's documents, if the office hides the names
  bool foreign = false;  // it is recorded in a package that the reader may not see
};

class PageWording {
 public:
  // `now` is the time that the page or the statement shows.
  PageWording(Language chosen, int64_t now) : language(chosen), now_us(now) {}

  std::string Say(const MsgPattern& pattern, const std::vector<std::string>& values = {}) const {
    return Fill(PatternIn(language, pattern), values);
  }
  std::string Number(uint64_t value) const { return TextIn(language, CountMsg(value)); }
  // "1 package", "2 packages": `things` is "{package|packages}".
  std::string Count(uint64_t count, const MsgPattern& things) const;
  std::string Packages(uint64_t count) const {
    return Count(count, MsgPattern("{package|packages}"));
  }
  std::string Documents(uint64_t count) const {
    return Count(count, MsgPattern("{document|documents}"));
  }
  // Empty: the value is not known.
  std::string Rupiah(const std::string& value) const {
    return IsKnownValue(value) ? RupiahText(value, language) : "";
  }
  // "Rp 5", or "at least Rp 5" if some values are not known. Empty: none is known.
  std::string Worth(const CountAndValue& stake) const;
  // Says `with` of `count` and its worth, or else `without` of `count` alone.
  std::string SayWorth(const MsgPattern& with, const MsgPattern& without, const std::string& count,
                       const CountAndValue& stake) const;
  // The date is left out if it is today.
  std::string Timestamp(int64_t time_us) const { return TimestampText(time_us, now_us, language); }
  std::string DatedTimestamp(int64_t time_us) const { return TimestampText(time_us, 0, language); }
  std::string Day(int64_t time_us) const;
  std::string Duration(int64_t ms) const { return DurationText(ms, language); }
  // How old something is; "–" for the time 0.
  std::string Age(int64_t time_us) const {
    return time_us == 0 ? "–" : Duration((now_us - time_us) / 1'000);
  }
  // "Tebo and Jambi".
  std::string Sites(const std::vector<std::string>& nodes) const;

  // What a capture or a standby is, without its inner name. Any other text is returned as it is.
  std::string Part(const std::string& name) const;
  // An alarm as a sentence for officials: without inner names, and without the messages of
  // programs. A reader who does not `see_all` gets no value that could tell of other packages.
  std::string AlarmSentence(Alarm alarm, bool see_all) const;
  // The same for a verdict.
  std::string Headline(const LogVerdict& verdict, bool see_all) const;
  // An alarm with its inner names. In Indonesian, English messages of programs are left out, and
  // `cut` says so.
  std::string StaffSentence(Alarm alarm, bool* cut) const;

  // What has happened, the earliest first. Each site that was silent is named. A gap or a delay is
  // named only if such a site does not explain it.
  std::string OutageSentences(const Outage& outage) const;
  // The same for its own cause, without its parts.
  std::string CauseSentence(const Outage& outage) const;

  // The name of the stage at this time; empty: the schedule is not known.
  std::string StageText(const TenderInfo& tender, int64_t time_us) const;
  // The own name of a document, or else its path, or else the number by which a row refers to it.
  std::string DocumentName(const ShownDocument& document) const;
  // What is wrong with it.
  std::string FlawSentence(const ShownDocument& document) const;
  // The sites that hold a document, and whether it differs from what SPSE states.
  std::string WhereText(const NeededDocument& document,
                        const std::vector<std::string>& sites) const;

  const Language language;
  const int64_t now_us;
};

// Writes each "spiffe://tebo.go.id/person/siti" in the text as "siti (tebo.go.id)".
std::string WithPlainNames(std::string text);
// The title, or else the package's name.
const std::string& TitleOfPackage(const PackageInfo& package);

}  // namespace kembar
