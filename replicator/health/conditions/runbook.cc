// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/conditions/runbook.h"

#include <algorithm>

namespace kembar {
namespace {

constexpr std::string_view kGuideFolder = "guide/";
constexpr std::string_view kPage8 = "guide/08-take-over.md", kPage9 = "guide/09-go-home.md",
                           kPage10 = "guide/10-get-something-back.md",
                           kPage11 = "guide/11-answer-an-alarm.md", kMovePage = "more/move.md";

constexpr RunbookEntry kRunbookEntries[] = {
    {Runbook::kServerLost, kPage8, MsgPattern("The server room is lost")},
    {Runbook::kHub, kPage8, MsgPattern("The mirror is a hub")},
    {Runbook::kServerBack, kPage9, MsgPattern("The server comes back")},
    {Runbook::kTakeBack, kPage9, MsgPattern("Take a takeover back")},
    {Runbook::kPackageMissing, kPage10, MsgPattern("A package is missing")},
    {Runbook::kOverwritten, kPage10, MsgPattern("Values were overwritten")},
    {Runbook::kMuchLost, kPage10, MsgPattern("Much was lost at once")},
    {Runbook::kDataLost, kPage10, MsgPattern("SPSE's server has lost its data")},
    {Runbook::kTableDamaged, kPage10, MsgPattern("A table is damaged")},
    {Runbook::kLinkDown, kPage11, MsgPattern("The line is down")},
    {Runbook::kMirrorLost, kPage11, MsgPattern("The mirror is lost")},
    {Runbook::kFullDisk, kPage11, MsgPattern("The disk is full")},
    {Runbook::kNothingSent, kPage11, MsgPattern("A source has sent nothing")},
    {Runbook::kSpseMoved, kPage11, MsgPattern("SPSE's database or folder has moved")},
    {Runbook::kPostgresProblem, kPage11, MsgPattern("PostgreSQL has a problem")},
    {Runbook::kAgentAlarm, kPage11, MsgPattern("The agent raises an alarm")},
    {Runbook::kDrill, kPage11, MsgPattern("A drill did not pass")},
    {Runbook::kCertificates, kPage11, MsgPattern("Certificates")},
    {Runbook::kEndAccess, kPage11, MsgPattern("End somebody's access")},
    {Runbook::kDiskErrors, kPage11, MsgPattern("A disk with errors")},
    {Runbook::kWrongDirectory, kPage11, MsgPattern("A site has the wrong data directory")},
    {Runbook::kContradiction, kPage11, MsgPattern("Two sites contradict each other")},
    {Runbook::kArchive, kPage11, MsgPattern("The archive raises an alarm")},
    {Runbook::kArchive, kPage8, MsgPattern("Both sites are lost")},
    {Runbook::kStopAndStart, kPage11, MsgPattern("Stop and start")},
    {Runbook::kPowerFailure, kPage11, MsgPattern("After a power failure")},
    {Runbook::kMove, kMovePage, MsgPattern("A planned move")},
    {Runbook::kNewAddress, kMovePage, MsgPattern("An address changes")},
    {Runbook::kRouter, kMovePage, MsgPattern("An office behind a router")},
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
