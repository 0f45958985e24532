// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/convert_link.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "kembar/v1/replication.pb.h"
#include "proto/wire/bounded_parse.h"
#include "proto/wire/convert.h"
#include "proto/wire/limits.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/erasure_order.h"

namespace kembar {
namespace {

// No frame is shorter. This check keeps a small message from becoming millions of strings.
constexpr size_t kFrameBytesMin = 16;

std::string BytesOf(const Digest& digest) { return std::string(AsBytes(digest)); }

Status ReadDigest(const std::string& in, const char* field, Digest* out) {
  if (in.size() != out->size()) {
    return {Code::kInvalid, Msg("{}: {} bytes, must be {}", {field, in.size(), out->size()})};
  }
  *out = DigestFromBytes(in);
  return {};
}

// Names are stored and shown, so their length is limited.
Status CheckNames(std::initializer_list<const std::string*> names) {
  for (const std::string* name : names) {
    if (name->size() > kNameBytesMax) return {Code::kInvalid, Msg("a name is too long")};
  }
  return {};
}

// ---- Entries -----------------------------------------------------------------------------------

void WriteEntries(const Entries& in, v1::Entries* out) {
  out->set_epoch(in.epoch);
  out->set_primary(in.primary);
  out->set_log_uuid(in.log_uuid);
  ToProto(in.history, out->mutable_history());
  out->set_commit_index(in.commit_index);
  out->set_frees_to(in.frees_to);
  const FrameBatch& batch = *in.batch;
  out->set_first_index(batch.first_index);
  out->set_prev_root(BytesOf(batch.prev_root));
  out->set_root(BytesOf(batch.root));
  if (!batch.lost_edge.empty()) {
    v1::LostFrames* lost = out->mutable_lost();
    lost->set_count(batch.frames.size());
    for (const Digest& node : batch.lost_edge) lost->mutable_edge()->append(AsBytes(node));
    for (const std::string& frame : batch.frames) {
      if (!frame.empty()) lost->add_controls(frame);
    }
    return;
  }
  out->mutable_frames()->Assign(batch.frames.begin(), batch.frames.end());
}

// Records that the sender's disk has lost become empty frames, except for control records. `edge`
// has the hashes on the Merkle tree's right edge after them: at most one for each of 64 levels.
Status ReadGap(const v1::LostFrames& in, FrameBatch* out) {
  const std::string_view edge = in.edge();
  if (in.count() == 0 || in.count() > kLostRecordsMax || !out->frames.empty() || edge.empty() ||
      edge.size() % sizeof(Digest) != 0 || edge.size() > 64 * sizeof(Digest)) {
    return {Code::kInvalid, Msg("lost: the count or the edge is wrong, or frames come with it")};
  }
  for (size_t at = 0; at < edge.size(); at += sizeof(Digest)) {
    out->lost_edge.push_back(DigestFromBytes(edge.substr(at, sizeof(Digest))));
  }
  out->frames.resize(in.count());
  for (const std::string& frame : in.controls()) {
    const Result<RecordView> record = ViewRecord(frame);
    // An index before `first_index` wraps around, and is refused too.
    if (!record.ok() || record->index - out->first_index >= in.count()) {
      return {Code::kInvalid, Msg("lost: a control record is malformed, or is not one of them")};
    }
    out->frames[record->index - out->first_index] = frame;
  }
  return {};
}

Status Read(v1::Entries* in, Entries* out) {
  out->epoch = in->epoch();
  out->primary = in->primary();
  out->log_uuid = in->log_uuid();
  out->commit_index = in->commit_index();
  out->frees_to = in->frees_to();
  RETURN_IF_ERROR(CheckNames({&out->primary, &out->log_uuid}));
  RETURN_IF_ERROR(FromProto(in->history(), &out->history));
  auto batch = std::make_shared<FrameBatch>();
  batch->first_index = in->first_index();
  RETURN_IF_ERROR(ReadDigest(in->prev_root(), "prev_root", &batch->prev_root));
  RETURN_IF_ERROR(ReadDigest(in->root(), "root", &batch->root));
  batch->frames.reserve(static_cast<size_t>(in->frames_size()));
  for (std::string& frame : *in->mutable_frames()) batch->frames.push_back(std::move(frame));
  if (in->has_lost()) RETURN_IF_ERROR(ReadGap(in->lost(), batch.get()));
  if (batch->frames.empty()) return {Code::kInvalid, Msg("frames: none")};
  for (const std::string& frame : batch->frames) {
    if (frame.empty() && in->has_lost()) continue;
    if (frame.size() < kFrameBytesMin) return {Code::kInvalid, Msg("frames: one is too short")};
    batch->bytes += frame.size();
  }
  const uint64_t most = std::numeric_limits<uint64_t>::max() - batch->frames.size();
  if (batch->first_index == 0 || batch->first_index > most) {
    return {Code::kInvalid, Msg("first_index: {}", {batch->first_index})};
  }
  if (batch->bytes > kEntriesBytesMax) return {Code::kInvalid, Msg("frames: too many bytes")};
  out->batch = std::move(batch);
  return {};
}

// ---- Small messages ----------------------------------------------------------------------------

void Write(const Heartbeat& in, v1::Heartbeat* out) {
  out->set_epoch(in.epoch);
  out->set_primary(in.primary);
  out->set_primary_address(in.primary_address);
  out->set_log_uuid(in.log_uuid);
  out->set_seq(in.seq);
  out->set_last_index(in.last_index);
  out->set_commit_index(in.commit_index);
  out->set_probe_index(in.probe_index);
  out->set_probe_root(BytesOf(in.probe_root));
}

Status Read(v1::Heartbeat* in, Heartbeat* out) {
  out->epoch = in->epoch();
  out->primary = in->primary();
  out->primary_address = in->primary_address();
  out->log_uuid = in->log_uuid();
  out->seq = in->seq();
  out->last_index = in->last_index();
  out->commit_index = in->commit_index();
  out->probe_index = in->probe_index();
  RETURN_IF_ERROR(CheckNames({&out->primary, &out->primary_address, &out->log_uuid}));
  return ReadDigest(in->probe_root(), "probe_root", &out->probe_root);
}

void Write(const Position& in, v1::Position* out) {
  out->set_epoch(in.epoch);
  out->set_seq(in.seq);
  out->set_log_uuid(in.log_uuid);
  out->set_directory(in.directory);
  ToProto(in.history, out->mutable_history());
  out->set_received_index(in.received_index);
  out->set_durable_index(in.durable_index);
  out->set_durable_root(BytesOf(in.durable_root));
  out->set_commit_index(in.commit_index);
  out->set_probe_index(in.probe_index);
  out->set_probe_match(in.probe_match);
  out->set_busy(in.busy);
  out->set_no_room(in.no_space);
  out->set_no_contents(in.no_contents);
}

Status Read(v1::Position* in, Position* out) {
  out->epoch = in->epoch();
  out->seq = in->seq();
  out->log_uuid = in->log_uuid();
  out->directory = in->directory();
  out->received_index = in->received_index();
  out->durable_index = in->durable_index();
  out->commit_index = in->commit_index();
  out->probe_index = in->probe_index();
  out->probe_match = in->probe_match();
  out->busy = in->busy();
  out->no_contents = ReadableText(in->no_contents().substr(0, kNameBytesMax));
  out->no_space = ReadableText(in->no_room().substr(0, kNameBytesMax));
  RETURN_IF_ERROR(CheckNames({&out->log_uuid}));
  RETURN_IF_ERROR(FromProto(in->history(), &out->history));
  return ReadDigest(in->durable_root(), "durable_root", &out->durable_root);
}

Status Read(v1::Ack* in, Ack* out) {
  *out = {.epoch = in->epoch(), .directory = in->directory(), .durable_index = in->durable_index()};
  return ReadDigest(in->durable_root(), "durable_root", &out->durable_root);
}

Status Read(v1::Refusal* in, Refusal* out) {
  if (in->why() < static_cast<uint32_t>(Refusal::Why::kFenced) ||
      in->why() > static_cast<uint32_t>(Refusal::Why::kStopped)) {
    return {Code::kInvalid, Msg("why: unknown value {}", {in->why()})};
  }
  *out = {.why = static_cast<Refusal::Why>(in->why()),
          .promised_epoch = in->promised_epoch(),
          .promised_to = in->promised_to(),
          .index = in->index(),
          .text = ReadableText(in->text().substr(0, kNameBytesMax))};
  return CheckNames({&out->promised_to});
}

// ---- Documents ---------------------------------------------------------------------------------

void WriteClaim(const blob::UploadClaim& in, v1::UploadClaim* out) {
  out->set_uploader(in.uploader);
  out->set_run(in.run);
  out->set_round(in.round);
}

blob::UploadClaim ReadClaim(const v1::UploadClaim& in) {
  return {in.uploader(), in.run(), in.round()};
}

void Write(const blob::Abandon& in, v1::LinkMessage* message) {
  message->set_log(in.log);
  v1::BlobAbandon* const out = message->mutable_blob_offer()->mutable_abandon();
  WriteClaim(in.claim, out->mutable_claim());
  for (const Digest& digest : in.kept) out->mutable_kept()->append(AsBytes(digest));
  out->set_epoch(in.epoch);
  out->set_last_index(in.last_index);
}

Status Read(v1::LinkMessage* message, blob::Abandon* out) {
  const v1::BlobAbandon& in = message->blob_offer().abandon();
  *out = {message->log(), ReadClaim(in.claim()), {}, in.epoch(), in.last_index()};
  const std::string_view bytes = in.kept();
  if (bytes.size() % sizeof(Digest) != 0 || bytes.size() > size_t{kDigestsMax} * sizeof(Digest)) {
    return {Code::kInvalid, Msg("digests: {} bytes", {bytes.size()})};
  }
  for (size_t at = 0; at < bytes.size(); at += sizeof(Digest)) {
    out->kept.push_back(DigestFromBytes(bytes.substr(at, sizeof(Digest))));
  }
  return {};
}

void Write(const blob::DiskFull& in, v1::LinkMessage* out) {
  if (!in.log.empty()) out->set_log(in.log);
  out->set_blob_disk_full(true);
  out->set_no_room(in.why);
}

// Any of the messages that have a list of chunks.
template <class List>
void WriteList(const List& in, v1::LinkMessage* message, v1::BlobDigests* out) {
  message->set_log(in.log);
  std::string* bytes = out->mutable_digests();
  bytes->reserve(in.digests.size() * sizeof(Digest));
  for (const Digest& digest : in.digests) bytes->append(AsBytes(digest));
  if constexpr (requires { in.offset; }) out->set_offset(in.offset);
  if constexpr (requires { in.urgent; }) out->set_urgent(in.urgent);
  if constexpr (requires { in.claim; }) {
    if (in.claim.uploader != 0) WriteClaim(in.claim, out->mutable_claim());
  }
}

template <class List>
Result<LinkPayload> ReadList(const std::string& log, const v1::BlobDigests& in) {
  const std::string_view bytes = in.digests();
  if (bytes.size() % sizeof(Digest) != 0 ||
      bytes.size() > blob::kDigestsInMessageMax * sizeof(Digest)) {
    return Status(Code::kInvalid, Msg("digests: {} bytes", {bytes.size()}));
  }
  List out{.log = log, .digests = {}};
  for (size_t at = 0; at < bytes.size(); at += sizeof(Digest)) {
    out.digests.push_back(DigestFromBytes(bytes.substr(at, sizeof(Digest))));
  }
  if constexpr (requires { out.offset; }) out.offset = in.offset();
  if constexpr (requires { out.urgent; }) out.urgent = in.urgent();
  if constexpr (requires { out.claim; }) out.claim = ReadClaim(in.claim());
  return LinkPayload(std::move(out));
}

Status Read(v1::LinkMessage* message, blob::Piece* out) {
  v1::BlobPiece* in = message->mutable_blob_piece();
  if (in->data().size() > blob::kPieceBytesMax) return {Code::kInvalid, Msg("data: too long")};
  *out = {.id = {.log = message->log()},
          .offset = in->offset(),
          .total = in->total(),
          .data = std::move(*in->mutable_data()),
          .sent = in->sent()};
  return ReadDigest(in->digest(), "digest", &out->id.digest);
}

Status Read(v1::BlobHolding* in, Holding* out) {
  out->known_to = in->known_to();
  out->epoch = in->epoch();
  out->missing.assign(in->missing().begin(), in->missing().end());
  if (out->missing.size() > kHoldingMissingMax) return {Code::kInvalid, Msg("missing: too many")};
  out->cancelled.assign(in->cancelled().begin(), in->cancelled().end());
  if (out->cancelled.size() > kHoldingCancelledMax ||
      !std::ranges::all_of(out->cancelled, IsErasureId)) {
    return {Code::kInvalid, Msg("cancelled: too many, or not ids of releases")};
  }
  const bool grows = std::adjacent_find(out->missing.begin(), out->missing.end(),
                                        std::greater_equal<>()) == out->missing.end();
  if (grows && (out->missing.empty() || out->missing.back() <= out->known_to)) return {};
  return {Code::kInvalid, Msg("missing: not ascending, or beyond known_to")};
}

Status Read(v1::SpotCheck* in, SpotCheck* out) {
  *out = {in->nonce(), in->index(), in->chunk(), in->proof()};
  RETURN_IF_ERROR(CheckNames({&out->nonce}));
  if (out->chunk.empty() || out->chunk.size() == sizeof(Digest)) return {};
  return {Code::kInvalid, Msg("chunk: not a digest")};
}

// ---- Checkpoints -------------------------------------------------------------------------------

void Write(const CheckpointMessage& in, v1::CheckpointMessage* out) {
  if (in.note) out->set_note(FormatNote(in.note->note));
  for (const NoteKey& key : in.keys) out->add_keys(FormatNoteKey(key));
  out->set_wants_from(in.wants_from);
  out->set_handed(in.handed);
}

Status Read(v1::CheckpointMessage* in, CheckpointMessage* out) {
  if (in->note().size() > kSentNoteBytesMax) return {Code::kInvalid, Msg("note: too long")};
  if (static_cast<size_t>(in->keys_size()) > kSiteKeysMax)
    return {Code::kInvalid, Msg("keys: too many")};
  for (const std::string& line : in->keys()) {
    RETURN_IF_ERROR(CheckNames({&line}));
    ASSIGN_OR_RETURN(out->keys.emplace_back(), ParseNoteKey(line).Prepend(Msg("keys")));
  }
  if (in->handed().size() > kHandedBytesMax) return {Code::kInvalid, Msg("note: too long")};
  out->wants_from = in->wants_from();
  out->handed = std::move(*in->mutable_handed());
  if (in->note().empty()) return {};
  ASSIGN_OR_RETURN(out->note, ParseCheckpointNote(in->note()).Prepend(Msg("note")));
  return {};
}

// ---- Repairs -----------------------------------------------------------------------------------

void WriteRepair(RepairMessage* in, v1::LinkMessage* out) {
  if (const auto* report = std::get_if<DamageReport>(in)) {
    v1::DamageReport* to = out->mutable_damage_report();
    to->set_records(report->records);
    to->set_documents(report->documents);
    to->mutable_packages()->Assign(report->packages.begin(), report->packages.end());
    to->set_unnamed(report->unnamed);
    to->set_files(report->files);
  } else if (const auto* request = std::get_if<RecordRepairRequest>(in)) {
    v1::MendRequest* to = out->mutable_mend_request();
    to->set_log_uuid(request->log_uuid);
    to->set_first_index(request->first_index);
    to->set_last_index(request->last_index);
  } else {
    auto& answer = std::get<RecordRepairAnswer>(*in);
    v1::MendAnswer* to = out->mutable_mend_answer();
    to->set_first_index(answer.first_index);
    for (std::string& frame : answer.frames) to->add_frames(std::move(frame));
  }
}

Status Read(v1::DamageReport* in, DamageReport* out) {
  if (static_cast<size_t>(in->packages_size()) > kReportedPackagesMax) {
    return {Code::kInvalid, Msg("packages: too many")};
  }
  *out = {.records = in->records(),
          .documents = in->documents(),
          .unnamed = in->unnamed(),
          .files = ReadableText(in->files().substr(0, kNameBytesMax))};
  for (const std::string& package : in->packages()) {
    out->packages.push_back(ReadableText(package.substr(0, kNameBytesMax)));
  }
  return {};
}

Status Read(v1::MendRequest* in, RecordRepairRequest* out) {
  *out = {in->log_uuid(), in->first_index(), in->last_index()};
  if (out->first_index == 0 || out->first_index > out->last_index || out->last_index > INT64_MAX) {
    return {Code::kInvalid, Msg("first_index and last_index: not a range of records")};
  }
  return CheckNames({&out->log_uuid});
}

Status Read(v1::MendAnswer* in, RecordRepairAnswer* out) {
  out->first_index = in->first_index();
  if (static_cast<uint64_t>(in->frames_size()) > kRepairAnswerBytes / kFrameBytesMin + 1) {
    return {Code::kInvalid, Msg("frames: too many")};
  }
  for (std::string& frame : *in->mutable_frames()) out->frames.push_back(std::move(frame));
  return {};
}

template <class Kind, class Wire>
Result<LinkPayload> ReadAs(Wire* in) {
  Kind out;
  RETURN_IF_ERROR(Read(in, &out));
  return LinkPayload(std::move(out));
}

// A list stays in memory, so only what may be accepted is kept. AcceptRevocations refuses the empty
// revocation that stands for a long one, and a list with one too many.
Result<LinkPayload> ReadRevocations(const v1::RevocationList& in) {
  constexpr size_t kRevocationBytesMax = 1'024, kCertificateBytesMax = 16'384;
  RevocationList list{in.id()};
  if (in.certificate().size() <= kCertificateBytesMax) list.certificate = in.certificate();
  for (const v1::Revocation& one : in.revocations()) {
    if (list.revocations.size() > kPeerRevocationsMax) break;
    list.revocations.push_back(one.ByteSizeLong() <= kRevocationBytesMax ? FromProto(one)
                                                                         : Revocation());
  }
  return LinkPayload(std::move(list));
}

Result<LinkPayload> ReadVerdicts(const v1::RevocationAnswer& in) {
  RevocationAnswer answer{in.id()};
  for (const char one : std::string_view(in.verdicts()).substr(0, kPeerRevocationsMax + 1))
    answer.verdicts.push_back(static_cast<RevocationVerdict>(one));
  return LinkPayload(std::move(answer));
}

void Write(const Holding& m, v1::BlobHolding* to) {
  to->set_known_to(m.known_to);
  to->set_epoch(m.epoch);
  to->mutable_missing()->Add(m.missing.begin(), m.missing.end());
  for (const std::string& id : m.cancelled) to->add_cancelled(id);
}

void Write(const RevocationList& m, v1::RevocationList* to) {
  to->set_id(m.id);
  for (const Revocation& one : m.revocations) ToProto(one, to->add_revocations());
  to->set_certificate(m.certificate);
}

void Write(const Refusal& m, v1::Refusal* to) {
  to->set_why(static_cast<uint32_t>(m.why));
  to->set_promised_epoch(m.promised_epoch);
  to->set_promised_to(m.promised_to);
  to->set_index(m.index);
  to->set_text(m.text);
}

}  // namespace

void ToProto(const std::string& log, LinkPayload payload, v1::LinkMessage* out) {
  out->Clear();
  out->set_log(log);
  const Overloaded write{
      [&](const Heartbeat& m) { Write(m, out->mutable_heartbeat()); },
      [&](const Position& m) { Write(m, out->mutable_position()); },
      [&](const Entries& m) { WriteEntries(m, out->mutable_entries()); },
      [&](const Ack& m) {
        v1::Ack* to = out->mutable_ack();
        to->set_epoch(m.epoch);
        to->set_directory(m.directory);
        to->set_durable_index(m.durable_index);
        to->set_durable_root(BytesOf(m.durable_root));
      },
      [&](const Refusal& m) { Write(m, out->mutable_refusal()); },
      [&](const Fetch& m) {
        out->mutable_fetch()->set_epoch(m.epoch);
        out->mutable_fetch()->set_first_index(m.first_index);
      },
      [&](const blob::Offer& m) { WriteList(m, out, out->mutable_blob_offer()); },
      [&](const blob::Request& m) { WriteList(m, out, out->mutable_blob_request()); },
      [&](const blob::NotHeld& m) { WriteList(m, out, out->mutable_blob_not_held()); },
      [&](const blob::Held& m) { WriteList(m, out, out->mutable_blob_held()); },
      [&](blob::Piece& m) {
        out->set_log(m.id.log);
        v1::BlobPiece* to = out->mutable_blob_piece();
        to->set_digest(BytesOf(m.id.digest));
        to->set_offset(m.offset);
        to->set_total(m.total);
        to->set_data(std::move(m.data));
        to->set_sent(m.sent);
      },
      [&](const blob::PieceAck& m) { out->set_blob_piece_ack(m.sent); },
      [&](const blob::DiskFull& m) { Write(m, out); },
      [&](const blob::Abandon& m) { Write(m, out); },
      [&](const Holding& m) { Write(m, out->mutable_blob_holding()); },
      [&](const SpotCheck& m) {
        v1::SpotCheck* to = out->mutable_spot_check();
        to->set_nonce(m.nonce);
        to->set_index(m.index);
        to->set_chunk(m.chunk);
        to->set_proof(m.proof);
      },
      [&](const CheckpointMessage& m) { Write(m, out->mutable_checkpoint()); },
      [&](const RevocationList& m) { Write(m, out->mutable_revocation_list()); },
      [&](const RevocationAnswer& m) {
        v1::RevocationAnswer* to = out->mutable_revocation_answer();
        to->set_id(m.id);
        for (const RevocationVerdict one : m.verdicts)
          to->mutable_verdicts()->push_back(static_cast<char>(one));
      },
      [&](const Ping& m) {
        out->mutable_ping()->set_wall_us(m.wall_us);
        out->mutable_ping()->set_ahead_us(m.ahead_us);
      },
  };
  std::visit(Overloaded{
                 [&](Message& m) { std::visit(write, m); },
                 [&](blob::Message& m) { std::visit(write, m); },
                 [&](RepairMessage& m) { WriteRepair(&m, out); },
                 [&](auto& m) { write(m); },
             },
             payload);
}

Status ParseFromPacket(const std::string& bytes, v1::LinkMessage* out) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(bytes.data()),
                                            static_cast<int>(bytes.size()));
  int64_t left = kMessageElementsMax;
  // An element takes at least two bytes, so a short message needs no count.
  const bool has_few = bytes.size() <= 2 * kMessageElementsMax ||
                       CountElements(&in, *v1::LinkMessage::descriptor(), &left);
  if (!has_few || !out->ParseFromString(bytes)) {
    return {Code::kInvalid, Msg("packet: a message is malformed, or has too many elements")};
  }
  return {};
}

