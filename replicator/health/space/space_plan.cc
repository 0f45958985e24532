// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/space/space_plan.h"

#include <algorithm>

#include "replicator/health/space/disk_space.h"
#include "replicator/text/texts.h"

namespace kembar {
namespace {

// What a row and a file take beside their own bytes: names, hashes, and the index.
constexpr uint64_t kBesideRowBytes = 150, kBesideFileBytes = 1'000;
constexpr uint64_t kBytesOfOneInode = uint64_t{32} << 20;  // half a pack
// So little changes nothing on any disk, and some files are always on their way.
constexpr uint64_t kTriflingBytes = uint64_t{32} << 20;
// The guard gives up a slot before the disk is full. So only the WAL of a short outage must fit.
constexpr uint64_t kSlotPlannedBytes = uint64_t{1} << 30;

uint64_t LessOrZero(uint64_t bytes, uint64_t less) { return bytes - std::min(bytes, less); }

struct StillToStore {
  uint64_t database = 0, uploads = 0;
  uint64_t all() const { return database + uploads; }
};

StillToStore StillToStoreAt(const SiteSpace& site, const SpaceFacts& facts) {
  uint64_t most_chunks = 0;
  for (const SiteSpace& any : facts.sites) most_chunks = std::max(most_chunks, any.chunk_bytes);
  // The chunks of a file are stored before the log lists it, so `ahead` of the unlisted bytes are
  // at the fullest site already. A site needs the rest, and what it lacks of that site's chunks.
  const uint64_t ahead =
      facts.initial_sync_of_files ? LessOrZero(most_chunks, facts.listed_bytes) : 0;
  return {LessOrZero(facts.table_bytes + facts.rows * kBesideRowBytes, site.record_bytes),
          LessOrZero(facts.file_bytes + facts.files * kBesideFileBytes, ahead) +
              (most_chunks - site.chunk_bytes)};
}

Msg NeedsMsg(const StillToStore& need) {
  if (need.database == 0) return Msg("the uploads need {}", {BytesMsg(need.uploads)});
  if (need.uploads == 0) return Msg("the database needs {}", {BytesMsg(need.database)});
  return Msg("the database needs {} and the uploads need {}",
             {BytesMsg(need.database), BytesMsg(need.uploads)});
}

// One disk, with all sites that write to it.
struct PlannedDisk {
  const SiteSpace* first = nullptr;
  std::vector<std::string> sites = {};
  StillToStore need = {};
  uint64_t reserve_bytes = 0;
  uint64_t postgres_bytes = 0;
  bool has_postgres = false;

