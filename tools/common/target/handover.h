// SPDX-License-Identifier: Apache-2.0
// handover.h — an operator's orders to the agents that record a log's sources: to catch up, to
// stop, and to give way to another agent. The orders and the answers are items of the log
// (replicator/schema/writer.h), so the log needs a primary. Each function may be called again after
// it was interrupted.
//
// Thread-safety: none.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "replicator/schema/takeover_note.h"
#include "replicator/schema/writer.h"
#include "tools/common/client/log_handle.h"

namespace kembar::common {

struct AwaitedSource {
  std::string source;  // "postgres/epns_prod"
  std::string host;    // where its agent runs; empty: not known
  // Empty: the log has all that the source had accepted when the wait began. Otherwise a reason,
  // such as "its agent does not answer".
  Msg why_not;
};

// Asks the agent that `items` name to record all that its source has now. Returns the order's
// index.
Result<uint64_t> OrderFlush(const client::LogHandle& handle, const std::string& source,
                            const WriterItems& items);
inline bool HasFlushed(const WriterItems& items, uint64_t order) {
  return order != 0 && items.reply.flush >= order && items.reply.left == 0;
}

// Waits until the agent of each source that is not retired has recorded its last row and file. It
// gives up on an agent that is silent for ten seconds, or makes no progress for --timeout.
Result<std::vector<AwaitedSource>> AwaitSources(const client::LogHandle& handle);

// The same, and then each agent stops recording until MoveSource or ResumeSource. An agent that is
// down stays stopped when it starts again. The agents of the sources in `lost` only get the
// order, and are not in the result.
Result<std::vector<AwaitedSource>> StopSources(const client::LogHandle& handle,
                                               const std::set<std::string>& lost);

// Lets the stopped agents of `sources` record what has come meanwhile, and stops them again.
Result<std::vector<AwaitedSource>> StopSourcesAgain(const client::LogHandle& handle,
                                                    const std::set<std::string>& sources);

// Lets the next other agent that comes under this name take the source. `host` is the name of the
// only machine whose agent may do that (HostName); empty: any.
Status MoveSource(const client::LogHandle& handle, const std::string& source,
                  const std::string& host = "", bool initial_sync_lost = false);
// The same for a takeover. It sets `move.of`.
Status MoveSource(const client::LogHandle& handle, const std::string& source, WriterOrder move,
                  const TakeoverNote& note);
Status PutFill(const client::LogHandle& handle, const std::string& source, const FileFill& fill);

inline constexpr int64_t kWriterLivesMs = 90'000;  // a capture reports every 30 s
// Asks the agent that has claimed the source whether it lives, as another agent would.
Result<bool> WriterAnswers(const client::LogHandle& handle, const std::string& source);

// Takes back StopSources and MoveSource, unless another agent has taken the source.
Status ResumeSource(const client::LogHandle& handle, const std::string& source);

// Ends the alarms of agents that were refused. One that still is says so again.
Status ForgetRefusals(const client::LogHandle& handle);

struct SourceWriter {
  std::string id;     // it changes when another agent takes the source; empty: no agent has said it
  std::string host;   // the name of the agent's machine
  std::string place;  // the directory, or the database as "host=H port=P dbname=D"
};
Result<SourceWriter> WriterOf(const client::LogHandle& handle, const std::string& source);

}  // namespace kembar::common
