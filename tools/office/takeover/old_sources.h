// SPDX-License-Identifier: Apache-2.0
// old_sources.h — whether the sources that a takeover has stopped are unchanged since the restore
// (docs/internals/recovery.md, "The gate").
//
// The agent of this server is not asked, because its places are replaced. Another agent may reach
// only the former primary site. That site is then briefly the primary, unless the target has new
// work.
//
// Thread-safety: none.
#pragma once

#include <vector>

#include "tools/common/target/handover.h"
#include "tools/office/rebuild/preflight.h"
#include "tools/office/switching/failover.h"
#include "tools/office/takeover/journal.h"
#include "tools/restore/plan/loss.h"

namespace kembar::office {

// A source whose agent has last reported that it cannot go on.
struct BlockedSource {
  std::string source;
  Msg why;
  // That agent runs on this server, and inspection shows that its place does not continue the log.
  // Otherwise only a person can know whether its data is lost. PostgreSQL may just be stopped.
  bool is_proven = false;
};
Result<std::vector<BlockedSource>> FindBlockedSources(const TakeoverSetting& setting,
                                                      const Preflight& preflight,
                                                      const std::vector<Incident>& open);
restore::Loss LossOfBlocked(const BlockedSource& blocked);

// One loss for each agent that was waited for in vain.
restore::Losses LossesOfSilence(const std::vector<common::AwaitedSource>& sources,
                                const std::vector<BlockedSource>& blocked = {});

// Whether an agent runs on this server that reads the place which the takeover would replace.
bool IsReadByOwnAgent(const TakeoverSetting& setting, const Preflight& preflight,
                      const std::string& source, const WriterItems& items);
// Whether the takeover itself ends that agent, or replaces the very place that it reads. Then it
// cannot be asked again.
bool EndsHere(const TakeoverSetting& setting, const Preflight& preflight, const std::string& source,
              const WriterItems& items);

// The error that refuses these losses of the old sources; OK: there is none.
Status RefusalOfSources(const restore::Losses& losses);
// Notes in the journal that they are accepted.
void LeaveBehind(const restore::Losses& losses, TakeoverJournal* journal);

// FailOverAsAgreed, after which the handle knows the new primary site.
Status SwitchAsAgreed(const client::LogHandle& handle, const failover::Request& request,
                      const FailoverPreview& shown);

// Stops the agents of `sources` when they have caught up. The losses name the agents that are
// silent, and the work that has come after record `index`.
Result<restore::Losses> AskSourcesAgain(const client::LogHandle& handle,
                                        const std::set<std::string>& sources, uint64_t index);
// Lets the awaited agents record what their sources have accepted meanwhile, and stops them again.
// Agents of every release can do that. Returns what the result lacks, or may lack.
Result<restore::Losses> AskOldSources(const TakeoverSetting& setting, const CourseFacts& facts,
                                      const TakeoverJournal& journal);

}  // namespace kembar::office
