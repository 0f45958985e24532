// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/convert.h"

#include "kembar/v1/log.pb.h"
#include "replicator/base/cause.h"
#include "replicator/base/utf8.h"
#include "replicator/core/replica.h"
#include "replicator/health/conditions/gaps.h"

namespace kembar {
namespace {

static_assert(ToProtoEnum<v1::Mode>(Mode::kMaxPerformance) == v1::MODE_MAX_PERFORMANCE);
static_assert(ToProtoEnum<v1::LogState>(LogState::kNoPrimary) == v1::LOG_STATE_NO_PRIMARY);

bool IsKnown(v1::Mode mode) {
  return mode >= v1::MODE_MAX_PROTECTION && mode <= v1::MODE_MAX_PERFORMANCE;
}

void MemberToProto(const Member& in, v1::Member* out) {
  out->set_name(in.name);
  out->set_address(in.address);
  out->set_directory(in.directory);
}

// A message that was cleared keeps the memory of its texts, so this allocates nothing then.
void SetReadable(std::string_view text, std::string* out) {
  IsUtf8(text) ? out->assign(text) : out->assign(ReadableText(text));
}

template <class Text>
void RecordToProto(const BasicRecord<Text>& in, v1::Record* out) {
  out->set_index(in.index);
  out->set_epoch(in.epoch);
  out->set_time_us(in.time_us);
  out->set_clock_us(in.clock_us);
  // Kinds of a newer version pass as their number; proto3 keeps unknown values of an enum.
  out->set_kind(static_cast<v1::RecordKind>(in.kind));
  SetReadable(in.source, out->mutable_source());
  out->set_position(in.position);
  SetReadable(in.package, out->mutable_package());
  SetReadable(in.item, out->mutable_item());
  if (!in.title.empty()) SetReadable(in.title, out->mutable_title());
  if (!in.value.empty()) SetReadable(in.value, out->mutable_value());
  if (!in.unit.empty()) SetReadable(in.unit, out->mutable_unit());
  for (const Text& document : in.documents) SetReadable(document, out->add_documents());
  out->mutable_payload()->assign(in.payload);
  out->set_batch_end(in.batch_end);
}

}  // namespace

// ---- Records -----------------------------------------------------------------------------------

Status FromProto(v1::AppendRequest* request, AppendRequest* out) {
  const v1::AppendRequest& in = *request;
  if (in.more_size() > 0) {
    return {Code::kInvalid,
            Msg("more: only a message of AppendStream may have it, with at most 1,023 requests")};
  }
  *out = {.source = in.source(), .position = in.position(), .epoch = in.epoch()};
  if (in.has_after_position()) out->after_position = in.after_position();
  if (in.has_after_position() && in.after_position() >= in.position()) {
    return {Code::kInvalid, Msg("after_position: must be below position")};
  }
  out->drafts.reserve(static_cast<size_t>(in.drafts_size()));
  for (v1::Draft& draft : *request->mutable_drafts()) {
    const int kind = draft.kind();
    if (kind != v1::RECORD_KIND_PUT && kind != v1::RECORD_KIND_DELETE &&
        kind != v1::RECORD_KIND_NOTE) {
      return {Code::kInvalid, Msg("drafts[{}]: kind: must be PUT, DELETE or NOTE, not {}",
                                  {out->drafts.size(), kind})};
    }
    out->drafts.push_back({.kind = static_cast<RecordKind>(kind),  // both have the same numbers
                           .package = draft.package().empty() ? kNoPackage : draft.package(),
                           .item = draft.item(),
                           .title = draft.title(),
                           .value = draft.value(),
                           .unit = draft.unit(),
                           .payload = std::move(*draft.mutable_payload()),
                           .documents = {draft.documents().begin(), draft.documents().end()}});
  }
  return {};
}

void ToProto(const Record& in, v1::Record* out) { RecordToProto(in, out); }

Status FrameToProto(const std::string& frame, bool with_frame, v1::Record* out) {
  ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
  RecordToProto(record, out);
  if (with_frame) out->set_frame(frame);
  return {};
}

// ---- State and membership of a log -------------------------------------------------------------

Status FromProto(const v1::Config& in, Config* out) {
  *out = Config();
  for (const v1::Member& member : in.members()) {
    out->members.push_back({member.name(), member.address(), member.directory()});
  }
  for (const v1::Member& member : in.left_out()) {
    out->left_out.push_back({member.name(), member.address(), member.directory()});
  }
  out->sync_mirrors = in.sync_mirrors();
  out->solo_after_ms = in.solo_after_ms();
  if (!IsKnown(in.mode())) {
    return {Code::kInvalid, Msg("mode: unknown value {}", {static_cast<int>(in.mode())})};
  }
  out->mode = FromProtoEnum<Mode>(in.mode());
  return ValidateConfig(*out);
}

void ToProto(const Config& in, v1::Config* out) {
  for (const Member& member : in.members) MemberToProto(member, out->add_members());
  for (const Member& member : in.left_out) MemberToProto(member, out->add_left_out());
  out->set_sync_mirrors(in.sync_mirrors);
  out->set_mode(ToProtoEnum<v1::Mode>(in.mode));
  out->set_solo_after_ms(in.solo_after_ms);
}

Status FromProto(const v1::ControlState& in, ControlState* out) {
  out->log_uuid = in.log_uuid();
  out->primary = in.primary();
  out->lossy = in.lossy();
  out->reason = in.reason();
  out->actor = in.actor();
  out->approved_by = in.approved_by();
  out->known = in.known();
  out->assurance = in.assurance();
  RETURN_IF_ERROR(FromProto(in.config(), &out->config).Prepend(Msg("config")));
  return ValidateControl(*out);
}

void ToProto(const ControlState& in, v1::ControlState* out) {
  out->set_log_uuid(in.log_uuid);
  out->set_primary(in.primary);
  ToProto(in.config, out->mutable_config());
  out->set_lossy(in.lossy);
  out->set_reason(in.reason);
  out->set_actor(in.actor);
  out->set_approved_by(in.approved_by);
  out->set_known(in.known);
  out->set_assurance(in.assurance);
}

void ToProto(const std::string& log, const ReplicaStatus& in, v1::LogStatus* out) {
  out->set_log(log);
  out->set_role(in.role == Role::kPrimary ? v1::ROLE_PRIMARY : v1::ROLE_MIRROR);
  out->set_state(ToProtoEnum<v1::LogState>(in.state));
  out->set_epoch(in.epoch);
  out->set_primary(in.primary);
  out->set_primary_address(in.primary_address);
  out->set_last_index(in.last_index);
  out->set_durable_index(in.durable_index);
  out->set_commit_index(in.commit_index);
  out->set_primary_last_index(in.primary_last_index);
  out->set_primary_contact_ms_ago(in.primary_contact_ms_ago);
  out->set_in_sync_ms_ago(in.in_sync_ms_ago);
  ToProto(in.control, out->mutable_control());
  out->set_control_index(in.control_index);
  v1::HardState* hard = out->mutable_hard();
  hard->set_promised_epoch(in.hard.promised_epoch);
  hard->set_promised_to(in.hard.promised_to);
  hard->set_alarm(in.hard.alarm);
  hard->set_alarm_index(in.hard.alarm_index);
  out->set_trouble(in.trouble);
  out->set_trouble_cause(std::string(CauseName(in.trouble_cause)));
  for (const PeerStatus& peer : in.peers) {
    v1::PeerStatus* to = out->add_peers();
    to->set_name(peer.name);
    to->set_address(peer.address);
    to->set_member(peer.member);
    to->set_connected(peer.connected);
    to->set_durable_index(peer.durable_index);
    to->set_commit_index(peer.commit_index);
    to->set_in_sync_ms_ago(peer.in_sync_ms_ago);
    to->set_contact_ms_ago(peer.contact_ms_ago);
    to->set_lag_bytes(peer.lag_bytes);
    to->set_trouble(peer.trouble);
    to->set_trouble_cause(std::string(CauseName(peer.trouble_cause)));
  }
}

void ToProto(const EpochHistory& in, HistoryField* out) {
  for (const EpochEntry& entry : in.entries()) {
    v1::EpochEntry* to = out->Add();
    to->set_epoch(entry.epoch);
    to->set_first_index(entry.first_index);
    to->set_lossy(entry.lossy);
    to->set_unproven(entry.unproven);
  }
}

Status FromProto(const HistoryField& in, EpochHistory* out) {
  std::vector<EpochEntry> entries;
  for (const v1::EpochEntry& entry : in) {
    entries.push_back({entry.epoch(), entry.first_index(), entry.lossy(), entry.unproven()});
  }
  if (!EpochHistory::WellFormed(entries)) {
    return {Code::kInvalid, Msg("history: epochs or indices do not grow")};
  }
  *out = EpochHistory(std::move(entries));
  return {};
}

void ToProto(const Alarm& in, const std::string& node, v1::Alarm* out) {
  const ConditionInfo& info = InfoOf(in.condition);
  out->set_id(std::string(info.id));
  out->set_severity(info.severity == Severity::kWarning ? v1::SEVERITY_WARNING
                                                        : v1::SEVERITY_CRITICAL);
  out->set_log(in.log);
  out->set_node(node);
  out->set_text(ReadableText(IsNote(in) ? NoteMsg(in).English() : AlarmText(in)));
  out->set_key(in.key);
  for (const std::string& value : in.values) out->add_values(ReadableText(value));
  out->set_source(ReadableText(in.source));
  out->set_since_us(in.since_us);
  for (const std::string& subject : in.subjects) out->add_subjects(ReadableText(subject));
  out->set_acceptable(info.demand == Demand::kActOrAccept);
  out->set_accepted_by(ReadableText(in.accepted_by));
  out->set_reason(ReadableText(in.reason));
  out->set_command(ReadableText(in.command));
  for (const std::string& peer : in.peers) out->add_peers(ReadableText(peer));
  for (const std::string& log : in.only_logs) out->add_only_logs(ReadableText(log));
  for (const std::string& table : in.tables) out->add_tables(ReadableText(table));
  out->set_cause(std::string(CauseName(in.cause)));
}

std::optional<Alarm> FromProto(const v1::Alarm& in) {
  const ConditionInfo* info = FindCondition(in.id(), static_cast<size_t>(in.values_size()));
  if (info == nullptr) return std::nullopt;
  return Alarm{.condition = info->condition,
               .values = {in.values().begin(), in.values().end()},
               .log = in.log(),
               .source = in.source(),
               .since_us = in.since_us(),
               .key = in.key(),
               .subjects = {in.subjects().begin(), in.subjects().end()},
               .accepted_by = in.accepted_by(),
               .reason = in.reason(),
               .command = in.command(),
               .peers = {in.peers().begin(), in.peers().end()},
               .only_logs = {in.only_logs().begin(), in.only_logs().end()},
               .tables = {in.tables().begin(), in.tables().end()},
               .cause = CauseNamed(in.cause())};
}

bool CountsFor(const v1::Alarm& alarm, const std::string& log) {
  return CountsFor(Alarm{.log = alarm.log(),
                         .peers = {alarm.peers().begin(), alarm.peers().end()},
                         .only_logs = {alarm.only_logs().begin(), alarm.only_logs().end()}},
                   log);
}

Severity FromProto(v1::Severity in) {
  switch (in) {
    case v1::SEVERITY_WARNING: return Severity::kWarning;
    case v1::SEVERITY_CRITICAL: return Severity::kCritical;
    default: return Severity::kUnknown;
  }
}

// ---- Words -------------------------------------------------------------------------------------

std::string ModeText(v1::Mode mode) {
  return IsKnown(mode) ? std::string(ModeName(FromProtoEnum<Mode>(mode))) : "unknown";
}

std::string LogStateText(v1::LogState state) {
  if (state < v1::LOG_STATE_PROTECTED || state > v1::LOG_STATE_NO_PRIMARY) return "unknown";
  return std::string(LogStateName(FromProtoEnum<LogState>(state)));
}

std::string KindText(int kind) {
  switch (kind) {
    case v1::RECORD_KIND_PUT: return "put";
    case v1::RECORD_KIND_DELETE: return "delete";
    case v1::RECORD_KIND_EPOCH_START: return "epoch-start";
    case v1::RECORD_KIND_NOTE: return "note";
    default: return "kind-" + std::to_string(kind);
  }
}

}  // namespace kembar
