// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/invitation.h"

#include <algorithm>

#include "tools/office/site/running_site.h"

namespace kembar::office {
namespace {

const v1::LogStatus* HeldLog(const v1::StatusResponse& here, const std::string& log) {
  const auto found = std::ranges::find(here.logs(), log, &v1::LogStatus::log);
  return found == here.logs().end() ? nullptr : &*found;
}

}  // namespace

Result<Invitation> PlanInvitation(const v1::StatusResponse& here, const InviteRequest& invited) {
  if (client::IsSame(invited.name, here.node())) {
    return Status(Code::kInvalid, Msg("{} is this site", {invited.name}),
                  Msg("name the site that is to join"));
  }
  // The plan if a log here has a site of this name. --office says that no replacement is meant, so
  // then only that site itself, with its old keys, may come again.
  Invitation known{invited.office ? v1::Welcome::KIND_KNOWN_SITE : v1::Welcome::KIND_REPLACEMENT,
                   invited.name,
                   {},
                   !invited.office};
  // The logs that a new mirror could get: the one of --log, or else those that this site leads.
  std::vector<std::string> offered;
  for (const v1::LogStatus& log : here.logs()) {
    if (!invited.log.empty() && !client::IsSame(log.log(), invited.log)) continue;
    if (!invited.log.empty() || log.role() == v1::ROLE_PRIMARY) offered.push_back(log.log());
    for (const std::string& site : SitesOf(log)) {
      if (!client::IsSame(site, invited.name)) continue;
      known.name = site;
      known.logs.push_back(log.log());
    }
  }
  if (!known.logs.empty()) return known;
  // A server may be lost before any log knows it. A site of another log was not meant.
  const bool replaces = !invited.office && LogsOfSite(here, invited.name).empty();
  // A hub leads a log while it fills a new server. A new office must not get that log.
  if (invited.office || (invited.log.empty() && (offered.empty() || invited.at_hub))) {
    return Invitation{v1::Welcome::KIND_OFFICE, invited.name, {}, replaces};
  }
  if (offered.empty()) {
    return Status(Code::kNotFound, Msg("this site does not hold the log {}", {invited.log}),
                  Msg("kembarctl log list"));
  }
  if (offered.size() == 1 && (here.logs_size() == 1 || !invited.log.empty())) {
    return Invitation{v1::Welcome::KIND_FURTHER_SITE, invited.name, offered, replaces};
  }
  return Status(Code::kInvalid, Msg("this site holds several logs"),
                Msg("for a new office add --office; for a mirror of one log add --log"));
}

Result<Invitation> SettleInvitation(const v1::StatusResponse& here, Invitation plan,
                                    const std::string& name, const v1::Candidacy& candidacy) {
  if (name != plan.name) {
    return Status(Code::kPrecondition,
                  Msg("the invitation is for {}, not for {}", {plan.name, name}),
                  Msg("at the new site, type the command again with --site {}", {plan.name}));
  }
  if (plan.kind == v1::Welcome::KIND_REPLACEMENT || plan.kind == v1::Welcome::KIND_KNOWN_SITE) {
    if (candidacy.set_up()) plan.kind = v1::Welcome::KIND_KNOWN_SITE;
    return plan;
  }
  // An invited mirror that names a log of its own becomes an office instead. It then does not get
  // the log of the plan, and this site mirrors its log. The check below ensures that this is no log
  // that is held here, so it gets no existing data.
  if (plan.kind == v1::Welcome::KIND_FURTHER_SITE && candidacy.new_log().empty()) return plan;
  // A new server would begin an empty log here. An office that moves brings its own.
  if (!plan.held_at.empty() && !candidacy.set_up()) {
    return Status(
        Code::kPrecondition,
        Msg("the data of {} is at the hub's node {}, not at {}", {name, plan.held_at, here.node()}),
        Msg("if this server replaces a lost one, the hub's staff must invite it on {}. "
            "Another office needs another name",
            {plan.held_at}));
  }
  std::string log = candidacy.new_log().empty() ? name : candidacy.new_log();
  if (candidacy.set_up() && candidacy.logs_size() != 1) {
    return Status(Code::kPrecondition,
                  Msg("the new site must be the primary site of exactly one log"),
                  Msg("choose one with --log"));
  }
  if (candidacy.set_up()) log = candidacy.logs(0);
  // The office would get the rights on the other office's log.
  for (const v1::LogStatus& held : here.logs()) {
    if (!client::IsSame(held.log(), log)) continue;
    return Status(Code::kExists,
                  Msg("another office has a log called {} at {}", {log, here.node()}),
                  Msg("choose another name with --id"));
  }
  return Invitation{v1::Welcome::KIND_OFFICE, name, {log}, plan.replaces};
}

std::vector<std::string> LogsOfSilentPrimary(const v1::StatusResponse& here,
                                             const Invitation& plan) {
  std::vector<std::string> logs = plan.logs;
  std::erase_if(logs, [&](const std::string& name) {
    const v1::LogStatus* const log = HeldLog(here, name);
    return log == nullptr || log->control().primary() != plan.name ||
           log->state() != v1::LOG_STATE_NO_PRIMARY;
  });
  return logs;
}

std::vector<std::string> LogsOfSite(const v1::StatusResponse& here, const std::string& name) {
  const auto is_it = [&name](const std::string& site) { return client::IsSame(site, name); };
  std::vector<std::string> logs;
  for (const v1::LogStatus& log : here.logs()) {
    if (std::ranges::any_of(SitesOf(log), is_it)) logs.push_back(log.log());
  }
  return logs;
}

bool HasNoData(const v1::LogStatus& log) {
  const v1::PackageTotals& count = log.packages();
  const uint64_t packages =
      count.complete() + count.incomplete() + count.at_risk() + count.unproven() + count.arriving();
  // A node that has examined the log lists at least itself in `sites`. Without that, the 0 in
  // `last_record_us` would mean "not known" instead of "no record has data".
  // That field is set only in a log without a capture, so captured data shows in `packages`.
  return !log.proof().sites().empty() && log.proof().last_record_us() == 0 && packages == 0;
}

std::vector<std::string> OtherSitesOf(const v1::StatusResponse& here, const std::string& log,
                                      const std::string& newcomer) {
  const v1::LogStatus* const held = HeldLog(here, log);
  std::vector<std::string> sites = held == nullptr ? std::vector<std::string>() : SitesOf(*held);
  std::erase(sites, here.node());
  std::erase(sites, newcomer);
  return sites;
}

Status CheckWelcome(const v1::StatusResponse& here, const v1::Candidacy& offered,
                    const JoinResult& joined) {
  const v1::LogStatus* const held = HeldLog(here, joined.log);
  const bool office = joined.welcome.kind() == v1::Welcome::KIND_OFFICE;
  // An office shares only a log that it has offered. Otherwise the log must be new here, or have
  // the inviting site already.
  const bool fits =
      office ? std::ranges::count(offered.logs(), joined.log) != 0
             : held == nullptr || std::ranges::count(SitesOf(*held), joined.site.name()) != 0;
  if (fits && joined.welcome.kind() != v1::Welcome::KIND_UNSPECIFIED) return {};
  return {Code::kPrecondition,
          Msg("{} is no site of the log {} that this site holds", {joined.site.name(), joined.log}),
          Msg("nothing was changed here; call that site")};
}

}  // namespace kembar::office
