// SPDX-License-Identifier: Apache-2.0
// pages.h — what a node shows over HTTP: pages for people, /metrics, /healthz, and where the
// primary is. Each request takes one fresh snapshot and renders it.
//
// Names of documents can reveal who has made a bid. So a node shows packages only where its address
// for HTTP is a loopback address, behind a web server that asks for a password.
//
// Pure, except for packages and delays, which are read when a page shows them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/content/blob_store.h"
#include "node/content/ledgers.h"
#include "node/engine/engine.h"
#include "node/http/html.h"
#include "node/service/http_server.h"
#include "node/service/process_use.h"
#include "node/view/sources.h"
#include "node/view/watch.h"
#include "replicator/content/exchange.h"
#include "replicator/health/alarms.h"

namespace kembar {

// Contents of documents.
struct BlobSnapshot {
  BlobStats store;
  uint64_t disk_bytes = 0;
  blob::ExchangeCounters exchange;
  std::map<std::string, LedgerStats> logs;
};

// The facts from which alarms follow, and what else the pages show.
struct NodeSnapshot : NodeFacts {
  std::string version;
  int64_t uptime_ms = 0;
  std::vector<std::string> peers;   // as configured
  std::vector<std::string> linked;  // with a live link
  Engine::Stats stats;
  ProcessUse process;
  uint64_t store_bytes = 0;
  BlobSnapshot blobs;
  const DelayHistory* delays = nullptr;  // null: there is none
};

// How far a node is behind: 0 if it holds everything, otherwise the time since it last did. -1: it
// never did, or that is not known.
int64_t LagMs(uint64_t held_index, uint64_t last_index, int64_t level_ms_ago);
// The same for this node as a mirror of the log.
int64_t MirrorLagMs(const ReplicaStatus& status);

// The age of the newest data that this mirror is known to hold, as the primary sees it.
int64_t PeerDelayMs(const ReplicaStatus& primary, const PeerStatus& mirror);
// Records the current delays of all logs.
void NoteDelays(Engine* engine, const Sources& sources, DelayHistory* history);

struct PackageReader {
  Engine* engine = nullptr;  // null: packages are not shown
  const Ledgers* ledgers = nullptr;
};

// Several threads call `snapshot` at the same time.
HttpPages NodePages(const std::function<NodeSnapshot()>& snapshot, const PackageReader& packages);

// The first value of a parameter; empty: there is none.
std::string Parameter(const HttpQuery& query, const std::string& name);
// "en" and "id"; anything else is Bahasa Indonesia.
Language LanguageFrom(std::string_view code);

// The page of one log, for officials as well as for operators: is the data safe, since when, and
// what is to be done? For a node with several logs there is a page of all of them, the worst first.
// `query`: lang; log, which is needed where the node has several; and those of PackagesSection.
std::string RenderStatusPage(const NodeSnapshot& snapshot, const HttpQuery& query,
                             const PackageReader& packages);

// The delays of the last 24 hours and of the last 30 days, as pictures that need no script. A
// sentence above each picture says what matters in it.
void DelayPlots(const NodeSnapshot& snapshot, const std::string& log, HtmlPage* page);

// The packages of a log as a list that can be searched.
// `query`: q, a part of the name, the title or the unit; state, "incomplete" or "at-risk".
void PackagesSection(const PackageReader& packages, const std::string& log, const HttpQuery& query,
                     HtmlPage* page);
// One package with its documents. `query`: log, package.
HttpAnswer PackagePage(const PackageReader& packages, const HttpQuery& query, Language language,
                       int64_t now_us);

// The runbook (docs/runbook.md, docs/runbook.id.md), so that nobody has to look for it on the day
// of a disaster. The text is compiled into the program. `section`: a number; empty: all of them.
std::string RenderRunbook(const std::string& section, Language language, int64_t now_us);
// Adds a link to the section that says what to do about this alarm, if there is one.
void LinkToRunbook(const Alarm& alarm, HtmlPage* page);

// Prometheus text. An unknown value is +Inf where more is worse (a lag, an age), and never 0: "not
// known" does not mean "OK".
std::string RenderMetrics(const NodeSnapshot& snapshot);

}  // namespace kembar
