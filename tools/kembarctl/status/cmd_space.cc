// SPDX-License-Identifier: Apache-2.0
// cmd_space.cc — `space`: the disk space at each site, and what uses it.
#include <algorithm>
#include <memory>
#include <optional>

#include "node/service/check_run.h"
#include "replicator/health/space/disk_space.h"
#include "replicator/text/texts.h"
#include "tools/common/client/reader.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/office/site/wal_use.h"

namespace kembar::ctl {
namespace {

// Without --top, the text fits on a screen. JSON and the list of a hub's logs have more entries.
constexpr uint64_t kSpaceTopOfText = 2, kSpaceTop = 10;

// `stored_bytes` includes `chunk_bytes`. But it is measured only every few seconds, while
// `chunk_bytes` is always current, so the part may exceed the whole.
uint64_t BytesOfLog(const v1::LogStatus& log) {
  return std::max(log.stored_bytes(), log.chunk_bytes());
}

using MeasuredWal = Result<std::optional<office::WalUse>>;

// The disk of the WAL may hang, and the rest is still worth showing.
MeasuredWal MeasureWalInTime(const Context& context) {
  const auto wal = std::make_shared<MeasuredWal>(std::optional<office::WalUse>());
  CheckRun run(
      std::max(kChecksUsualMs, context.globals.has_timeout ? context.handle.timeout().count() : 0));
  run.AddOne({"WAL", {Awaited::kPath, common::kConfigDir}}, [wal] {
    *wal = office::MeasureWalUse();
    return Status();
  });
  const CheckResult check = run.Wait().front();
  if (!check.result.ok()) return check.result;
  return check.warning.ok() ? *wal : MeasuredWal(check.warning);
}

bool HasWalOnItsDisk(const client::NodeView& node, const MeasuredWal& wal) {
  return wal.ok() && wal->has_value() && node.status.has_disk() && node.name == (*wal)->site;
}

// A figure is unset if the site has not told it.
struct SpaceAtSite {
  std::string name;
  std::optional<uint64_t> used = {}, wal = {}, other = {}, free = {}, percent_used = {};
  std::optional<int64_t> days_left = {};
};

// An empty `log` stands for all logs of the node.
SpaceAtSite SpaceOfNode(const client::NodeView& node, const std::string& log,
                        const MeasuredWal& wal) {
  const v1::DiskStatus& disk = node.status.disk();
  const v1::LogStatus* const held = node.Log(log);
  SpaceAtSite site{node.label()};
  if (HasWalOnItsDisk(node, wal)) site.wal = (*wal)->files.bytes;
  uint64_t used = 0, explained = site.wal.value_or(0);
  for (const v1::LogStatus& one : node.status.logs()) {
    if (log.empty() || one.log() == log) used += BytesOfLog(one);
    // Chunks in a bucket do not count as use of the node's disk.
    explained += BytesOfLog(one) - (disk.has_bucket() ? one.chunk_bytes() : 0);
  }
  if (node.reachable) site.used = used;
  if (node.status.has_disk()) {
    site.other = disk.used_bytes() - std::min(disk.used_bytes(), explained);
    site.free = disk.free_bytes();
    site.percent_used = PercentUsed(disk.used_bytes(), disk.free_bytes());
  }
  site.days_left = common::DaysUntilFull(node.status, held != nullptr ? *held : v1::LogStatus());
  return site;
}

// What the table of the sites cannot say about the WAL.
std::vector<Msg> NotesAboutWal(const client::Cluster& cluster, const MeasuredWal& wal) {
  std::vector<Msg> notes;
  if (!wal.ok()) {
    notes.push_back(Msg("PostgreSQL's WAL could not be measured: {}.", {wal.status().what()}));
  } else if (wal->has_value()) {
    const office::WalUse& use = **wal;
    notes = office::ExplainWalUse(use);
    const auto shares = [&wal](const client::NodeView& node) { return HasWalOnItsDisk(node, wal); };
    if (std::ranges::none_of(cluster.nodes(), shares)) {
      const uint64_t other = use.disk.used_bytes - std::min(use.disk.used_bytes, use.files.bytes);
      notes.insert(notes.begin(),
                   Msg("The disk of {} has {} of WAL and {} of other data, and {} are free.",
                       {use.dir, BytesMsg(use.files.bytes), BytesMsg(other),
                        BytesMsg(use.disk.free_bytes)}));
    }
  }
  return notes;
}

using SpaceEntry = v1::SpaceResponse::Entry;

// A word that the node is known to send becomes a message, so that it is translated.
common::Json SpaceWord(const std::string& text) {
  constexpr MsgPattern kWords[] = {
      MsgPattern("log"),           MsgPattern("table"),
      MsgPattern("folder"),        MsgPattern("file"),
      MsgPattern("other"),         MsgPattern("large objects"),
      MsgPattern("other records"), MsgPattern("contents without a record")};
  const auto known = std::ranges::find(kWords, text, &MsgPattern::english);
  return known == std::end(kWords) ? common::Json(text) : common::Json(Msg(*known));
}

common::Json NameOfSpaceEntry(const SpaceEntry& entry) {
  return entry.kind() == "other" ? SpaceWord(entry.name()) : common::Json(entry.name());
}

struct SpaceUse {
  std::vector<SpaceAtSite> sites = {};
  std::vector<Msg> wal_notes = {};
  v1::SpaceResponse lists = {};
  bool many_logs = false;  // `lists` names logs
  bool brief = false;      // `lists` is cut to fit a screen
  Status unread = {};      // why `lists` is empty