  uint64_t staying() const { return reserve_bytes + postgres_bytes; }
  Msg StayingMsg() const {
    if (!has_postgres) return Msg("{} must stay free for the node", {BytesMsg(reserve_bytes)});
    return Msg("{} must stay free for the node and {} for PostgreSQL's WAL",
               {BytesMsg(reserve_bytes), BytesMsg(postgres_bytes)});
  }
};

std::vector<PlannedDisk> PlannedDisks(const SpaceFacts& facts) {
  std::vector<PlannedDisk> disks;
  for (const SiteSpace& site : facts.sites) {
    if (!site.known) continue;
    const auto same = std::ranges::find_if(disks, [&site](const PlannedDisk& other) {
      return !site.disk.empty() && other.first->disk == site.disk;
    });
    PlannedDisk& disk = same != disks.end() ? *same : disks.emplace_back(PlannedDisk{&site});
    const StillToStore need = StillToStoreAt(site, facts);
    disk.sites.push_back(site.name);
    disk.need.database += need.database;
    if (!site.has_bucket) disk.need.uploads += need.uploads;
    disk.reserve_bytes = std::max(disk.reserve_bytes, site.reserve_bytes);
    if (!facts.postgres || site.disk.empty() || facts.postgres->disk != site.disk) continue;
    disk.has_postgres = true;
    const PostgresSpace& server = *facts.postgres;
    disk.postgres_bytes = LessOrZero(
        server.wal_bytes + std::min(server.slot_bytes, kSlotPlannedBytes), server.written_bytes);
  }
  return disks;
}

Status CheckPlannedDisk(const PlannedDisk& disk) {
  const SiteSpace& site = *disk.first;
  if (disk.need.all() < kTriflingBytes) return {};
  if (const uint64_t lack = LessOrZero(disk.need.all() + disk.staying(), site.free_bytes)) {
    return {Code::kFull,
            Msg("there is not enough disk space at {}: {}, and {}, but only {} are free",
                {AndMsg(disk.sites), NeedsMsg(disk.need), disk.StayingMsg(),
                 BytesMsg(site.free_bytes)}),
            Msg("that disk lacks {}. Enlarge it, move the node's data to another disk, or leave "
                "out what need not be kept: see docs/more/space.md",
                {BytesMsg(lack)})};
  }
  const uint64_t inodes = disk.need.all() / kBytesOfOneInode + 2 * kInodesReserve;
  if (site.free_inodes >= inodes) return {};
  return {
      Code::kFull,
      Msg("there is not enough disk space at {}: {} in {} files, but only {} inodes are free",
          {AndMsg(disk.sites), NeedsMsg(disk.need), CountMsg(inodes), CountMsg(site.free_inodes)}),
      Msg("delete files of other programs there, or enlarge that disk")};
}

Status CheckQuotaAt(const SiteSpace& site, const SpaceFacts& facts) {
  const StillToStore need = StillToStoreAt(site, facts);
  const uint64_t left = LessOrZero(site.quota_bytes, site.record_bytes + site.chunk_bytes);
  if (site.quota_bytes == 0 || need.all() <= left || need.all() < kTriflingBytes) return {};
  return {Code::kFull,
          Msg("there is not enough disk space at {}: {}, but the log's quota there leaves only {}",
              {site.name, NeedsMsg(need), BytesMsg(left)}),
          Msg("ask that site to raise the quota by {} or more", {BytesMsg(need.all() - left)})};
}

// For a disk on which all fits.
Status WarnOfPlannedDisk(const PlannedDisk& disk) {
  const uint64_t after = LessOrZero(disk.first->free_bytes, disk.need.all());
  const Msg hint = Msg("plan a larger disk: see docs/more/space.md");
  if (disk.has_postgres && after < disk.staying()) {
    return {Code::kFull,
            Msg("{} shares its disk with PostgreSQL, and {}, but only {} are free",
                {AndMsg(disk.sites), disk.StayingMsg(), BytesMsg(after)}),
            hint};
  }
  const uint64_t to_grow = LessOrZero(after, disk.staying());
  // A heuristic: there is no warning if the copied data can still grow by half.
  if (disk.need.all() < kTriflingBytes || to_grow >= disk.need.all() / 2) return {};
  return {Code::kFull,
          Msg("little disk space is left at {}: {}, and then only {} are free for new data",
              {AndMsg(disk.sites), NeedsMsg(disk.need), BytesMsg(to_grow)}),
          hint};
}

}  // namespace

SpacePlan PlanSpace(const SpaceFacts& facts) {
  SpacePlan plan{.of_initial_sync =
                     facts.initial_sync_of_files || facts.rows + facts.table_bytes > 0};
  const auto keep_first = [](Status* kept, const Status& found) {
    if (kept->ok()) *kept = found;
  };
  for (const PlannedDisk& disk : PlannedDisks(facts)) {
    const Status fits = CheckPlannedDisk(disk);
    keep_first(&plan.fault, fits);
    if (fits.ok()) keep_first(&plan.warning, WarnOfPlannedDisk(disk));
    if (!disk.has_postgres) continue;
    plan.fault_at_postgres = fits;
    plan.beside_postgres_bytes = disk.need.all();
  }
  for (const SiteSpace& site : facts.sites) {
    if (site.known) {
      keep_first(&plan.fault, CheckQuotaAt(site, facts));
    } else if (facts.table_bytes + facts.file_bytes >= kTriflingBytes) {
      keep_first(&plan.warning, {Code::kUnavailable,
                                 Msg("{} has not reported how much disk space is free there: {}",
                                     {site.name, NeedsMsg(StillToStoreAt(site, facts))}),
                                 Msg("ask its operator")});
    }
  }
  return plan;
}

bool SharesDiskWithPostgres(const SpaceFacts& facts) {
  return std::ranges::any_of(PlannedDisks(facts), &PlannedDisk::has_postgres);
}

}  // namespace kembar
