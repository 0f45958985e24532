// SPDX-License-Identifier: Apache-2.0
// link_stream.h — one stream between two nodes, whichever of them dialled. It sends and receives
// messages, and sends pings.
//
// A message about a log that the peer may not replicate is dropped.
//
// SendQueue decides the order of sending, and what is dropped when the peer is too slow
// (replicator/core/send_queue.h). The node's rate limit delays only records for mirrors that catch
// up. The exchange decides how much of the documents' contents is sent at a time
// (replicator/content/exchange.h).
//
// Thread-safety: only the server's loop uses it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "node/rpc/links.h"
#include "node/service/clock.h"
#include "proto/wire/tcp_line.h"
#include "replicator/core/send_queue.h"

namespace kembar {

class LinkStream final : public Call {
 public:
  LinkStream(RpcServer* server, Links* links) : Call(server), links_(links) {}

  // A stream begins either with Dial, or as a call that the server accepts.
  void Dial(const std::string& peer, const std::shared_ptr<grpc::Channel>& channel);
  void Request(void* tag) override;
  void Begin() override;
  void OnCancel() override { Close({Code::kCancelled, "the peer is gone or ended the link"}); }

  // The peer's hello was accepted. Before this, Send drops its messages.
  void BecomeLink(const v1::LinkHello& hello);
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
  using Queue = SendQueue<LinkPayload>;

  void Open();
  void OnTimer();
  void ListenToLine();
  void FinishWhenIdle();

  void SayHello();
  void WriteMore();
  void Write(const v1::LinkMessage& message);
  void WriteDone(bool ok);

  void ReadMore();
  void OnRead(bool ok);
  void TakeAll(Result<LinkPayload> first);
  void Take(const v1::LinkMessage& message, Result<LinkPayload> read);
  bool MaySpeak(const std::string& log);
  void Count(Entries* entries);

  Links* const links_;
  grpc::ServerAsyncReaderWriter<v1::LinkMessage, v1::LinkMessage> accepted_{&context};
  grpc::ClientContext dial_context_;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<v1::LinkMessage, v1::LinkMessage>> dialled_;
  std::string peer_;
  std::optional<v1::LinkHello> hello_;
  int64_t opened_ms_ = 0, heard_ms_ = 0;
  std::optional<TcpLine> line_;  // set at the first ping of a link
  // How far each clock is at least ahead of the other, according to the last ping.
  int64_t peer_ahead_us_ = 0, own_ahead_us_ = 0;

  v1::LinkMessage in_;
  bool reading_ = false;
  bool peer_ended_ = false;
  size_t inbox_bytes_ = 0;

  Queue queue_{{}};
  bool writing_ = false;         // a message is being encoded or written
  bool told_full_ = false;       // a full queue was logged; reset when the queue is empty
  bool waits_for_rate_ = false;  // a timer will call WriteMore when the rate limit allows it

  bool closed_ = false;
  bool finishing_ = false;
  Status why_;             // why this node closed the stream
  grpc::Status received_;  // how a dialled stream ended
};

}  // namespace kembar
