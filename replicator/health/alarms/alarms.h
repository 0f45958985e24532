// SPDX-License-Identifier: Apache-2.0
// alarms.h — what a node knows about itself, and the alarms that follow from it.
//
// Only NodeAlarms decides whether a node is healthy. The status page, /healthz, /metrics and the
// answer to kembarctl all show the list that it returns.
//
// Pure: value types and a function over them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/core/replica.h"
#include "replicator/health/alarms/renewal.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/health/evidence/archive.h"
#include "replicator/health/evidence/damage.h"
#include "replicator/health/evidence/drill.h"
#include "replicator/health/evidence/proof.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/health/evidence/signing.h"
#include "replicator/health/space/disk_space.h"
#include "replicator/log/lost_end.h"
#include "replicator/schema/writer.h"

namespace kembar {

// A capture that feeds a log.
struct SourceSeen {
  std::string source;             // "postgres/epns", "documents/file_prod"
  uint64_t index = 0;             // the record that says when it last made progress
  int64_t time_us = 0;            // when that record was appended, by its primary's clock
  int64_t silent_ms = 0;          // the time since it last made progress
  std::vector<Alarm> alarms;      // the alarms that the capture has reported
  bool retired = false;           // an operator retired it, and it has made no progress since
  std::vector<Alarm> notes = {};  // what its configuration leaves out; that is no trouble
  std::string place = {};         // the folder, or the address of the database; empty: not known
};

// Where an office works. Each is empty if it is not known.
struct OfficeSites {
  std::string original_site = {};  // the log's first primary site
  std::string application = {};    // SPSE runs there: the original site, or the last takeover's
  bool after_incident = false;     // that takeover has answered one (MayFollowBreakIn)
};

struct PackageCounts {
  uint64_t as_of = 0;  // records up to here were counted
  uint64_t complete = 0;
  uint64_t incomplete = 0;
  uint64_t at_risk = 0;
  // How many captured rows and documents there are, and how many of them belong to no package.
  uint64_t rows = 0, loose_rows = 0;
  uint64_t documents = 0, loose_documents = 0;
  uint64_t unproven = 0;
  uint64_t arriving = 0;
  // A subject (gaps.h) for each thing that an incomplete package lacks, the newest first. May be
  // null.
  std::shared_ptr<const std::vector<std::string>> lacks = {};
  bool outdated = false;  // records, documents or sites have changed since the count
  // A subject for each package whose rows lead to files that no rule assigns. Null: there is none.
  std::shared_ptr<const std::vector<std::string>> unassigned = {};
  // A subject for each missing file that a row names, and that no package needs. Null: none.
  std::shared_ptr<const std::vector<std::string>> loose_lacks = {};

