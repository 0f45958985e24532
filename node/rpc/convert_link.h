// SPDX-License-Identifier: Apache-2.0
// convert_link.h — converts the messages between nodes to and from the wire.
//
// ToProto never fails. FromProto returns a value within its limits, or a Status that names the
// wrong field: kInvalid; kUnimplemented for what only a later version knows; kCorrupt when
// compressed frames do not decompress.
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

#include "node/repair/repairs.h"
#include "node/repair/spot_checks.h"
#include "proto/wire/peer_revocations.h"
#include "replicator/checkpoints/message.h"
#include "replicator/content/ledger.h"
#include "replicator/content/message.h"
#include "replicator/core/message.h"

namespace kembar::v1 {
class LinkMessage;
}

namespace kembar {

// Shows that an idle link is alive, and lets both nodes compare their clocks.
struct Ping {
  int64_t wall_us = 0;   // the sender's clock
  int64_t ahead_us = 0;  // the receiver's clock is at least this far ahead, by its last Ping
};

// Everything that two linked nodes send to each other: messages about a log's records, messages
// about chunks, the documents that are whole at the sender, spot checks, pings, repairs,
// checkpoints and revocations.
using LinkPayload = std::variant<Message, blob::Message, Holding, SpotCheck, Ping, RepairMessage,
                                 CheckpointMessage, RevocationList, RevocationAnswer>;

// A message that names chunks carries its own log, which replaces `log`.
void ToProto(const std::string& log, LinkPayload payload, v1::LinkMessage* out);
// For every body except hello. Frames are moved out of `in`.
Result<LinkPayload> FromProto(v1::LinkMessage* in);
// Parses a message that came in a packet, within the same limits as one that gRPC parses.
Status ParseFromPacket(const std::string& bytes, v1::LinkMessage* out);

}  // namespace kembar
