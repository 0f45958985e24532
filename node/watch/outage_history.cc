// SPDX-License-Identifier: Apache-2.0
#include "node/watch/outage_history.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <format>
#include <iomanip>
#include <utility>

#include "node/service/files.h"
#include "node/service/log.h"
#include "node/watch/delays.h"
#include "replicator/base/time.h"
#include "replicator/health/alarms/site_contacts.h"
#include "replicator/health/alarms/verdict.h"

namespace kembar {
namespace {

// The file keeps the outages that the history shows, and a few older ones for the report.
constexpr int64_t kOutagesKeptUs = 31 * kDayUs;
constexpr size_t kOldOutagesKept = 16;
constexpr int kOutagesFormat = 1;

bool HasLasting(const std::vector<Outage>& outages, OutageCause cause, const std::string& site) {
  return std::ranges::any_of(outages, [&](const Outage& one) {
    return one.lasts() && one.cause == cause && one.site == site;
  });
}

}  // namespace

OutageHistory::OutageHistory(const Store* store, const std::string& dir)
    : store_(store), file_(dir + "/outages") {
  std::istringstream in = ReadHistory(file_);
  std::string key;
  int format = 0;
  is_newer_ = in >> key >> format && format > kOutagesFormat;
  if (is_newer_) LogWarning("history_too_new file=\"{}\" format={}", file_, format);
  std::error_code error;
  const auto touched =
      std::chrono::file_clock::to_sys(std::filesystem::last_write_time(file_, error));
  if (format != kOutagesFormat || error) return;
  const MutexLock lock(&mutex_);
  Watched log;
  while (in >> std::quoted(key) >> log.watched_since_us >> log.alone_us >> log.backlog_us >>
         log.last.start_us >> log.last.as_of >> log.last.safe_until_us) {
    log.last.start_us = std::max<int64_t>(
        log.last.start_us, touched.time_since_epoch() / std::chrono::microseconds(1));
    std::vector<Outage>& seen = (logs_[key] = log).outages;
    Outage one;
    for (int cause = 0; in >> cause && cause >= 0 &&
                        cause < std::to_underlying(OutageCause::kFailover) &&
                        in >> one.start_us >> one.end_us >> one.as_of >> one.safe_until_us >>
                            std::quoted(one.site);) {
      seen.emplace_back(one).cause = static_cast<OutageCause>(cause);
    }
  }
}

// The outages that these facts show now. One that is `watched` already may lack its start.
Result<std::vector<Outage>> OutageHistory::Present(const NodeFacts& node, const std::string& log,
                                                   const Watched& watched) {
  using enum OutageCause;
  const LogFacts& facts = node.logs.at(log);
  std::vector<Outage> present;
  if (facts.commit_index == 0) return present;
  const auto add = [&](OutageCause cause, int64_t ms_ago, const std::string& site) {
    const int64_t start_us = ms_ago < 0 ? watched.last.start_us : node.wall_us - ms_ago * 1'000;
    present.push_back(
        {cause, std::max(start_us, watched.awake_us), kOutageLasts, facts.commit_index, 0, site});
  };
  for (const SiteContact& site : SiteContacts(node, facts)) {
    const OutageCause cause = site.primary ? kPrimarySilent : kMirrorSilent;
    // To leave a silent mirror out does not end its outage.
    if (!site.responds && (site.member || HasLasting(watched.outages, cause, site.name)))
      add(cause, site.contact_ms_ago, site.name);
  }
  if (const int64_t ms = DelayToMirrorMs(facts); present.empty() && ms > kOutageMinUs / 1'000)
    add(kMirrorBehind, ms, {});
  // A mirror that catches up reads old reports.
  if (facts.role == Role::kMirror && facts.state == LogState::kCatchingUp) return present;
  for (const PartProof& one : facts.proof.captures) {
    if (RecordingStateOf(one) != RecordingState::kInterrupted) continue;
    std::optional<RecordingGap> gap = RecordingGap();
    if (!HasLasting(watched.outages, kNotRecorded, one.name)) {
      ASSIGN_OR_RETURN(gap, recording_.LatestGap(*store_, log, facts, {one.name, 0, kOutageMinUs}));
    }
    if (gap)
      present.push_back({kNotRecorded, gap->start_us, kOutageLasts, gap->as_of, 0, one.name});
  }
  return present;
}

Result<OutageHistory::Watched*> OutageHistory::Look(const NodeFacts& node, const std::string& log) {
  using enum OutageCause;
  const LogFacts& facts = node.logs.at(log);
  const int64_t now_us = node.wall_us, safe_us = VerdictOf(node, log, {}).safe_until_us;
  Watched& watched = logs_[log + "/" + facts.control.log_uuid];
  std::vector<Outage>& seen = watched.outages;
  Outage& last = watched.last;
  if (last.start_us == 0) {
    watched.watched_since_us = last.start_us = now_us;
    urgent_ = true;  // a crash in the log's first minute is an outage too
  }
  // Another thread has been here with newer facts. Much older ones mean that the clock was set
  // back.
  if (now_us < last.start_us && last.start_us - now_us < kOutageMinUs) return &watched;
  if (now_us - last.start_us > kOutageMinUs) {  // this node did not run, and saw nothing
    for (Outage& one : seen) one.end_us = std::min(one.end_us, last.start_us);
    const bool primary = facts.control.primary == node.node;
    for (const OutageCause cause : {primary ? kPrimarySilent : kMirrorSilent, kNotRecorded})
      seen.push_back({cause, last.start_us, now_us, last.as_of, last.safe_until_us, node.node});
    last.start_us = watched.awake_us = now_us;
    urgent_ = true;
  }

  const Result<std::vector<Outage>> shown = Present(node, log, watched);
  moved_ = moved_ || last.as_of != facts.commit_index;
  last = {.start_us = now_us, .as_of = facts.commit_index, .safe_until_us = safe_us};
  ASSIGN_OR_RETURN(const std::vector<Outage> present, shown);
  for (const Outage& one : present) {
    if (HasLasting(seen, one.cause, one.site)) continue;
    seen.push_back(one);
    urgent_ = true;
  }
  for (Outage& one : seen) {
    if (!one.lasts()) continue;
    if (!HasLasting(present, one.cause, one.site)) {
      one.end_us = watched.interrupted_us = now_us;
      urgent_ = true;
    } else if (one.IsOfSilentSite() && safe_us != 0) {
      one.safe_until_us = safe_us;  // a site may still check what it got before
    } else {
      one.safe_until_us = EarlierRecoveryPoint(one.safe_until_us, safe_us);
    }
  }
  std::erase_if(seen, [](const Outage& one) { return one.end_us - one.start_us < kOutageMinUs; });
  while (seen.size() > kOldOutagesKept && seen.front().end_us < now_us - kOutagesKeptUs)
    seen.erase(seen.begin());
  if (facts.control.config.members.size() == 1) watched.alone_us = now_us;
  if (std::ranges::contains(facts.proof.captures, RecordingState::kBacklog, RecordingStateOf))
    watched.backlog_us = now_us;
  return &watched;
}

void OutageHistory::Note(const NodeFacts& node) {
  const MutexLock lock(&mutex_);
  for (const auto& [log, facts] : node.logs) {
    const Status seen = Look(node, log).status();  // the status has the alarm about a failed read
    if (!seen.ok()) LogDebug("outage_unknown log={} error=\"{}\"", log, seen.ToString());
  }
  const int64_t removed_us = node.wall_us - kOutagesKeptUs;
  std::erase_if(logs_, [=](const auto& log) { return log.second.last.start_us < removed_us; });
  urgent_ = urgent_ || node.stopping;
  Save(node.wall_us);
}

Result<OutageAccount> OutageHistory::Of(const NodeFacts& node, const std::string& log,
                                        int64_t since_us) {
  MutexLock lock(&mutex_);
  ASSIGN_OR_RETURN(const Watched* const watched, Look(node, log));
  OutageAccount account = static_cast<const OutageAccount&>(*watched);
  if (urgent_) Save(node.wall_us);  // the end that a reader gets must survive a crash
  lock.Unlock();
  ASSIGN_OR_RETURN(account.outages,
                   FindOutages(*store_, node, log, since_us, account.outages, &recording_));
  return account;
}

void OutageHistory::Save(int64_t now_us) {
  if (is_newer_) return;
  const auto touch = [&] {
    using std::chrono::microseconds;
    const std::chrono::sys_time<microseconds> now{microseconds(now_us)};
    std::error_code error;
    std::filesystem::last_write_time(file_, std::chrono::file_clock::from_sys(now), error);
    return !error;
  };
  const bool waited = std::abs(now_us - written_us_) >= kOutageMinUs;
  const bool exists = touch();
  if (!urgent_ && (!waited || (!moved_ && exists))) return;
  urgent_ = moved_ = false;
  written_us_ = now_us;
  std::ostringstream out;
  out << "kembar-outages " << kOutagesFormat << '\n';
  for (const auto& [key, log] : logs_) {
    out << std::quoted(key)
        << std::format(" {} {} {} {} {} {}\n", log.watched_since_us, log.alone_us, log.backlog_us,
                       log.last.start_us, log.last.as_of, log.last.safe_until_us);
    for (const Outage& one : log.outages) {
      out << std::format("{} {} {} {} {} ", std::to_underlying(one.cause), one.start_us, one.end_us,
                         one.as_of, one.safe_until_us)
          << std::quoted(one.site) << '\n';
    }
    out << "-1\n";
  }
  const Status written = WriteFile(file_, out.str());
  if (!written.ok() || !touch()) LogWarning("history_unwritten error=\"{}\"", written.ToString());
}

}  // namespace kembar
