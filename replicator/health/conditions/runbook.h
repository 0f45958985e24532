// SPDX-License-Identifier: Apache-2.0
// runbook.h — the sections of the manual for a bad day, to which alarms and steps lead.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "replicator/base/msg.h"

namespace kembar {

// Addresses of pages have these numbers, so they stay when a section moves.
enum class Runbook : uint8_t {
  kNoSection = 0,
  kServerLost = 1,
  kServerBack = 2,
  kLinkDown = 3,
  kFullDisk = 4,
  kPackageMissing = 5,
  kNothingSent = 6,
  kContradiction = 7,
  kWrongDirectory = 8,
  kDiskErrors = 9,
  kDrill = 10,
  kAgentAlarm = 11,
  kStopAndStart = 12,
  kCertificates = 13,
  kMuchLost = 14,
  kArchive = 15,
  kTableDamaged = 16,
  kOverwritten = 17,
  kDataLost = 18,
  kHub = 20,
  kMove = 21,
  kNewAddress = 22,
  kRouter = 23,
  kMirrorLost = 24,
  kSpseMoved = 25,
  kTakeBack = 26,
  kPostgresProblem = 27,
  kEndAccess = 28,
  kPowerFailure = 29,
};

struct RunbookEntry {
  Runbook number;
  std::string_view file;  // below docs/
  MsgPattern title;

  // "docs/guide/08-take-over.md#the-server-room-is-lost"
  std::string Address() const;
  // The sentence that sends a reader there.
  Msg Reference() const;
};

std::span<const RunbookEntry> RunbookEntries();
// Null for kNoSection. Of two sections with one number, it is the one about alarms.
const RunbookEntry* FindInRunbook(Runbook number);
// The name by which Markdown links to a heading: "the-line-is-down".
std::string RunbookAnchor(std::string_view title);

}  // namespace kembar
