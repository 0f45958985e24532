// SPDX-License-Identifier: Apache-2.0
// pages.h — what a node shows over HTTP: pages for people, /metrics, /healthz, and where the
// primary is. Each request takes one fresh snapshot and renders it.
//
// Names of documents can reveal who has made a bid. So a node shows packages only to those who have
// logged in (committee.h), and never those names. Only a node without TLS, such as the demo's, also
// shows packages at a loopback address.
//
// Pure, except for packages, delays and outages, which are read when a page shows them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "node/engine/engine.h"
#include "node/http/html.h"
#include "node/service/http_server.h"
#include "node/service/program.h"
#include "node/view/catalog.h"
#include "node/view/sources.h"
#include "node/view/status_cache.h"
#include "node/view/timed_calls.h"
#include "node/watch/delays.h"
#include "node/watch/outage_history.h"
#include "node/watch/watch.h"
#include "replicator/health/alarms/alarms.h"
#include "replicator/health/conditions/runbook.h"

namespace kembar {

// Everything that the pages show about a node at one time.
struct NodeSnapshot : NodeState {
  std::string version;
  int64_t uptime_ms = 0;
  std::map<std::string, bool> peers;  // the configured peers; true: the peer is linked
  Engine::Stats stats;
  ProcessUse process;
  const DelayHistory* delays = nullptr;  // null: the page shows no history
  OutageHistory* outages = nullptr;      // only the status page can do without it
};

// Where the pages read packages, and who reads them.
struct PackageReader {
  PackageCatalog* catalog = nullptr;  // null: packages are not shown
  int64_t wait_ms = 1'000;            // how long a page may wait for the list of packages
  const Account* account = nullptr;   // who has logged in; null: an operator
  bool reads_log = false;       // the caller may read the log itself, so no name is hidden from him
  TimedCalls* calls = nullptr;  // limits the time of the status page; null: it has no limit
  // Searches in the log give up at this time of the steady clock.
  int64_t until_ms = INT64_MAX;
  // Nobody has logged in. The status page tells of an outage or a takeover, but lists no package.
  bool only_counts = false;
  bool late = false;  // nothing is read, because the disk has not answered in time

  bool SeesAll() const { return account == nullptr || account->all; }
  bool SeesUnit(const std::string& unit) const { return SeesAll() || account->Sees(unit); }
  bool Sees(const PackageInfo& one) const {
    return SeesAll() || std::ranges::any_of(one.units, [&](auto& unit) { return SeesUnit(unit); });
  }
};

// Returns the plain pages of a node by path. The HTTP server's thread calls `snapshot` for each
// request.
HttpPages NodePages(const std::function<NodeSnapshot()>& snapshot, const PackageReader& packages);

// The page of one log, for officials as well as for operators: is the data safe, since when, and
// whom to call? `query`: lang; log, without which a node with several gives RenderHub; and those of
// PackagesSection. Unless the query searches packages, the verdict comes in time, if need be alone.
HttpAnswer RenderStatusPage(const NodeSnapshot& snapshot, const HttpQuery& query,
                            const PackageReader& packages);
// All logs of a node, the worst first. `query`: lang; q, a part of an office's name; sort=name.
HttpAnswer RenderHub(const NodeSnapshot& snapshot, const HttpQuery& query,
                     const PackageReader& packages);
// One package with its documents. `query`: lang, log, package.
HttpAnswer RenderPackage(const NodeSnapshot& snapshot, const HttpQuery& query,
                         const PackageReader& packages);
// A statement. `query`: lang, log; package, or else from and to; format=markdown.
HttpAnswer RenderReport(const NodeSnapshot& snapshot, const HttpQuery& query,
                        const PackageReader& packages);
// Says why something cannot be shown. The error itself could tell of other packages, so it only
// goes to the node's log.
MsgPattern FailurePattern(const Status& failure);
// Here and below, `account` is who can log out.
HttpAnswer RenderFailure(const HttpQuery& query, const Status& failure,
                         const Account* account = nullptr);

// One page of docs/guide/. `query`: lang; page, its number or "move" (default: the index).
HttpAnswer RenderGuide(const HttpQuery& query, const Account* account = nullptr);
// The runbook (pages 8 to 11 of docs/guide/), so that nobody has to look for it on the day
// of a disaster. It is compiled into the program. `query`: lang; section, a number (default: all).
HttpAnswer RenderRunbook(const HttpQuery& query, const Account* account = nullptr);
// Adds a link to that section, if it is one.
void LinkToRunbook(Runbook section, HtmlPage* page);

// What the alarm with the id in the query means, and what to do.
HttpAnswer RenderAlarm(const HttpQuery& query, const Account* account = nullptr);
void LinkToAlarm(const Alarm& alarm, HtmlPage* page);

// Returns the page /metrics, in the text format of Prometheus.
std::string RenderMetrics(const NodeSnapshot& snapshot);

}  // namespace kembar