Result<LinkPayload> FromProto(v1::LinkMessage* in) {
  using Body = v1::LinkMessage::BodyCase;
  const std::string& log = in->log();
  RETURN_IF_ERROR(CheckNames({&log}));
  // Some of the messages about chunks concern all logs, such as the Piece that ends an answer.
  const bool about_chunks =
      in->body_case() >= Body::kBlobOffer && in->body_case() <= Body::kBlobDiskFull;
  const bool about_link =
      in->has_ping() || in->has_revocation_list() || in->has_revocation_answer();
  if (log.empty() && !about_chunks && !about_link) {
    return Status(Code::kInvalid, Msg("log: empty"));
  }
  switch (in->body_case()) {
    case Body::kPing: return LinkPayload(Ping{in->ping().wall_us(), in->ping().ahead_us()});
    case Body::kHeartbeat: return ReadAs<Heartbeat>(in->mutable_heartbeat());
    case Body::kPosition: return ReadAs<Position>(in->mutable_position());
    case Body::kEntries: return ReadAs<Entries>(in->mutable_entries());
    case Body::kAck: return ReadAs<Ack>(in->mutable_ack());
    case Body::kRefusal: return ReadAs<Refusal>(in->mutable_refusal());
    case Body::kFetch: return LinkPayload(Fetch{in->fetch().epoch(), in->fetch().first_index()});
    case Body::kBlobOffer:
      if (in->blob_offer().has_abandon()) return ReadAs<blob::Abandon>(in);
      return ReadList<blob::Offer>(log, in->blob_offer());
    case Body::kBlobRequest: return ReadList<blob::Request>(log, in->blob_request());
    case Body::kBlobNotHeld: return ReadList<blob::NotHeld>(log, in->blob_not_held());
    case Body::kBlobHeld: return ReadList<blob::Held>(log, in->blob_held());
    case Body::kBlobPiece: return ReadAs<blob::Piece>(in);
    case Body::kBlobPieceAck: return LinkPayload(blob::PieceAck{in->blob_piece_ack()});
    case Body::kBlobDiskFull:
      return LinkPayload(blob::DiskFull{log, ReadableText(in->no_room().substr(0, kNameBytesMax))});
    case Body::kBlobHolding: return ReadAs<Holding>(in->mutable_blob_holding());
    case Body::kSpotCheck: return ReadAs<SpotCheck>(in->mutable_spot_check());
    case Body::kCheckpoint: return ReadAs<CheckpointMessage>(in->mutable_checkpoint());
    case Body::kDamageReport: return ReadAs<DamageReport>(in->mutable_damage_report());
    case Body::kMendRequest: return ReadAs<RecordRepairRequest>(in->mutable_mend_request());
    case Body::kMendAnswer: return ReadAs<RecordRepairAnswer>(in->mutable_mend_answer());
    case Body::kRevocationList: return ReadRevocations(in->revocation_list());
    case Body::kRevocationAnswer: return ReadVerdicts(in->revocation_answer());
    default: return Status(Code::kUnimplemented, Msg("body: this node does not know its kind"));
  }
}

}  // namespace kembar
