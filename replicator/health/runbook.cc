// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/runbook.h"

#include <algorithm>

namespace kembar {
namespace {

constexpr std::string_view kGuideFolder = "guide/";
constexpr std::string_view kPage8 = "guide/08-take-over.md", kPage9 = "guide/09-go-home.md",
                           kPage10 = "guide/10-get-something-back.md",
                           kPage11 = "guide/11-answer-an-alarm.md", kMovePage = "more/move.md";

constexpr RunbookEntry kRunbookEntries[] = {
    {Runbook::kServerLost, kPage8, Words("The server room is lost")},
    {Runbook::kHub, kPage8, Words("The mirror is a hub")},
    {Runbook::kServerBack, kPage9, Words("The server comes back")},
    {Runbook::kTakeBack, kPage9, Words("Take a takeover back")},
    {Runbook::kPackageMissing, kPage10, Words("A package is missing")},
    {Runbook::kOverwritten, kPage10, Words("Values were overwritten")},
    {Runbook::kMuchLost, kPage10, Words("Much was lost at once")},
    {Runbook::kDataLost, kPage10, Words("SPSE's server has lost its data")},
    {Runbook::kTableDamaged, kPage10, Words("A table is damaged")},
    {Runbook::kLineDown, kPage11, Words("The line is down")},
    {Runbook::kMirrorLost, kPage11, Words("The mirror is lost")},
    {Runbook::kFullDisk, kPage11, Words("The disk is full")},
    {Runbook::kNothingSent, kPage11, Words("A source has sent nothing")},
    {Runbook::kSpseMoved, kPage11, Words("SPSE's database or folder has moved")},
    {Runbook::kPostgresProblem, kPage11, Words("PostgreSQL has a problem")},
    {Runbook::kAgentAlarm, kPage11, Words("The agent raises an alarm")},
    {Runbook::kDrill, kPage11, Words("A drill did not pass")},
    {Runbook::kCertificates, kPage11, Words("Certificates")},
    {Runbook::kEndAccess, kPage11, Words("End somebody's access")},
    {Runbook::kDiskErrors, kPage11, Words("A disk with errors")},
    {Runbook::kWrongDirectory, kPage11, Words("A site has the wrong data directory")},
    {Runbook::kContradiction, kPage11, Words("Two sites contradict each other")},
    {Runbook::kArchive, kPage11, Words("The archive raises an alarm")},
    {Runbook::kArchive, kPage8, Words("Both sites are lost")},
    {Runbook::kStopAndStart, kPage11, Words("Stop and start")},
    {Runbook::kMove, kMovePage, Words("A planned move")},
    {Runbook::kNewAddress, kMovePage, Words("An address changes")},
    {Runbook::kRouter, kMovePage, Words("An office behind a router")},
};

}  // namespace

std::string RunbookEntry::Address() const {
  return "docs/" + std::string(file) + "#" + RunbookAnchor(title.english);
}

Msg RunbookEntry::Reference() const {
  if (!file.starts_with(kGuideFolder))
    return Msg("See {}, \"{}\".", {"docs/" + std::string(file), title});
  return Msg("See page {} of the guide, \"{}\".",
             {std::stoi(std::string(file.substr(kGuideFolder.size()))), title});
}

std::span<const RunbookEntry> RunbookEntries() { return kRunbookEntries; }

const RunbookEntry* FindInRunbook(Runbook number) {
  const auto* const found = std::ranges::find(kRunbookEntries, number, &RunbookEntry::number);
  return found == std::end(kRunbookEntries) ? nullptr : found;
}

std::string RunbookAnchor(std::string_view title) {
  std::string anchor;
  for (const char c : title) {
    if (c >= 'A' && c <= 'Z') anchor += static_cast<char>(c - 'A' + 'a');
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) anchor += c;
    if (c == ' ' || c == '-') anchor += '-';
  }
  return anchor;
}

}  // namespace kembar
