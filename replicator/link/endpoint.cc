// SPDX-License-Identifier: Apache-2.0
#include "replicator/link/endpoint.h"

#include <utility>

namespace kembar::link {

Endpoint::Endpoint(std::unique_ptr<Codec> codec, int64_t now_us)
    : codec_(std::move(codec)),
      sender_(codec_.get(), static_cast<uint64_t>(now_us)),
      receiver_(codec_.get()) {}

std::string Endpoint::NextPacket(int64_t now_us, bool catch_up_may_go) {
  Head head{.acknowledged = link_.unacknowledged, .resumed = link_.resumed};
  if (!link_.sent_kept) head.kept = receiver_.parts();
  std::string packet;
  AppendHead(head, &packet);
  if (!sender_.Fill(now_us, catch_up_may_go, &packet) && !link_.must_answer) return {};
  link_.sent_kept = true;
  link_.resumed.reset();
  link_.unacknowledged = 0;
  link_.must_answer = false;
  return packet;
}

Status Endpoint::Receive(std::string_view packet, int64_t now_us) {
  ASSIGN_OR_RETURN(const Head head, ReadHead(&packet));
  // `kept` comes first and once. `resumed` comes once, and no piece comes before it.
  if (head.kept.has_value() == link_.heard_kept ||
      (link_.heard_resumed ? head.resumed.has_value()
                           : !head.resumed && head.body == Body::kPieces)) {
    return {Code::kInvalid, Msg("packet: the beginning of the link is out of order")};
  }
  RETURN_IF_ERROR(sender_.Acknowledged(head.acknowledged, now_us));
  if (head.kept) {
    link_.heard_kept = link_.must_answer = true;
    link_.resumed = sender_.Resume(*head.kept);
  }
  if (head.resumed) {
    link_.heard_resumed = true;
    RETURN_IF_ERROR(receiver_.Resume(*head.resumed));
  }
  if (head.body == Body::kNone) return {};
  if (head.body != Body::kPieces) link_.whole_us = now_us;
  ++link_.unacknowledged;
  link_.must_answer = link_.must_answer || head.answer_now;
  return receiver_.Take(head.body, packet);
}

void Endpoint::Cut() {
  codec_->EndStreams();
  sender_.Cut();
  receiver_.Cut();
  link_ = {};
}

}  // namespace kembar::link
