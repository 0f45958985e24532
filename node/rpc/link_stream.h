// SPDX-License-Identifier: Apache-2.0
// link_stream.h — one stream between two nodes, whichever of them dialled. It sends and receives
// messages, and sends pings.
//
// It calls its owner (the link manager) for the peer's hello, for every message and, exactly once
// and last, for its end.
//
// SendQueue decides the order of sending, and what is dropped when the peer is too slow
// (replicator/core/send_queue.h). The node's rate limit delays only records for mirrors that catch
// up. The exchange decides how much of the documents' contents is sent at a time
// (replicator/content/exchange.h).
//
// Thread-safety: only the server's loop uses it.
#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kembar/v1/replication.grpc.pb.h"
#include "node/rpc/convert_link.h"
#include "node/rpc/replication_link.h"
#include "node/service/rate_limit.h"
#include "node/service/workers.h"
#include "proto/wire/identity.h"
#include "replicator/core/send_queue.h"

namespace kembar {

class LinkStream;

class LinkOwner {
 public:
  virtual ~LinkOwner() = default;
  // A peer has dialled. The stream ends with OnEnd.
  virtual void OnAccepted(const std::shared_ptr<LinkStream>& stream) = 0;
  // The peer's first message. OK makes the stream a link; anything else ends it with that status.
  virtual grpc::Status OnHello(const std::shared_ptr<LinkStream>& stream,
                               const v1::LinkHello& hello) = 0;
  virtual void OnMessage(const LinkStream& stream, const std::string& log, LinkPayload payload) = 0;
  virtual void OnEnd(const std::shared_ptr<LinkStream>& stream, const grpc::Status& why) = 0;
};

// What all streams of a node share. It outlives them.
struct LinkContext {
  LinkOptions options;
  LinkOwner* owner = nullptr;
  RateLimit* rate = nullptr;
  Workers* workers = nullptr;
};

class LinkStream : public Call {
 public:
  using Clock = std::chrono::steady_clock;

  // Messages are dropped as long as the stream is not a link.
  void Send(const std::string& log, LinkPayload payload);
  // Ends the stream. If there are several reasons, the first one counts.
  void Close(const grpc::Status& why);

  bool dialled() const { return dialled_; }  // by this node
  // The peer's name: configured if this node dialled, otherwise from its hello. Empty before that.
  const std::string& peer() const { return peer_; }
  // The owner calls this within OnHello. From then on messages can be sent.
  void Admit(const std::string& peer);
  // The peer's identity according to its certificate; kInvalid without TLS.
  virtual Result<Identity> Certified() const = 0;
  std::chrono::milliseconds Silence() const;
  // A lower bound for the difference of the two clocks. The travel time of a ping never adds to it.
  int64_t ClocksApartMs() const;
  bool was_link() const { return was_link_; }
  Clock::time_point started() const { return started_; }

 protected:
  LinkStream(RpcServer* server, const LinkContext* context, bool dialled, std::string peer);

  // The operations of gRPC, for the two kinds of stream.
  virtual void ReadCall(v1::LinkMessage* into, void* tag) = 0;
  virtual void WriteCall(const v1::LinkMessage& message, void* tag) = 0;
  // An accepted stream sends `status`. A dialled one receives it.
  virtual void FinishCall(grpc::Status* status, void* tag) = 0;
  virtual void CancelCall() = 0;

  std::shared_ptr<LinkStream> self() { return {shared_from_this(), this}; }
  void Open();  // begins to read and to send pings
  void SayHello();
  void WriteDone(bool ok);

  const LinkContext* const context_;
  bool writing_ = false;  // a message is being encoded or written
  bool closed_ = false;

 private:
  using Queue = SendQueue<LinkPayload>;

  void ReadMore();
  void OnRead(bool ok);
  // Handles in_ and the messages in its `more`. `first` is the body of in_.
  void TakeAll(Result<LinkPayload> first);
  void Take(const v1::LinkMessage& message, Result<LinkPayload> read);
  bool MaySpeak(const std::string& log);
  // Counts the records against the inbox's limit until they are durable or refused.
  void Count(Entries* entries);
  void TakeHello(const v1::LinkHello& hello);

  // Begins the next write if there is one and none is under way.
  void WriteMore();
  // Takes the items for one write: one large message, or many small ones. One item must be ready.
  std::vector<Queue::Item> TakeWrite(bool catch_up_may_go);
  void Write(const v1::LinkMessage& message);

  void OnTimer();
  void FinishWhenIdle();

  const bool dialled_;
  Clock::time_point started_, heard_;
  std::string peer_;
  bool was_link_ = false;
  // How far each clock is at least ahead of the other, according to the last ping.
  int64_t peer_ahead_us_ = 0, own_ahead_us_ = 0;

  v1::LinkMessage in_;
  bool reading_ = false;
  bool peer_ended_ = false;
  size_t inbox_bytes_ = 0;

  Queue queue_{{}};
  bool told_full_ = false;       // logged since the queue last held no entries
  bool waits_for_rate_ = false;  // a timer calls WriteMore
  bool finishing_ = false;
  grpc::Status why_, status_;  // why this node closed the stream, and how the call ended
};

// Dials. The stream begins at once.
std::shared_ptr<LinkStream> DialLink(RpcServer* server, const LinkContext* context,
                                     const std::string& peer,
                                     const std::shared_ptr<grpc::Channel>& channel);
// Makes the server accept streams.
void ServeLinks(RpcServer* server, const LinkContext* context,
                v1::Replication::AsyncService* service);

}  // namespace kembar
