// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/restore_target.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>

#include "node/service/clock.h"
#include "node/service/language.h"
#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "tools/common/history/boundary_search.h"
#include "tools/common/history/log_reader.h"
#include "tools/restore/plan/cut.h"
#include "tools/restore/plan/incidents.h"

namespace kembar::restore {
namespace {

// Returns 0 if no month has this name in any language.
int MonthNumber(std::string_view name) {
  for (int month = 1; month <= 12; ++month) {
    if (name == MonthMsg(month).English() || name == TextIn(Language::kIndonesian, MonthMsg(month)))
      return month;
  }
  return 0;
}

// Rewrites "17 Dec 2026 13:56:04 WIB", "17 Des 2026 13.56.04 WIB" or "13:56:04 WIB" for ParseTime.
std::string StandardTime(std::string text, int64_t now_us) {
  int day = 0, year = 0, at = 0;
  char name[4] = "";
  std::string date = FormatTime(now_us, "%F ");
  if (std::sscanf(text.c_str(), "%2d %3s %4d %n", &day, name, &year, &at) == 3) {
    const int month = MonthNumber(name);
    if (month == 0) return text;
    date = fmt::format("{:04}-{:02}-{:02} ", year, month, day);
    text.erase(0, static_cast<size_t>(at));
  }
  if (text.size() < 5 || (text[2] != ':' && text[2] != '.')) return text;
  std::ranges::replace(text, '.', ':');
  return date + text;
}

// The times of records do not tell their order after a clock was wrong. So a time becomes an index
// here. It is the last record that had arrived by then, unless earlier commits came after it.
Result<v1::AsOf> ResolveTargetTime(const client::LogHandle& handle, int64_t time_us,
                                   const std::string& source) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  history::LogReader log(node, handle.log());
  ASSIGN_OR_RETURN(const uint64_t index, log.IndexAt(time_us, kNewestRecord));
  const auto last = history::LastCommitUpTo(&log, time_us, index, source);
  // The log had no database then, or this reader may see only some packages.
  const Code code = last.status().code();
  if (code == Code::kNotFound || code == Code::kDenied) return history::AtIndex(index);
  RETURN_IF_ERROR(last.status());
  return history::AtIndex(std::max(index, last->index));
}

Result<v1::AsOf> FindLastGoodPoint(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(const uint64_t index, FindLastGood(handle));
  handle.audience()->Note(Msg("as of the last good recovery point, record {}", {index}));
  return ParseAsOf(std::to_string(index), WallUs());
}

Result<v1::AsOf> FindNewestCompleteCut(const client::LogHandle& handle, const std::string& source) {
  ASSIGN_OR_RETURN(const std::vector<Cut> cuts, FindCuts(handle, source));
  const auto whole = std::ranges::find(cuts, uint64_t{0}, &Cut::missing_documents);
  if (whole == cuts.end()) {
    return Status(
        Code::kNotFound,
        Msg("documents are missing at every recovery point that was tried; the newest lacks {}",
            {cuts.front().example}),
        Msg("--as-of INDEX restores as of any point and names what is missing"));
  }
  handle.audience()->Note(Msg("as of the cut at record {}, {}",
                              {whole->boundary.index, TimestampMsg(whole->boundary.time_us)}));
  return history::AtIndex(whole->boundary.index);
}

}  // namespace

RestoreTarget ParseRestoreTarget(const std::string& text, int64_t now_us) {
  using Kind = RestoreTarget::Kind;
  if (text.empty()) return {};
  if (text == kNewest) return {Kind::kNewestState, text};
  if (text == kLastGood) return {Kind::kLastGoodState, text};
  if (text == kLastGoodFiles) return {Kind::kGoodFiles, text};
  if (text == "cut") return {Kind::kCut, text};
  const Result<v1::AsOf> point = ParseAsOf(text, now_us);
  if (!point.ok()) return {.kind = Kind::kInvalid, .text = text, .error = point.status()};
  if (point->has_index()) return {Kind::kIndex, text, *point};
  // A time accepts a further zone only if it has none.
  const bool has_zone = !IsDate(text) && !ParseTime(StandardTime(text, now_us) + "Z").ok();
  return {Kind::kTime, text, *point, has_zone};
}

Result<v1::AsOf> ParseAsOf(const std::string& text, int64_t now_us) {
  v1::AsOf as_of;
  if (text.empty()) return as_of;
  if (const std::string number = PlainNumber(text); IsDigits(number)) {
    uint64_t index = 0;
    if (!ReadNumber(number, &index) || index == 0) {
      return WrongUsage(Msg("--as-of {} is not the number of a record", {text}));
    }
    return history::AtIndex(index);
  }
  const Result<int64_t> time_us =
      ParseTime(IsDate(text) ? text + " 23:59:59.999999" : StandardTime(text, now_us));
  if (!time_us.ok()) {
    return WrongUsage(
        Msg("--as-of {} is not a time", {text}),
        Msg("--as-of 2026-12-16 (the end of that day) or --as-of \"2026-12-16 14:30\""));
  }
  as_of.set_time_us(*time_us);
  return as_of;
}

Result<Msg> CheckAsOf(const RestoreTarget& target, int64_t now_us) {
  constexpr int64_t kClocksApartUs = 60'000'000;
  if (target.kind != RestoreTarget::Kind::kTime) return Msg();
  const int64_t time_us = target.point.time_us();
  // A day means its end, and today may still be named.
  const bool today = target.text == FormatTime(now_us, "%F");
  if (time_us > now_us + kClocksApartUs && !today) {
    return WrongUsage(
        Msg("--as-of {} is in the future; on this machine it is now {}",
            {target.text, FormatTime(now_us)}),
        Msg("add a time zone such as WIB or +07; for the newest state, leave --as-of out"));
  }
  if (target.has_zone) return Msg();
  return Msg("--as-of was read in this machine's time zone, as {}", {FormatTime(time_us)});
}

Result<v1::AsOf> ResolveRestoreTarget(const client::LogHandle& handle, const RestoreTarget& target,
                                      const std::string& source) {
  switch (target.kind) {
    case RestoreTarget::Kind::kNotGiven:
    case RestoreTarget::Kind::kNewestState:
    case RestoreTarget::Kind::kIndex: return target.point;
    case RestoreTarget::Kind::kTime:
      return ResolveTargetTime(handle, target.point.time_us(), source);
    case RestoreTarget::Kind::kCut: return FindNewestCompleteCut(handle, source);
    case RestoreTarget::Kind::kLastGoodState: return FindLastGoodPoint(handle);
    case RestoreTarget::Kind::kGoodFiles:
      return WrongUsage(
          Msg("--as-of last-good-files is no single point in time, so this command cannot use it"),
          Msg("use --as-of newest for its rows, or --as-of last-good for its damaged files"));
    case RestoreTarget::Kind::kInvalid: break;
  }
  return target.error;
}

}  // namespace kembar::restore
