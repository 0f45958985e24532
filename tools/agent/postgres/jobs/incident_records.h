// SPDX-License-Identifier: Apache-2.0
// incident_records.h — what the log says about a source's incidents, and a way to add to it.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/agent/base/incident_watcher.h"
#include "tools/agent/base/log_client.h"
#include "tools/common/client/read_incidents.h"
#include "tools/common/incidents/incident_reader.h"

namespace kembar::agent {

struct IncidentRecords {
  IncidentRecords(const common::AgentConfig& config, const std::string& source)
      : cluster(config.nodes, Sight::kLocal),
        writer(config, IncidentsWriter(config, source + "/start")) {}

  Status Read(const std::string& log, const std::string& source) {
    cluster.LimitToLog(log);
    RETURN_IF_ERROR(cluster.Refresh());
    const client::NodeView* const primary = cluster.Primary(log);
    if (primary == nullptr) return {Code::kUnavailable, Msg("log {} has no primary", {log})};
    incident_reader = {cluster.Stubs(primary->address), log};
    newest = client::ReadableIndex(*primary->Log(log));
    ASSIGN_OR_RETURN(registry, client::ReadIncidentRegistry(incident_reader.node.get(), log, {}));
    ASSIGN_OR_RETURN(boundary, history::LogReader(incident_reader.node, log)
                                   .Get(kNoPackage, TransactionItem(source, true), {}));
    for (const Incident& incident : registry.All(source)) {
      if (!StopsCapture(incident.kind)) continue;
      if (!incident.end) open = incident;
      if (incident.end && !incident.end->by.empty()) closed = incident.end->index;
    }
    return {};
  }

  Status Append(std::vector<v1::Draft> drafts) {
    if (drafts.empty()) return {};
    RETURN_IF_ERROR(writer.Connect());
    return writer.Append(std::move(drafts));
  }

  // Returns the record that ends the open incident, if there is one.
  std::vector<v1::Draft> End(const IncidentEnd& end) const {
    if (!open) return {};
    return {PutDraft(IncidentEndItem(*open), EncodeIncidentEnd(end))};
  }

  client::Cluster cluster;
  LogClient writer;
  incidents::IncidentReader incident_reader;
  uint64_t newest = 0;
  IncidentRegistry registry;
  std::optional<history::Version> boundary;  // the source's last transaction
  std::optional<Incident> open;              // the incident that stops the capture
  uint64_t closed = 0;                       // the record in which a person last closed one
};

}  // namespace kembar::agent
