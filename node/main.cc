// SPDX-License-Identifier: Apache-2.0
// main.cc — kembard, the program that runs one node of Kembar.
#include <sys/stat.h>

#include <cstdio>

#include "node/chunk_bucket.h"
#include "node/chunks/bucket_claim.h"
#include "node/migrate/migrate.h"
#include "node/migrate/owner.h"
#include "node/node.h"
#include "node/offline/bucket_jobs.h"
#include "node/offline/from_copy.h"
#include "node/service/language.h"
#include "replicator/text/catalog.h"

namespace kembar {
namespace {

void PrintLine(const Msg& line) {
  std::puts(TextIn(ReaderLanguage(), line).c_str());
  std::fflush(stdout);
}

Status MigrateDirectoryOf(const std::string& file, const std::string& /*value*/) {
  ASSIGN_OR_RETURN(const NodeConfig config, LoadConfig(file));
  return migrate::Migrate(config.data, config.name, PrintLine);
}

// Root becomes the owner of the directory, because the service could not open files that root
// leaves. `repairs`: --rebuild or --salvage is given, and must not touch another node's directory.
// A plain start checks the name when it opens the store.
Status EnterDataDirectory(const NodeConfig& config, bool repairs) {
  if (struct stat last{};
      ::stat((config.data + "/CURRENT").c_str(), &last) == 0 && last.st_uid != 0)
    RETURN_IF_ERROR(migrate::BecomeOwnerOf(config.data));
  return repairs ? migrate::CheckNodeOf(config.data, config.name) : Status();
}

Result<NodeConfig> LoadConfigOfOwner(const std::string& file) {
  ASSIGN_OR_RETURN(NodeConfig config, LoadConfig(file));
  RETURN_IF_ERROR(migrate::CheckNodeOf(config.data, config.name));
  return config;
}

offline::BucketJob BucketJobOf(const NodeConfig& config) {
  return {config.data, config.name, config.blobs.bucket, kBlobReserves * config.disk_reserve_bytes,
          PrintLine};
}

Status TakeBucketOf(const std::string& file, const std::string& folder) {
  ASSIGN_OR_RETURN(const NodeConfig config, LoadConfigOfOwner(file));
  return offline::TakeBucket(BucketJobOf(config), folder);
}

Status LeaveBucketOf(const std::string& file, const std::string& /*value*/) {
  ASSIGN_OR_RETURN(const NodeConfig config, LoadConfigOfOwner(file));
  return offline::LeaveBucket(BucketJobOf(config));
}

Status RestoreDirectoryOf(const std::string& file, const std::string& copy) {
  ASSIGN_OR_RETURN(const NodeConfig config, LoadConfigOfOwner(file));
  const auto open_chunks = [&config] { return ChunkBucket::OpenForCommand(config); };
  return offline::RestoreFromCopy({copy, config.data, config.name, open_chunks, PrintLine});
}

}  // namespace
}  // namespace kembar

int main(int argc, char** argv) {
  const auto node = kembar::NewNode({}, kembar::EndDaemon,
                                    {.prepare = kembar::migrate::PrepareStart,
                                     .check = kembar::migrate::CheckFormatOf,
                                     .enter = kembar::EnterDataDirectory});
  return kembar::RunDaemon(
      argc, argv,
      {.name = "kembard",
       .about = "One node of Kembar, a replication system for tender data",
       .options = {{kembar::kRebuildOption,
                    "Repair a damaged data directory: it is renamed (never deleted), and the "
                    "node starts as an empty mirror that fetches everything from its peers"},
                   {kembar::kSalvageOption,
                    "Start although the write-ahead log is damaged: the node gives up what follows "
                    "the damage, and keeps the damaged files"}},
       .jobs = {{kembar::migrate::kMigrateOption,
                 "Bring the data directory to the format of this version, and exit. It needs no "
                 "peer, and the old files are kept",
                 kembar::MigrateDirectoryOf},
                {kembar::offline::kTakeBucketOption,
                 "Make this folder of the bucket in [blobs] that of this node, and exit. Whoever "
                 "has used the folder until now is shut out",
                 kembar::TakeBucketOf, "FOLDER"},
                {kembar::offline::kLeaveBucketOption,
                 "Fetch all packs from the bucket in [blobs] to the local disk, and exit",
                 kembar::LeaveBucketOf},
                {kembar::offline::kRestoreOption,
                 "Fill an empty node with the logs of an export or of a restored archive, and "
                 "exit. Times, indices and proofs stay valid",
                 kembar::RestoreDirectoryOf, "DIR"}}},
      node.get());
}