  common::Json Json() const {
    const auto site = [](const SpaceAtSite& one) -> common::Json {
      return {{"name", one.name},
              {"used_bytes", common::OrNull(one.used)},
              {"wal_bytes", common::OrNull(one.wal)},
              {"other_bytes", common::OrNull(one.other)},
              {"free_bytes", common::OrNull(one.free)},
              {"days_left", common::OrNull(one.days_left)},
              {"disk_used_percent", common::OrNull(one.percent_used)}};
    };
    const auto note = [](const Msg& text) -> common::Json { return {{"text", text}}; };
    const auto list = [](const auto& entries, const char* bytes_key) {
      return common::ListOf(entries, [bytes_key](const SpaceEntry& entry) -> common::Json {
        return {{"kind", SpaceWord(entry.kind())},
                {"name", NameOfSpaceEntry(entry)},
                {bytes_key, entry.bytes()}};
      });
    };
    return {{"sites", common::ListOf(sites, site)},
            {"wal_notes", common::ListOf(wal_notes, note)},
            {"largest", list(lists.largest(), "bytes")},
            {"growing", list(lists.growing(), "bytes_per_day")}};
  }
  std::string Text() const {
    std::string text = SayTable(
        "SITE {name} | KEMBAR {used_bytes:bytes} | WAL {wal_bytes:bytes} | OTHER "
        "{other_bytes:bytes} | FREE {free_bytes:bytes} | DISK USED % {disk_used_percent} | "
        "DAYS LEFT {days_left}",
        sites, [](const SpaceAtSite& one) {
          using common::OrNull;
          return Columns(one.name, OrNull(one.used), OrNull(one.wal), OrNull(one.other),
                         OrNull(one.free), OrNull(one.percent_used), OrNull(one.days_left));
        });
    for (const Msg& note : wal_notes) text += SayLine("\n{text}", note);
    const auto row = [](const SpaceEntry& entry) {
      return Columns(entry.bytes(), SpaceWord(entry.kind()), NameOfSpaceEntry(entry));
    };
    if (!lists.largest().empty()) text += SayLine("\nThe largest, with all their versions:");
    text += SayTable("SIZE {bytes:bytes} | KIND {kind:word} | NAME {name}", lists.largest(), row);
    if (!lists.growing().empty()) text += SayLine("\nWhat has grown fastest in the last week:");
    text += SayTable("A DAY {bytes_per_day:bytes} | KIND {kind:word} | NAME {name}",
                     lists.growing(), row);
    if (many_logs) return text + SayLine("\n--log NAME shows what uses the disk space of one log.");
    if (!brief || lists.largest().empty()) return text;
    return text + SayLine("\n--top 10 lists more tables, folders and files.");
  }
  Status Error() const { return unread; }
};

// A hub has too many logs to read them all, so it names the largest.
SpaceUse SpaceOfManyLogs(const client::Cluster& cluster, uint64_t top, const MeasuredWal& wal) {
  SpaceUse use{.wal_notes = NotesAboutWal(cluster, wal), .many_logs = true};
  std::map<std::string, uint64_t> sizes;
  for (const client::NodeView& node : cluster.nodes()) {
    use.sites.push_back(SpaceOfNode(node, "", wal));
    for (const v1::LogStatus& log : node.status.logs()) {
      sizes[log.log()] = std::max(sizes[log.log()], BytesOfLog(log));
    }
  }
  std::vector<std::pair<std::string, uint64_t>> logs(sizes.begin(), sizes.end());
  std::ranges::stable_sort(logs, [](const auto& a, const auto& b) { return a.second > b.second; });
  logs.resize(std::min<size_t>(logs.size(), top));
  for (const auto& [name, bytes] : logs) {
    SpaceEntry* const entry = use.lists.add_largest();
    entry->set_kind("log");
    entry->set_name(name);
    entry->set_bytes(bytes);
  }
  return use;
}

Result<v1::SpaceResponse> AskForSpace(const client::LogHandle& handle, uint64_t top) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  auto request = client::RequestFor<v1::SpaceRequest>(handle.log());
  request.set_each_kind(static_cast<uint32_t>(top));
  const client::ProgressFn progress = handle.audience()->Progress(Msg("Reading the log"));
  v1::SpaceResponse last;
  const auto take = [&](const v1::SpaceResponse& answer) {
    progress(answer.records_read(), answer.records());
    last = answer;
    return true;
  };
  // The node answers after each slice of the log, unless its disk hangs.
  const Status read = client::ReadStream(node->tender, &v1::Tender::Stub::Space, request, take,
                                         client::Deadline::Never(), 4 * handle.timeout());
  RETURN_IF_ERROR(read);
  return last;
}

Result<SpaceUse> RunSpace(Context* context, const uint64_t& given_top) {
  const uint64_t top = given_top != 0 ? given_top : kSpaceTop;
  const bool brief = given_top == 0 && context->globals.output != "json";
  const client::LogHandle& handle = context->handle;
  ASSIGN_OR_RETURN(const client::Cluster* const cluster, handle.Connect());
  const MeasuredWal wal = MeasureWalInTime(*context);
  if (context->globals.log.empty() && cluster->Logs().size() > 1) {
    return SpaceOfManyLogs(*cluster, top, wal);
  }
  RETURN_IF_ERROR(handle.Open());
  SpaceUse use{.wal_notes = NotesAboutWal(*cluster, wal), .brief = brief};
  for (const client::NodeView& node : client::OfLog(cluster->nodes(), handle.log()))
    use.sites.push_back(SpaceOfNode(node, handle.log(), wal));
  // The disk space at the sites is worth showing also if the log cannot be read.
  const Result<v1::SpaceResponse> lists = AskForSpace(handle, brief ? kSpaceTopOfText : top);
  if (lists.ok()) use.lists = *lists;
  use.unread = lists.status();
  return use;
}

}  // namespace

void AddSpaceCommand(CommandLine* line) {
  const auto top = std::make_shared<uint64_t>(0);
  line->Add("space",
            Msg("Show the disk space at each site, and which tables, folders and files use it"),
            RunSpace, top)
      .Is({.runs_checks = true})
      .Option("--top", top.get(),
              Msg("{} (default: {}; in JSON: {})",
                  {Msg("How many tables, folders and files to name, of each"), kSpaceTopOfText,
                   kSpaceTop}),
              {.min = 1, .max = 1'000})
      .Shared({"--at"})
      .Footer(Msg("The site reads the whole log for this. Equal contents count once."));
}

}  // namespace kembar::ctl
