// SPDX-License-Identifier: Apache-2.0
// takeovers.h — what a log keeps of each takeover, and of the data that came too late for it
// (docs/internals/formats.md). The status, the pages, the outage reports and `quarantine list` all
// read it with the one fold here.
//
// Pure. The fold accepts any bytes, and skips unknown keys.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/msg.h"
#include "replicator/base/time.h"
#include "replicator/health/recovery/recovery_account.h"
#include "replicator/schema/incident.h"

namespace kembar {

// Every release lets only an administrator write there, and takes these items for no data.
inline constexpr char kTakeoverItems[] = "writer/takeover/";
// For this long, `status` and the page tell of a takeover.
inline constexpr int64_t kTakeoverIsNewsUs = 30 * kDayUs;

struct RecordedLoss {
  std::string kind;                             // as in the key `losses` of a restore
  std::string what;                             // in English, without the counts
  std::optional<uint64_t> rows = 0, files = 0;  // unset: they could not be counted
  std::set<std::string> packages = {};
  std::string accepted_by = {};  // empty: it needed no consent
  bool operator==(const RecordedLoss&) const = default;
};

struct TakeoverRecord {
  uint64_t stopped_at = 0;  // the last record when the old agents had stopped. It names the item
  std::string site = {};    // SPSE runs there since
  std::string from = {};    // empty: the primary site has stayed the same
  uint64_t as_of = 0;       // the restored record
  // The recovery point. 0: it is not known. Unset: up to the very end.
  std::optional<int64_t> until_us = {};
  std::vector<RecordedLoss> losses = {};
  // These two are those of its record.
  std::string by = {};
  int64_t time_us = 0;
  // Damaged files have gone back to this record, by the rule of good_version.h. 0: none has.
  uint64_t good_files = 0;
  std::optional<RecoveryAccount> recovery = {};  // unset without `until_us`, and up to 0.7.0
  // For `good_files`, the rows outside the packages have counted too. Up to 0.7.0 they did not.
  bool all_rows = false;
  int64_t target_us = 0;  // no restored file was written after it; 0: the target was no time

  RecoveryAccount Account() const {
    return recovery.value_or(RecoveryAccount{.safe_until_us = until_us.value_or(0)});
  }
  std::string Item() const;
  std::string Encode() const;
};

// Whether the takeover has restored an earlier state, or has closed one of these incidents. Then
// the old server had spoiled data, and somebody may have broken into it.
bool MayFollowBreakIn(const TakeoverRecord& takeover, const std::vector<Incident>& incidents);

struct LatePackage {
  uint64_t rows = 0, files = 0;
  std::vector<std::string> names = {};  // of the first ones: "TABLE/KEY", or an encoded path
  bool operator==(const LatePackage&) const = default;
};

// A *find*: what one database, folder or quarantine holds beyond the log. It is *late* data, which
// the old server had accepted but the takeover did not bring.
struct LateFind {
  uint64_t parted_at = 0;       // the last record that the source and the log share
  std::string source = {};      // or kQuarantineFind
  std::string site = {};        // its people are warned; empty: those of the primary site
  std::string where = {};       // the data lies there now
  bool given_up = false;        // a takeover has begun to replace it, so this is the last check
  std::string unexamined = {};  // why it could not be compared; empty: it was
  std::map<std::string, LatePackage> packages = {};
  // The source is a copy of one that is still recorded, so no takeover has left this data behind.
  bool of_clone = false;

  void Add(const std::string& package, bool is_file, const std::string& name);
  uint64_t Amount() const;
  std::string Item() const;
  std::string Encode() const;
  bool operator==(const LateFind&) const = default;
};
inline constexpr char kQuarantineFind[] = "quarantine";

struct LateEntry : LatePackage {
  std::set<std::string> where = {};
};

struct TakeoverHistory {
  // Takes a put. Only what a person has appended counts.
  void Take(std::string_view item, std::string_view payload, int64_t time_us,
            std::string_view source);
  // The one list of what came too late, by package. A quarantine holds a part of what the old
  // server holds, so it counts only where no database or folder has shown anything.
  std::map<std::string, LateEntry> Late() const;
  // The same history, with only the finds of clones, or with only the others.
  TakeoverHistory Part(bool of_clones) const;
  // One sentence for each source that could not be compared, and for each of `UnfinishedSites`.
  std::vector<Msg> Unexamined() const;
  // SPSE has left these sites, and only their quarantine tells of late data. Their database and
  // folder may hold more, and SPSE may still work there.
  std::set<std::string> UnfinishedSites() const;

  std::map<uint64_t, TakeoverRecord> takeovers;  // by stopped_at
  std::map<std::string, LateFind> finds;         // by item
};

// Introduces a list of what clones hold.
Msg CloneDataMsg();

// "3 rows and 1 file"; empty: there is none of either. An unset count is not known.
Msg RowsAndFilesMsg(std::optional<uint64_t> rows, std::optional<uint64_t> files);

}  // namespace kembar
