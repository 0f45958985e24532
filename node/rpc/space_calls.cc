// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/space_calls.h"

#include <algorithm>

#include "node/service/clock.h"
#include "node/view/space.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr uint32_t kSpaceEntriesUsual = 10, kSpaceEntriesMax = 1'000;
constexpr uint64_t kSpaceSliceRecords = 50'000;

// The size of the log's records on the disk, where they are compressed.
Result<uint64_t> RecordBytesOnDisk(const ServiceParts& parts, const std::string& log) {
  ASSIGN_OR_RETURN(auto statuses, parts.engine->ReadStatus(log));
  const uint64_t all = parts.collect(std::move(statuses)).logs[log].space.bytes;
  return all - std::min(all, parts.blobs == nullptr ? 0 : parts.blobs->Stats().logs[log].bytes);
}

void AddSpaceEntries(const std::vector<SpaceConsumer>& takers,
                     google::protobuf::RepeatedPtrField<v1::SpaceResponse::Entry>* out) {
  for (const SpaceConsumer& taker : takers) {
    v1::SpaceResponse::Entry* const entry = out->Add();
    entry->set_kind(taker.kind);
    entry->set_name(ReadableText(taker.name));
    entry->set_bytes(taker.bytes);
  }
}

}  // namespace

void DescribeSpace(const NodeState& facts, v1::StatusResponse* response) {
  response->set_disk_full_us(facts.disk_full_us);
  response->set_blob_limit(facts.blob_limit);
  response->set_room_needed_bytes(facts.space_needed_bytes);
  v1::DiskStatus* const disk = response->mutable_disk();
  disk->set_id(facts.disk_fill.id);
  disk->set_used_bytes(facts.disk_fill.used_bytes);
  disk->set_free_bytes(facts.disk_free_bytes);
  disk->set_free_inodes(facts.disk_fill.free_inodes);
  disk->set_has_bucket(facts.bucket.has_value());
  for (v1::LogStatus& log : *response->mutable_logs()) {
    const auto chunks = facts.blobs.logs.find(log.log());
    if (chunks != facts.blobs.logs.end()) log.set_chunk_bytes(chunks->second.bytes);
  }
}

Status AnswerSpace(const ServiceParts& parts, const std::string& log,
                   const v1::SpaceRequest& request,
                   const std::function<bool(const v1::SpaceResponse&)>& write) {
  if (request.each_kind() > kSpaceEntriesMax) {
    return {Code::kInvalid, Msg("each_kind: must be 0 to {}", {kSpaceEntriesMax})};
  }
  SpaceTally tally(WallUs(), [&](std::span<const Digest> chunks) -> Result<std::vector<Digest>> {
    if (parts.blobs == nullptr) return std::vector<Digest>();
    return parts.blobs->Missing(log, chunks);
  });
  v1::SpaceResponse answer;
  answer.set_records(parts.engine->CommitIndex(log));
  while (answer.records_read() < answer.records()) {
    if (!write(answer) || !parts.serving()) return CallerGone();
    const uint64_t to = std::min(answer.records_read() + kSpaceSliceRecords, answer.records());
    RETURN_IF_ERROR(tally.Read(*parts.engine->store(), log, answer.records_read() + 1, to));
    answer.set_records_read(to);
  }
  ASSIGN_OR_RETURN(const uint64_t on_disk, RecordBytesOnDisk(parts, log));
  if (parts.blobs != nullptr) tally.AddUnnamed(parts.blobs->Stats().logs[log].bytes);
  const SpaceLists lists =
      tally.Lists(request.each_kind() == 0 ? kSpaceEntriesUsual : request.each_kind(), on_disk);
  AddSpaceEntries(lists.largest, answer.mutable_largest());
  AddSpaceEntries(lists.growing, answer.mutable_growing());
  return write(answer) ? Status() : CallerGone();
}

}  // namespace kembar
