// SPDX-License-Identifier: Apache-2.0
// link_stream.h — one stream between two nodes, whichever of them dialled. It sends and receives
// messages, and sends pings.
//
// A message about a log that the peer may not replicate is dropped.
//
// A link::Endpoint makes packets of the messages, and decides when they leave
// (link_stream_packets.cc). The node's rate limit delays only records for mirrors that catch up.
//
// Thread-safety: only the server's loop uses it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "node/connection/tcp_connection.h"
#include "node/rpc/links.h"
#include "node/service/clock.h"
#include "replicator/link/endpoint.h"
#include "replicator/link/lateness.h"
#include "replicator/link/ping_pace.h"

namespace kembar {

class LinkStream final : public AsyncCall {
 public:
  LinkStream(RpcServer* server, Links* links) : AsyncCall(server), links_(links) {}

  // A stream begins either with Dial, or as a call that the server accepts.
  void Dial(const std::string& peer, const std::shared_ptr<grpc::Channel>& channel);
  void Request(void* tag) override;
  void Begin() override;
  void OnCancel() override { Close({Code::kCancelled, Msg("the peer is gone or ended the link")}); }

  // The peer's hello was accepted. Before this, Send drops its messages.
  void BecomeLink(const v1::LinkHello& hello, std::shared_ptr<link::Endpoint> endpoint);
  void Send(const std::string& log, LinkPayload payload);
  // Ends the stream. If there are several reasons, the first one counts.
  void Close(const Status& why);

  bool dialled() const { return dialled_ != nullptr; }  // true: this node dialled
  // The peer's name: configured if this node dialled, otherwise from its hello. Empty before that.
  const std::string& peer() const { return peer_; }
  bool was_link() const { return hello_.has_value(); }
  const v1::LinkHello& hello() const { return hello_.value(); }  // valid if was_link()
  // The peer's identity according to its certificate; kInvalid without TLS.
  Result<Identity> Certified() const;
  int64_t AgeMs() const { return MonoMs() - opened_ms_; }
  int64_t SilenceMs() const { return MonoMs() - heard_ms_; }
  // A lower bound for the difference of the two clocks. The travel time of a ping never adds to it.
  int64_t ClocksApartMs() const;

 private:
  void Open();
  void OnTimer();
  void WatchConnection();
  void FinishWhenIdle();

  void SendHello();
  static RateLimit::Time RateTime();
  bool RateAllows();
  void WriteAt(int64_t mono_us);
  void WriteSoon();
  void WriteMore();
  std::string Encode(const std::string& log, LinkPayload payload);
  void WritePacket();
  void Write(const v1::LinkMessage& message);
  void WriteDone(bool ok);

  bool HasSpaceInInbox() const { return inbox_bytes_ <= links_->options_.inbox_bytes_max; }
  void ReadMore();
  void OnRead(bool ok);
  bool ReportBusyLink();
  void TakePacket();
  void GatherAnswer();
  void SendGathered();
  void TakeMessages();
  void RefusePackets(const Status& why);
  void TakeHello();
  void Take(const std::string& log, Result<LinkPayload> read);
  bool MaySpeak(const std::string& log);
  void Count(Entries* entries);

  Links* const links_;
  grpc::ServerAsyncReaderWriter<v1::LinkMessage, v1::LinkMessage> accepted_{&context};
  grpc::ClientContext dial_context_;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<v1::LinkMessage, v1::LinkMessage>> dialled_;
  std::string peer_;
  std::optional<v1::LinkHello> hello_;
  int64_t opened_ms_ = 0, heard_ms_ = 0;
  int64_t arrived_ms_ = 0;  // when bytes last came; heard_ms_ also moves with each new read
  std::optional<TcpConnection> connection_;  // set when the stream becomes a link
  bool gathers_ = false;                     // see TcpConnection::Gather
  // How far each clock is at least ahead of the other, according to the last ping.
  int64_t peer_ahead_us_ = 0, own_ahead_us_ = 0;
  link::Lateness lateness_;
  link::PingPace pings_{links_->options_.ping_ms};

  v1::LinkMessage in_;
  bool reading_ = false;  // a read is under way, or what it has brought is being handed on
  bool peer_ended_ = false;
  size_t inbox_bytes_ = 0;

  std::shared_ptr<link::Endpoint> endpoint_;  // null: the stream is no link yet, or is closed
  uint64_t pieces_left_to_ = 0;  // blob::Piece::sent of the last piece that the next packet begins
  bool writing_ = false;         // a message is being encoded or written
  bool logged_full_ = false;     // a full queue was logged; reset when the queue is empty
  int64_t write_at_us_ = INT64_MAX;  // a timer will call WriteMore then
  uint64_t write_timer_ = 0;

  bool closed_ = false;
  bool finishing_ = false;
  Status why_;             // why this node closed the stream
  grpc::Status received_;  // how a dialled stream ended
};

}  // namespace kembar
