// SPDX-License-Identifier: Apache-2.0
#include "replicator/link/sender.h"

#include <algorithm>
#include <utility>

#include "replicator/base/bytes.h"

namespace kembar::link {
namespace {

constexpr size_t kWholeBytesMax = size_t{16} << 10;  // a larger batch of records is a parcel
constexpr size_t kBeyondWindowMin = size_t{8} << 10;
constexpr size_t kHeadersBytes = 40;  // what gRPC, HTTP/2 and TLS add to a packet
constexpr size_t kPassedPiecesMax = 4;

// With a round trip as short as this, compressing so few bytes costs more time than it saves.
constexpr int64_t kShortRoundTripUs = 1'000;
constexpr size_t kFewBytes = size_t{2} << 10;
// Nobody waits for a control message after such a pause, and on an idle link these are all bytes.
constexpr int64_t kIdleLinkUs = 100'000;
// An end that sends no records spends the memory of a compressor only after this many packets.
constexpr uint64_t kLastingLinkPackets = 16;

// These bound the memory of both ends. Only one large parcel is open at a time.
constexpr size_t kOpenInRankMax = 4;
constexpr size_t kLargeParcelBytes = size_t{2} << 20;
static_assert(kOpenInRankMax * kSendRanks <= kOpenParcelsMax);

}  // namespace

bool Sender::Add(Queue::Item item) {
  if (item.kind == SendKind::kHeartbeat) {
    const bool waits =
        queue_.HasRecords(item.log) || std::ranges::count(open_, item.log, &Parcel::lane) != 0;
    if (waits) {
      overtaken_.insert(item.log);
    } else {
      overtaken_.erase(item.log);
    }
  }
  return IsResumedCopy(item) || IsOpenCopy(item) || queue_.Add(std::move(item));
}

// Each record is dropped only once. If the peer refuses the resumed parcel, the next copy goes.
bool Sender::IsResumedCopy(const Queue::Item& item) {
  const auto found = item.has_records() ? resumed_.find(item.log) : resumed_.end();
  if (found == resumed_.end()) return false;
  const RecordRange resumed = found->second;
  const RecordRange& again = item.records;
  if (again.epoch != resumed.epoch || again.last >= resumed.last) resumed_.erase(found);
  return again.epoch == resumed.epoch && again.first >= resumed.first && again.last <= resumed.last;
}

// A peer that fetches records asks again and again while they are on their way.
bool Sender::IsOpenCopy(const Queue::Item& item) const {
  const auto open = std::ranges::find(open_, item.log, &Parcel::lane);
  return item.has_records() && open != open_.end() && open->records == item.records &&
         !queue_.HasRecords(item.log);
}

// ---- The next packet ---------------------------------------------------------------------------

bool Sender::Fill(int64_t now_us, bool catch_up_may_go, std::string* packet) {
  paused_until_us_.reset();
  const size_t window_bytes = window_.bytes();
  // Only kPrompt and starved loads may exceed the window, and only up to this limit.
  if (in_flight_ >= window_bytes + std::max(window_bytes / 2, kBeyondWindowMin)) return false;
  const Turn turn{.now_us = now_us, .catch_up_may_go = catch_up_may_go};
  const auto sends = [&](Load load) { return Send(load, turn, packet); };
  // First a load that has starved, then kPrompt, and then the others as window and pacing allow.
  for (const Load load : kLoadsInWindow) {
    const size_t passed = passed_[static_cast<size_t>(load)];
    if (passed >= kPassedPiecesMax * window_.piece_bytes() && sends(load)) return true;
  }
  if (sends(Load::kPrompt)) return true;
  if (in_flight_ < window_bytes && now_us >= window_.free_at_us()) {
    return std::ranges::any_of(kLoadsInWindow, sends);
  }
  if (in_flight_ < window_bytes && !(open_.empty() && queue_.empty())) {
    paused_until_us_ = window_.free_at_us();
  }
  return false;
}

SendRank Sender::RankOf(Load load) {
  if (load == Load::kCatchUpPieces) return SendRank::kCatchUp;
  return load == Load::kContentPieces ? SendRank::kContents : SendRank::kNew;
}

bool Sender::Waits(Load load, const Turn& turn) {
  if (load == Load::kBacklog) return NextWhole(true) != nullptr;
  const SendRank rank = RankOf(load);
  return std::ranges::count(open_, rank, &Parcel::rank) != 0 || NextParcel(rank, turn) != nullptr;
}

// False: nothing of this kind waits.
bool Sender::Send(Load load, const Turn& turn, std::string* packet) {
  const bool whole = load == Load::kPrompt || load == Load::kBacklog;
  const Body body =
      whole ? AppendWhole(load, turn.now_us, packet) : AppendPieces(RankOf(load), turn, packet);
  size_t& passed = passed_[static_cast<size_t>(load)];
  if (body == Body::kNone) {
    passed = 0;
    return false;
  }
  const size_t bytes = packet->size() + kHeadersBytes;
  in_flight_ += bytes;
  // A few small messages need no acknowledgement of their own. It travels with the peer's answer.
  const bool answer_now = load != Load::kPrompt || in_flight_ > window_.bytes() / 4;
  SetBody(body, answer_now, packet);
  flights_.push_back({{bytes, in_flight_, turn.now_us}, answer_now});
  ++packets_;
  sent_us_ = turn.now_us;
  window_.Sent(bytes, turn.now_us);
  // Each byte sent makes up for kPassedPiecesMax bytes that went ahead of this load.
  passed -= std::min(passed, kPassedPiecesMax * bytes);
  for (const Load lower : kLoadsInWindow) {
    if (lower > load && Waits(lower, turn)) passed_[static_cast<size_t>(lower)] += bytes;
  }
  return true;
}

// Whether an open parcel of its lane must end first, to keep the order. The records of one log are
// a lane. All other messages have the empty name, and of these the contents are a lane apart.
bool Sender::IsBusy(const Queue::Item& item) const {
  return std::ranges::any_of(open_, [&item](const Parcel& parcel) {
    const bool contents = parcel.rank == SendRank::kContents;
    return contents == (item.kind == SendKind::kChunkContent) && parcel.lane == item.lane();
  });
}

const Sender::Queue::Item* Sender::NextWhole(bool in_backlog) const {
  return queue_.Next(SendRank::kNew, [this, in_backlog](const Queue::Item& item) {
    return item.bytes <= kWholeBytesMax && item.in_backlog == in_backlog && !IsBusy(item);
  });
}

Body Sender::AppendWhole(Load load, int64_t now_us, std::string* packet) {
  const bool prompt = load == Load::kPrompt;
  const size_t bytes_max =
      std::clamp(window_.piece_bytes(), prompt ? kWholeBytesMax : 1, kStreamedBytesMax / 2);
  std::string plain;
  size_t count = 0;
  bool idle = now_us - sent_us_ >= kIdleLinkUs;
  const auto take = [&](const auto& find_next, size_t divisor) {
    while (plain.size() < bytes_max / divisor && count < kItemsInPacketMax / divisor) {
      const Queue::Item* const next = find_next();
      if (next == nullptr) return;
      streams_ = streams_ || next->has_records();
      idle = idle && !next->has_records();
      ByteWriter(&plain).Str(queue_.Take(*next).what());
      ++count;
    }
  };
  const auto control = [&] {
    return queue_.Next(SendRank::kControl, [prompt](const Queue::Item&) { return prompt; });
  };
  // Control messages come first, but a flood of them leaves half of each packet to new records.
  take(control, 2);
  take([&] { return NextWhole(!prompt); }, 1);
  take(control, 1);
  if (count == 0) return Body::kNone;
  // Compression does not pay on a fast link, or for few bytes with a short round trip. If the link
  // was idle and the packet has no records (`idle`), the time for it does not matter.
  const bool in_vain = !idle && (window_.IsFast(now_us) ||
                                 (round_trip_is_short_ && in_flight_ + plain.size() <= kFewBytes));
  const bool worth_a_stream = streams_ || (idle && packets_ >= kLastingLinkPackets);
  if (!worth_a_stream || in_vain || plain.size() > kStreamedBytesMax) {
    *packet += plain;
    return Body::kMessages;
  }
  codec_->Stream(plain, packet);
  return Body::kStream;
}

// The item of this rank that may become a parcel now; null if there is none.
const Sender::Queue::Item* Sender::NextParcel(SendRank rank, const Turn& turn) {
  const auto open = static_cast<size_t>(std::ranges::count(open_, rank, &Parcel::rank));
  if (!knows_kept_ || open >= kOpenInRankMax) return nullptr;
  const bool large_is_open = std::ranges::any_of(open_, &Parcel::large);
  return queue_.Next(rank, [&](const Queue::Item& item) {
    if (item.kind == SendKind::kEntries && item.bytes <= kWholeBytesMax) return false;
    if (item.kind == SendKind::kCatchUp && !turn.catch_up_may_go) return false;
    return !(large_is_open && item.bytes > kLargeParcelBytes) && !IsBusy(item);
  });
}

// Parcels that may begin join the end of the round. Each packet goes on with the first of the
// round.
Body Sender::AppendPieces(SendRank rank, Turn turn, std::string* packet) {
  const size_t full = packet->size() + window_.piece_bytes();
  size_t count = 0;
  for (; packet->size() < full && count < kItemsInPacketMax; ++count) {
    if (const Queue::Item* const next = NextParcel(rank, turn)) {
      // The rate limit must see each message before the next one begins.
      if (next->kind == SendKind::kCatchUp) turn.catch_up_may_go = false;
      Begin(rank, queue_.Take(*next), turn.now_us);
    }
    const auto parcel = std::ranges::find(open_, rank, &Parcel::rank);
    if (parcel == open_.end()) break;
    if (count == 0) packet->reserve(full + kHeadersBytes);
    const std::string_view data =
        std::string_view(parcel->bytes).substr(parcel->sent, full - packet->size());
    AppendPiece({.parcel = parcel->id,
                 .size = parcel->sent == 0 ? parcel->bytes.size() : 0,
                 .plain_size = parcel->plain_size,
                 .data = data},
                packet);
    parcel->sent += data.size();
    parcel->last_packet = packets_ + 1;
    if (parcel->sent < parcel->bytes.size()) {
      open_.splice(open_.end(), open_, parcel);
    } else if (parcel->records.first != 0) {
      unsure_.splice(unsure_.end(), open_, parcel);
    } else {
      open_.erase(parcel);
    }
  }
  return count == 0 ? Body::kNone : Body::kPieces;
}

void Sender::Begin(SendRank rank, const Queue::Item& item, int64_t now_us) {
  Parcel parcel{.id = next_parcel_++,
                .rank = rank,
                .lane = std::string(item.lane()),
                .records = item.records,
                .large = item.bytes > kLargeParcelBytes,
                .bytes = item.what()};
  if (std::string packed; !window_.IsFast(now_us) && codec_->Pack(parcel.bytes, &packed)) {
    parcel.plain_size = parcel.bytes.size();
    parcel.bytes = std::move(packed);
  }
  open_.push_back(std::move(parcel));
}

Status Sender::Acknowledged(uint64_t packets, int64_t now_us) {
  if (packets > flights_.size()) {
    return {Code::kInvalid, Msg("packet: it acknowledges more than was sent")};
  }
  if (packets == 0) return {};
  for (; packets > 0; --packets) {
    const SentPacket& sent = flights_.front();
    in_flight_ -= sent.flight.bytes;
    round_trip_is_short_ = round_trip_is_short_ || now_us - sent.flight.sent_us < kShortRoundTripUs;
    if (sent.answer_now) window_.Acknowledged(sent.flight, now_us);
    flights_.pop_front();
  }
  const uint64_t arrived = packets_ - flights_.size();
  while (!unsure_.empty() && unsure_.front().last_packet <= arrived) unsure_.pop_front();
  return {};
}

// ---- From one link to the next -----------------------------------------------------------------

void Sender::Cut() {
  open_.remove_if([](const Parcel& parcel) { return parcel.records.first == 0; });
  unsure_.splice(unsure_.end(), open_);
  // No acknowledgement on the next link may drop these. Resume decides about them.
  for (Parcel& parcel : unsure_) parcel.last_packet = UINT64_MAX;
  queue_ = Queue({});
  window_ = Window();
  streams_ = knows_kept_ = round_trip_is_short_ = false;
  resumed_.clear();
  overtaken_.clear();
  passed_ = {};
  flights_.clear();
  in_flight_ = 0;
}

Parts Sender::Resume(const Parts& kept) {
  Parts resumed;
  for (Parcel& parcel : std::exchange(unsure_, {})) {
    const auto part = kept.find(parcel.id);
    if (part == kept.end() || part->second == 0 || part->second >= parcel.bytes.size()) continue;
    parcel.sent = part->second;
    resumed.insert(*part);
    resumed_[parcel.lane] = parcel.records;
    open_.push_back(std::move(parcel));
  }
  knows_kept_ = true;
  return resumed;
}

}  // namespace kembar::link
