// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/new_server.h"

#include <sys/stat.h>

#include <algorithm>
#include <optional>

#include "replicator/base/escape.h"
#include "replicator/log/epoch_history.h"
#include "replicator/text/texts.h"
#include "tools/office/site/running_site.h"
#include "tools/office/site/site_files.h"
#include "tools/office/switching/lost_agents.h"

namespace kembar::office {
namespace {

constexpr client::Millis kCatchUpPollInterval{1'000};
// As a multiple of --timeout. A slow link needs a while for one chunk.
constexpr int kFillingTimeouts = 10;

// What a site still lacks of the primary's log.
struct StillToCome {
  uint64_t records = 0, documents = 0, unchecked = 0;
  uint64_t stored_bytes = 0;  // it grows while a large document arrives
  // `counts`: the site knows the newest membership as committed, and that names it with its present
  // data directory. So it is a full member.
  bool has_records = false, counts = false;

  bool IsNothing() const { return counts && records == 0 && documents == 0 && unchecked == 0; }
  bool operator==(const StillToCome&) const = default;
};

// `until` is the primary's commit index when the wait began. Documents that the primary lacks too
// are not awaited. Unset: one of the two does not answer.
std::optional<StillToCome> PollCatchUp(const client::LogHandle& handle, const std::string& site,
                                       uint64_t until) {
  const client::NodeView* const primary = handle.cluster()->Primary(handle.log());
  const client::NodeView* const node = handle.cluster()->Find(site);
  if (primary == nullptr || node == nullptr || !node->reachable) return std::nullopt;
  const v1::LogStatus& all = *primary->Log(handle.log());
  const v1::LogStatus* const held = node->Log(handle.log());
  if (held == nullptr) return StillToCome{.records = until};
  const auto more = [](uint64_t a, uint64_t b) { return a - std::min(a, b); };
  const auto is_it = [node](const v1::Member& member) {
    return member.name() == node->name &&
           member.directory() == DirectoryOf(node->status.node_uuid());
  };
  return StillToCome{.records = more(until, held->commit_index()),
                     .documents = more(held->documents().missing(), all.documents().missing()),
                     .unchecked = more(until, held->documents().checked_to()),
                     .stored_bytes = held->chunk_bytes(),
                     .has_records = held->commit_index() >= until,
                     .counts = held->commit_index() >= held->control_index() &&
                               std::ranges::any_of(held->control().config().members(), is_it)};
}

// A node needs some seconds until it trusts a server that has just joined.
Status AwaitHolderOfLog(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(client::Cluster* const cluster, handle.Connect());
  for (const client::Deadline deadline = handle.deadline(); cluster->Logs().empty();) {
    const auto silent = std::ranges::find(cluster->nodes(), false, &client::NodeView::reachable);
    if (silent == cluster->nodes().end()) break;
    if (!client::Backoff(kCatchUpPollInterval, kCatchUpPollInterval).Wait(deadline))
      return silent->error.Prepend(Msg::Plain(silent->label()));
    RETURN_IF_ERROR(cluster->Refresh());
  }
  return {};
}

// The `invite` of an older site does not fail over, and neither does that of a script.
Status RefuseWithoutPrimary(const client::LogHandle& handle, const std::string& site) {
  ASSIGN_OR_RETURN(const client::NodeView* const holder, handle.BestNode());
  return {Code::kNotFound,
          Msg("{} gets nothing, because the log has no primary site", {SiteName(site)}),
          Msg("if the old server is lost: kembarctl --log {} failover --to {}",
              {handle.log(), holder->name})};
}

}  // namespace

Result<std::map<std::string, ServerReplacement::Needed>> ServerReplacement::FindNeeded() const {
  ASSIGN_OR_RETURN(const v1::StatusResponse here, AskOwnNode(own_));
  std::map<std::string, Needed> all;
  for (const std::string& log : LogsOfSilentPrimary(here, plan_)) {
    Needed needed{own_.OfLog(log),
                  {.to = here.node(),
                   .without = {plan_.name},
                   .command = "--log " + log + " failover",
                   .reason = "a new server replaces " + plan_.name,
                   .actor = client::Actor()}};
    RETURN_IF_ERROR(needed.handle.Open());
    const client::NodeView* const primary = needed.handle.cluster()->Primary(log);
    if (primary != nullptr && primary->name != plan_.name) continue;  // a third site has gone on
    // A node that has lost only its data answers, and so cannot be left out.
    const client::NodeView* const old = needed.handle.cluster()->Find(plan_.name);
    if (old != nullptr && old->reachable) {
      const v1::LogStatus* const held = old->Log(log);
      if (held == nullptr || held->durable_index() == 0) needed.request.without.clear();
    }
    all.emplace(log, std::move(needed));
  }
  return all;
}

Status ServerReplacement::AgreeTo(const Needed& needed) {
  const std::string& here = needed.request.to;
  const Result<FailoverPreview> foreseen = PreviewFailover(needed.handle, needed.request);
  RETURN_IF_ERROR(foreseen.status().Prepend(
      Msg("{} must be the primary site before it can fill a new server", {SiteName(here)})));
  client::Audience* const audience = own_.audience();
  audience->Note(Msg("{} of log {} to {}: what is known", {"failover", needed.handle.log(), here}));
  for (const Msg& line : foreseen->lines) audience->Note("  " + line);
  audience->Note(
      Msg("When a new server of {} comes with the code, {} becomes the primary site, and fills it. "
          "Until then nothing is changed.",
          {SiteName(plan_.name), SiteName(here)}));
  RETURN_IF_ERROR(audience->Confirm(Msg("Type {} to continue:", {here}), here));
  agreed_[needed.handle.log()] = *foreseen;
  return {};
}

Status ServerReplacement::Agree() {
  ASSIGN_OR_RETURN(const auto all, FindNeeded());
  for (const auto& [log, needed] : all) {
    // `only_itself`: no new server can come under that name, so no failover has to be agreed. A
    // site that answers with its log may join again, and a new server is refused in its place.
    const bool only_itself = !plan_.replaces || needed.handle.Site(plan_.name).ok();
    if (!needed.request.without.empty() && only_itself) continue;
    if (!IsUnattended()) {
      RETURN_IF_ERROR(AgreeTo(needed));
      continue;
    }
    own_.audience()->Note(
        Msg("Warning: {} is silent, and a new server gets nothing without a failover. Without a "
            "terminal, this command fails over only with --yes.",
            {SiteName(plan_.name)}));
  }
  return {};
}

Status ServerReplacement::FailOverForNewServer(const v1::Site& newcomer,
                                               const v1::Candidacy& candidacy) {
  ASSIGN_OR_RETURN(auto all, FindNeeded());
  // A server that is set up may have the log, unless it was seen to be empty.
  if (candidacy.set_up())
    std::erase_if(all, [](const auto& one) { return !one.second.request.without.empty(); });
  if (IsUnattended()) {
    // The log still has the address of the old server.
    const std::string nodes = ShellWord(own_.options().nodes + "," + newcomer.address());
    std::vector<Msg> commands;
    commands.reserve(all.size());
    for (const auto& [log, needed] : all)
      commands.push_back(
          Msg("when the new node runs: kembarctl --node {} --log {} failover --to {}",
              {nodes, log, needed.request.to}));
    left_to_do_ = all.empty() ? Msg() : Msg::Join(commands, "; ");
    return {};
  }
  for (const auto& [log, needed] : all) {
    if (agreed_.contains(log)) continue;
    if (!yes_) {
      return {Code::kPrecondition,
              Msg("{} still responded when it was invited, so nobody has agreed to a failover",
                  {SiteName(plan_.name)}),
              Msg("at {}, end the invitation with Ctrl-C, and type it again", {needed.request.to})};
    }
    RETURN_IF_ERROR(AgreeTo(needed));
  }
  for (const auto& [log, needed] : all) {
    RETURN_IF_ERROR(FailOverAsAgreed(needed.handle, needed.request, agreed_.at(log)));
    failed_over_ = true;
    own_.audience()->Note(
        Msg("{} is the primary site of the log {} now.", {SiteName(needed.request.to), log}));
  }
  return {};
}

// Without a primary, a mirror may hold records that only the failover makes readable.
Status CheckLogHasHeldData(const client::LogHandle& handle, const std::string& site,
                           const std::string& config_dir) {
  const client::Cluster& cluster = *handle.cluster();
  const std::string& log = handle.log();
  bool is_known = false;
  for (const client::NodeView& node : cluster.nodes()) {
    const v1::LogStatus* const held = node.Log(log);
    if (held == nullptr || held->durable_index() == 0) continue;
    const bool has_more =
        cluster.Primary(log) == nullptr && held->durable_index() > held->commit_index();
    if (has_more || !HasNoData(*held)) return {};
    is_known = true;
  }
  if (!is_known) return {};
  const client::NodeView* const own = cluster.Find(site);
  const Msg advice = own == nullptr ? Msg() : AdviceToJoinAgain(config_dir, own->status);
  return {Code::kPrecondition,
          Msg("the log {} has never held any data here, so there is nothing to restore", {log}),
          advice.empty() ? Msg("restore from another mirror or from a backup. To change only the "
                               "primary site, see {}",
                               {"kembarctl failover --help"})
                         : advice};
}

std::string FindHolder(const client::LogHandle& handle, const common::TakeoverOptions& options,
                       bool lacks_files) {
  const std::string& log = handle.log();
  const client::NodeView* const here = handle.cluster()->Find(options.to);
  const uint64_t missing = lacks_files ? UINT64_MAX : here->Log(log)->documents().missing();
  if (missing == 0 || options.rehearse) return {};
  if (options.dry_run && FindLostAgents(handle, options.to).empty()) return {};
  std::pair<uint64_t, std::string> best{missing, ""};
  for (const client::NodeView& node : handle.cluster()->nodes()) {
    const v1::LogStatus* const held = node.reachable ? node.Log(log) : nullptr;
    if (held == nullptr || node.name == options.to || held->documents().checked_to() == 0 ||
        std::ranges::contains(options.without, node.name))
      continue;
    best = std::min(best, {held->documents().missing(), node.name});
  }
  return best.second;
}

void CountContentsToCome(const client::LogHandle& handle, const common::TakeoverOptions& options,
                         std::vector<DiskFacts>* disks) {
  struct stat data{};
  // A node that runs on another server shares no disk with the folder.
  if (::stat(DataFolderIn(options.config_dir).c_str(), &data) != 0) return;
  const client::NodeView here = handle.cluster()->Ask(options.to);
  const v1::LogStatus* const held = here.Log(handle.log());
  const auto disk = std::ranges::find(*disks, data.st_dev, &DiskFacts::device);
  if (held != nullptr && disk != disks->end()) disk->node_bytes = held->documents().left_bytes();
}

Result<bool> AwaitSiteCatchUp(const client::LogHandle& handle, const std::string& site,
                              CatchUpGoal enough, bool accept_loss) {
  RETURN_IF_ERROR(AwaitHolderOfLog(handle));
  RETURN_IF_ERROR(handle.BestNode().status());  // it knows the agents only when it has its index
  ASSIGN_OR_RETURN(const client::NodeView* const node, handle.Site(site));
  const client::NodeView* const primary = handle.cluster()->Primary(handle.log());
  if (primary == nullptr && node->Log(handle.log()) == nullptr)
    return RefuseWithoutPrimary(handle, site);
  if (primary == nullptr || primary == node) return false;
  const uint64_t until = primary->Log(handle.log())->commit_index();
  StillToCome left = PollCatchUp(handle, site, until).value_or(StillToCome());
  if (left.IsNothing()) return false;
  // If a member has only got a new disk, the log shows the loss when that disk counts.
  const auto& members = primary->Log(handle.log())->control().config().members();
  const bool new_disk =
      !left.counts && std::ranges::count(members, node->name, &v1::Member::name) > 0;
  // The office may be lost before any agent has reached the log.
  const bool only_empty = left.records == until && primary->Log(handle.log())->sources().empty();
  if (!new_disk && !only_empty && FindLostAgents(handle, site).empty()) return false;
  const auto is_enough = [&] {
    return left.IsNothing() ||
           (enough == CatchUpGoal::kMembership && left.counts && left.unchecked == 0) ||
           (enough == CatchUpGoal::kRecords && left.has_records && (left.counts || !new_disk));
  };
  if (is_enough()) return true;
  client::Audience* const audience = handle.audience();
  audience->Note(
      Msg("{} is still fetching the data from {}. The takeover waits for that. You may press "
          "Ctrl-C, and type the command again later.",
          {SiteName(site), SiteName(primary->name)}));
  const client::Millis patience = kFillingTimeouts * handle.timeout();
  client::Deadline give_up = client::Deadline::After(patience);
  while (!is_enough() &&
         client::Backoff(kCatchUpPollInterval, kCatchUpPollInterval).Wait(give_up)) {
    RETURN_IF_ERROR(handle.cluster()->Refresh());
    const StillToCome now = PollCatchUp(handle, site, until).value_or(left);
    if (std::exchange(left, now) != now) give_up = client::Deadline::After(patience);
    audience->Update(Msg("Still to come: {} {record|records}, {} {document|documents}",
                         {CountMsg(left.records), CountMsg(left.documents)}));
  }
  audience->Update(Msg());
  if (is_enough()) return !left.IsNothing();
  if (accept_loss) return false;
  return Status{Code::kTimeout,
                Msg("{} still lacks data, and nothing more arrives", {SiteName(site)}),
                Msg("see kembarctl status, and then type the same command again")};
}

}  // namespace kembar::office
