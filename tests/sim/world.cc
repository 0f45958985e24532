// SPDX-License-Identifier: Apache-2.0
// world.cc — see world.h.
#include "tests/sim/world.h"

#include <algorithm>
#include <utility>

#include "replicator/log/items.h"
#include "tests/sim/words.h"

namespace kembar::sim {

std::string Describe(const Message& message) {
  return std::visit(
      Overloaded{
          [](const Heartbeat& m) {
            return "heartbeat e" + EpochText(m.epoch) + " #" + N(m.seq) + " last " +
                   N(m.last_index) + " commit " + N(m.commit_index) + " probe " + N(m.probe_index);
          },
          [](const Position& m) {
            return "position e" + EpochText(m.epoch) + " #" + N(m.seq) + " durable " +
                   N(m.durable_index) + "/" + N(m.received_index) + " commit " + N(m.commit_index) +
                   (m.probe_match ? " match " : " no match ") + N(m.probe_index) +
                   (m.busy ? " busy" : "");
          },
          [](const Entries& m) {
            return "entries e" + EpochText(m.epoch) + " " + N(m.batch->first_index) + ".." +
                   N(m.batch->last_index()) + " commit " + N(m.commit_index);
          },
          [](const Ack& m) { return "ack e" + EpochText(m.epoch) + " " + N(m.durable_index); },
          [](const Refusal& m) { return "refusal: " + m.text; },
          [](const Fetch& m) { return "fetch e" + EpochText(m.epoch) + " " + N(m.first_index); },
      },
      message);
}

// "Protected" may rest on a heartbeat that was under way for a while.
World::LogParts::LogParts(const std::string& log, const Scheduler* time,
                          const WorldOptions& options)
    : truth(log, &submitted_batches, time, options.honest,
            (options.replica.silence_ms + 1'500) * kMs + options.network.spike_us) {}

World::World(uint64_t seed, WorldOptions options, Trace* trace)
    : options_(std::move(options)), trace_(trace), random_(seed), network_(this) {
  for (const std::string& log : options_.logs) {
    logs_[log] = std::make_unique<LogParts>(log, &scheduler_, options_);
  }
  for (const std::string& name : options_.nodes) {
    nodes_[name] = std::make_unique<Node>(this, name);
  }
}

World::~World() = default;

int64_t World::Delay(int64_t typical_us) {
  if (!options_.chance) return typical_us;
  return random_.Between(typical_us / 2, typical_us + typical_us / 2);
}

Client& World::AddClient(const std::string& source, const std::string& log) {
  clients_.push_back(std::make_unique<Client>(this, source, log));
  return *clients_.back();
}

Operator& World::AddOperator(OperatorOrder order) {
  operators_.push_back(std::make_unique<Operator>(this, std::move(order)));
  return *operators_.back();
}

void World::Begin() {
  for (auto& [name, node] : nodes_) node->Start();
  network_.Begin();
  CreateLog create;
  for (const std::string& name : options_.nodes) {
    create.state.config.members.push_back({name, name + ":7000"});
  }
  create.state.config.sync_mirrors = options_.sync_mirrors;
  create.state.config.mode = options_.mode;
  create.state.config.solo_after_ms = options_.solo_after_ms;
  create.state.reason = "created";
  create.state.actor = "operator";
  for (size_t i = 0; i < options_.logs.size(); ++i) {
    create.ticket = NewTicket([](const Reply&) {});
    create.state.log_uuid = "uuid-of-" + options_.logs[i];
    nodes_.at(options_.nodes[i % options_.nodes.size()])->Post(create, options_.logs[i]);
  }
}

std::string World::ReigningNode(const std::string& log) const {
  std::string reigning;
  uint64_t epoch = 0;
  for (const auto& [name, node] : nodes_) {
    if (!node->is_primary(log) || node->stopped()) continue;
    const ReplicaStatus status = node->status(log);
    if (status.epoch >= epoch) {
      epoch = status.epoch;
      reigning = name;
    }
  }
  return reigning;
}

Ticket World::NewTicket(std::function<void(const Reply&)> done) {
  tickets_[next_ticket_].done = std::move(done);
  return next_ticket_++;
}

Ticket World::NewAppendTicket(const Client& client, size_t batch,
                              std::function<void(const Reply&)> done) {
  Waiting& waiting = tickets_[next_ticket_];
  waiting.done = std::move(done);
  waiting.source = client.source();
  waiting.batch = batch;
  waiting.sight = client.sight();
  return next_ticket_++;
}

void World::AnswerTicket(Node* node, const std::string& log, const Reply& reply) {
  auto ticket = tickets_.find(reply.ticket);
  if (ticket == tickets_.end()) return;
  Waiting waiting = std::move(ticket->second);
  tickets_.erase(ticket);
  Mix(reply.index);
  if (!waiting.source.empty() && reply.status.ok()) {
    const uint64_t position = submitted_batches(log)[waiting.source][waiting.batch].position;
    uint64_t index = reply.index;
    if (index == 0) {
      const Result<uint64_t> found =
          FindBatch(node->store(), log, waiting.source, position, reply.repeated->drafts);
      if (!found.ok()) return;  // the disk is corrupt there
      index = *found;
    }
    if (waiting.sight == Sight::kLocal && reply.uncommitted) {
      truth(log).OnAcknowledgedAhead(node->name(), waiting.source, waiting.batch, index);
    } else {
      truth(log).OnAcknowledged(node->name(), reply.epoch, waiting.source, waiting.batch, index);
    }
    if (saying(true)) {
      Say(node->name() + ": acknowledges " + waiting.source + " batch " + N(position) +
              " at record " + N(index) + (reply.repeated ? ", had it" : "") + ", " +
              N(reply.sites) + " sites" + (reply.uncommitted ? ", not committed" : ""),
          true);
    }
  } else if (!waiting.source.empty() && saying(true)) {
    Say(node->name() + ": refuses " + waiting.source + ": " + reply.status.message(), true);
  }
  // The answer may be lost on its way.
  if (options_.chance && !network_.quiet() && random_.PerMille(options_.network.loss_per_mille)) {
    return;
  }
  After(Delay(400), [done = std::move(waiting.done), reply] { done(reply); });
}

void World::Say(const std::string& text, bool important) {
  if (important || options_.trace_messages) trace_->Line(now_us(), text);
}

}  // namespace kembar::sim
