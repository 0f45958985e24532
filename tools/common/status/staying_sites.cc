// SPDX-License-Identifier: Apache-2.0
#include "tools/common/status/staying_sites.h"

#include <algorithm>

#include "replicator/health/conditions/conditions.h"
#include "replicator/text/texts.h"

namespace kembar::common {
namespace {

constexpr client::Millis kStayingSiteWait{3'000};

}  // namespace

Msg LackOfStayingSite(const client::NodeView& site, const std::string& log, uint64_t until) {
  const std::string name = SiteName(site.label());
  if (!site.reachable) return Msg("{} is not responding", {name});
  const v1::LogStatus* const held = site.Log(log);
  if (held == nullptr) return Msg("{} does not hold this log yet", {name});
  if (held->commit_index() < until)
    return Msg("{} has {} of {} records", {name, CountMsg(held->commit_index()), CountMsg(until)});
  if (held->documents().missing() > 0) {
    return Msg("{} lacks the contents of {} {document|documents}",
               {name, CountMsg(held->documents().missing())});
  }
  const v1::DamageHeld& damage = held->damage();
  const auto hides_contents = [](const v1::Alarm& alarm) {
    return alarm.id() == InfoOf(Condition::kBucketAway).id ||
           alarm.id() == InfoOf(Condition::kDocumentsWait).id;
  };
  if (damage.records() > 0 || damage.documents() > 0 || !damage.files().empty() ||
      !held->hard().alarm().empty() || std::ranges::any_of(site.status.alarms(), hides_contents)) {
    return Msg("{} has an alarm about its copy", {name});
  }
  if (held->documents().checked_to() < until || site.MakesAnIndex(log))
    return Msg("{} has not checked yet whether it has all contents", {name});
  if (std::ranges::count(held->control().config().members(), site.name, &v1::Member::name) == 0)
    return Msg("{} does not count as a copy yet", {name});
  return {};
}

Result<std::vector<Msg>> FindLacksOfStayingSites(const client::LogHandle& handle,
                                                 const Config& staying) {
  ASSIGN_OR_RETURN(const client::NodeView* const best, handle.BestNode());
  const uint64_t until = best->Log(handle.log())->commit_index();
  const client::Deadline give_up = handle.deadline().Within(kStayingSiteWait);
  std::vector<Msg> lacks;
  for (const std::vector<Member>* sites : {&staying.members, &staying.left_out}) {
    for (const Member& site : *sites) {
      const auto ask = [&] {
        return LackOfStayingSite(handle.cluster()->Ask(site.name), handle.log(), until);
      };
      Msg lack = ask();
      for (client::Backoff backoff; !lack.empty() && backoff.Wait(give_up);) lack = ask();
      if (!lack.empty()) lacks.push_back(lack);
    }
  }
  return lacks;
}

}  // namespace kembar::common
