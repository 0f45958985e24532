// SPDX-License-Identifier: Apache-2.0
// convert.h — converts structs of the replicator to and from messages of kembar.v1, for both ends.
//
// ToProto never fails; it expects an empty message. FromProto accepts whatever came over the wire.
// It returns a value within its limits, or kInvalid with the name of the wrong field.
//
// Thread-safety: pure functions.
#pragma once

#include <optional>
#include <string>

#include "kembar/v1/admin.pb.h"
#include "replicator/base/status.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/log/control.h"

namespace kembar::v1 {
class AppendRequest;
}

namespace kembar {

struct AppendRequest;
struct ReplicaStatus;

// An enum of kembar.v1 has the values of ours in the same order, after 0 for "not set".
template <class Wire, class Ours>
constexpr Wire ToProtoEnum(Ours value) {
  return static_cast<Wire>(static_cast<int>(value) + 1);
}
template <class Ours, class Wire>
constexpr Ours FromProtoEnum(Wire value) {
  return static_cast<Ours>(value - 1);
}

// ---- Records -----------------------------------------------------------------------------------

// Converts everything except log and ticket, and moves the payloads out of `request`. The caller
// must check the limits of the drafts.
Status FromProto(v1::AppendRequest* request, AppendRequest* out);
void ToProto(const Record& in, v1::Record* out);
// Decodes a frame, and adds its exact bytes if `with_frame`. kCorrupt: it is not a record.
Status FrameToProto(const std::string& frame, bool with_frame, v1::Record* out);

// ---- State and membership of a log -------------------------------------------------------------

Status FromProto(const v1::Config& in, Config* out);  // checked by ValidateConfig
void ToProto(const Config& in, v1::Config* out);
Status FromProto(const v1::ControlState& in, ControlState* out);  // checked by ValidateControl
void ToProto(const ControlState& in, v1::ControlState* out);
void ToProto(const std::string& log, const ReplicaStatus& in, v1::LogStatus* out);
using HistoryField = google::protobuf::RepeatedPtrField<v1::EpochEntry>;
void ToProto(const EpochHistory& in, HistoryField* out);
Status FromProto(const HistoryField& in, EpochHistory* out);
// `node` is the node that raises the alarm.
void ToProto(const Alarm& in, const std::string& node, v1::Alarm* out);
// Returns nothing if this version does not know the condition; then only its text can be shown.
std::optional<Alarm> FromProto(const v1::Alarm& in);
// As in conditions.h, also for a condition that this version does not know.
bool CountsFor(const v1::Alarm& alarm, const std::string& log);
Severity FromProto(v1::Severity in);  // kUnknown when unset or of a later version

// ---- Words for people and for JSON -------------------------------------------------------------

// "max-protection", "protected" and so on; "unknown" when unset or of a later version.
std::string ModeText(v1::Mode mode);
std::string LogStateText(v1::LogState state);
// "put", "delete", "epoch-start", "note"; "kind-N" for one of a later version.
std::string KindText(int kind);

}  // namespace kembar