  uint64_t all() const { return complete + incomplete + at_risk + unproven + arriving; }
};

// One log, as this node sees it.
struct LogFacts : ReplicaStatus {
  uint64_t quarantines = 0;  // how many sets of records are in quarantine
  // Keys of the alarms that a person of this site has acknowledged.
  std::set<std::string> acknowledged = {};
  // Epochs that began with a loss to which no second person has agreed.
  std::set<uint64_t> losses_by_one_person = {};
  std::optional<PackageCounts> packages = {};  // nothing: not counted yet
  // False: its newest records cannot be read, so the sources and drills are not known.
  bool followed = true;
  std::vector<SourceSeen> sources = {};
  std::vector<Alarm> refused_writers = {};  // agents that run, but may not record their source
  // The data directory, if the node found it empty although it was a site of this log before.
  std::string began_empty = {};
  LogProof proof = {};
  DrillsSeen drills = {};
  std::vector<ArchiveReport> archives = {};  // without those that were given up
  std::vector<Alarm> incidents = {};         // one alarm for each open incident
  LogSpace space = {};
  Filling filling = {};
  std::optional<LostEnd> lost_end = {};
  LogDamage damage = {};
  SigningFacts signing = {};
  std::shared_ptr<const AcceptedGaps> accepted = {};  // by people of this site; may be null
  // The node has not looked at the packages that it had at its start, or their count has failed.
  bool uncounted = false;
  std::vector<Alarm> erasures = {};  // about orders to erase contents
  // While the log's index is being made: how many records it has. Then `followed` is false.
  std::optional<uint64_t> indexed_to = {};
  // While its packs are read for the index of chunks: how much of that is done.
  std::optional<uint64_t> packs_read_percent = {};
  // How many rows and files came too late for a takeover, in the old places of this site.
  uint64_t late = 0;
  uint64_t late_in_clones = 0;    // the part of them with LateFind::of_clone
  bool hub = false;               // this node only keeps a copy of it, and cannot run its SPSE
  bool without_receiver = false;  // at a hub: no receiver in notify.toml names this log
  std::string undelivered = {};   // what kembar-notify could not deliver to those who name it
  OfficeSites office = {};
  std::optional<FileFill> fill = {};           // that of the last takeover which had one
  std::optional<FillProgress> fill_left = {};  // unset: no fill is open
};

// The bucket in which a node keeps its packs.
struct BucketFacts {
  std::string fault;               // why it cannot be used; empty: it can
  bool local_full = false;         // new chunks are refused, because the local limit is reached
  uint64_t local_limit_bytes = 0;  // how much the packs on the local disk may take
  uint64_t local_bytes = 0;        // how much they take
  uint64_t packs = 0;              // how many packs are in the bucket
  uint64_t bytes = 0;              // their size
  uint64_t writes = 0, reads = 0, deletions = 0, failures = 0;  // requests since the start
  std::string not_erased = {};  // why packs that are not needed any more stay; empty: none do
};

struct NodeFacts {
  std::string node;
  std::string node_uuid;  // the identity of its data directory
  int64_t wall_us = 0;
  std::map<std::string, LogFacts> logs;
  // A source without progress for this long raises a critical alarm, and a warning after a third of
  // the time. 0: no alarm.
  int64_t source_silence_ms = 0;
  std::string unreadable;   // why some of these facts are missing; empty: all are known
  std::string store_error;  // why the store is closed; empty: it is open
  // Why the link with a peer is refused, by name: one of the two nodes has a wrong identity.
  std::map<std::string, std::string> refused_links;
  std::set<std::string> versions_differ = {};  // of these peers, those without a common protocol
  // Why this node's last attempt to link with a peer has failed, while there is no link.
  std::map<std::string, Status> unreached = {};
  // By how many milliseconds, at least, the clock of a linked peer differs from this one's.
  std::map<std::string, int64_t> clocks_apart_ms;
  // The institution of each peer that belongs to another one than this node.
  std::map<std::string, std::string> foreign_peers = {};
  std::map<std::string, std::string> failed_hooks;  // for each hook program, why it has failed
  std::string undelivered;  // what kembar-notify could not deliver at this site; empty: nothing
  // When kembar-notify last ran on this server (0: never), and for how long it should have run
  // again. Both are 0 if it is not set up.
  int64_t notified_us = 0;
  int64_t notify_silent_ms = 0;
  bool no_notifier = false;           // `init` has set this server up, and it has no notify.toml
  int64_t certificate_s = INT64_MAX;  // seconds until this node's certificate expires
  CertificateExpiries ends = {};      // of the other certificates of this server
  std::string access_unreadable;      // why access.toml cannot be used; empty: it can
  std::string access_mistake;         // its entries that have no effect; empty: none
  std::string revocation_mistake;     // in the file of CA certificates; empty: none
  std::string config_mistake;         // the same for the configuration
  std::string page_fault;             // why the committee cannot use its page; empty: it can
  uint64_t disk_free_bytes = 0;
  uint64_t disk_reserve_bytes = 0;  // with less free space than this, records are refused
  uint64_t space_needed_bytes = 0;  // with less, documents are refused
  bool disk_full = false;           // records are refused
  DiskHealth disk_health = {};
  std::optional<BucketFacts> bucket = {};  // nothing: the node has no bucket
  int64_t disk_full_us = 0;                // when the disk will be full; 0: not known
  DiskFill disk_fill = {};
  // Contents of documents are refused; they need more free space than records.
  bool documents_refused = false;
  uint64_t blob_limit = 0;  // link_limit.blobs at this time of day; 0: none
  bool stopping = false;
  bool no_connections = false;  // no client can connect, from any address
  bool no_descriptors = false;  // that is because no file can be opened
  bool no_threads = false;      // calls that need a thread are refused
};

// The Alarm::key of the alarms about a loss at the beginning of this epoch: "loss-accepted/7".
std::string LossKey(uint64_t epoch);

// Whether this status, which is younger than the loss, ends the doubt about the end of its log.
bool SettlesLostEnd(const LostEnd& end, const ReplicaStatus& status);

// Returns no alarm while the certificate is valid for another month.
std::vector<Alarm> CertificateAlarms(int64_t seconds_left);

// Returns the worst alarm first.
std::vector<Alarm> NodeAlarms(const NodeFacts& facts);
// What is worth knowing, but asks nobody to act.
std::vector<Alarm> NodeNotes(const NodeFacts& facts);

}  // namespace kembar
