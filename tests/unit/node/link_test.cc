// SPDX-License-Identifier: Apache-2.0
// link_test.cc — nodes linked over real gRPC on loopback: either side dials, both at once, wrong
// identities, a link that goes silent.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include "kembar/v1/replication.grpc.pb.h"
#include "node/connection/connection.h"
#include "node/rpc/link_codec.h"
#include "node/rpc/links.h"
#include "node/service/clock.h"
#include "node/service/refusals.h"
#include "replicator/link/endpoint.h"
#include "replicator/link/packet.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/engine_fixture.h"
#include "tests/unit/node/linked_node.h"
#include "tests/unit/node/tcp_proxy.h"

namespace kembar {
namespace {

using fixture::AddressOf;
using fixture::FreePort;
using fixture::LinkedNode;
using fixture::MakeAppend;
using fixture::MakeControl;
using fixture::More;
using fixture::TcpProxy;
using fixture::WaitUntil;
using std::chrono::system_clock;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;

bool Linked(LinkedNode& a, LinkedNode& b) {
  return WaitUntil([&] { return a.Linked().size() == 1 && b.Linked().size() == 1; });
}

void Replicates(LinkedNode& primary, const std::string& a, const std::string& b) {
  ASSERT_OK(primary.Do("log", CreateLog{.state = MakeControl({a, b})}).status);
  for (uint64_t i = 1; i <= 20; ++i) {
    const std::string payload(i % 2 == 0 ? 200'000 : 10, 'x');  // compressed and plain
    const Reply reply = primary.Append("log", MakeAppend(i, payload)).get();
    ASSERT_OK(reply.status);
    ASSERT_EQ(reply.sites, 2u);
  }
}

TEST(Link, AFailedDialHasItsEvidenceUntilThereIsALink) {
  const int a = FreePort(), b = FreePort();
  LinkedNode tebo("tebo", a, {{"jambi", AddressOf(b)}});
  ASSERT_TRUE(WaitUntil([&] { return !tebo.Unreached("jambi").ok(); }));
  EXPECT_THAT(tebo.Unreached("jambi").message(), HasSubstr("Connection refused"));
  LinkedNode jambi("jambi", b, {{"tebo", AddressOf(a)}});
  ASSERT_TRUE(Linked(tebo, jambi));
  EXPECT_OK(tebo.Unreached("jambi"));
}

TEST(Link, ThePrimaryDials) {
  const int a = FreePort(), b = FreePort();
  LinkedNode jambi("jambi", b, {{"tebo", ""}});
  LinkedNode tebo("tebo", a, {{"jambi", AddressOf(b)}});
  ASSERT_TRUE(Linked(tebo, jambi));
  EXPECT_THAT(tebo.Linked(), ElementsAre(Pair("jambi", AddressOf(b))));
  Replicates(tebo, "tebo", "jambi");
  EXPECT_EQ(*tebo.store().RootAt("log", 21), *jambi.store().RootAt("log", 21));
}

// It reads no more from the link until each batch is worked off.
TEST(Link, AMirrorWithASmallInboxTakesEverything) {
  const int a = FreePort(), b = FreePort();
  LinkedNode jambi("jambi", b, {{"tebo", ""}}, "", {.inbox_bytes_max = 1});
  LinkedNode tebo("tebo", a, {{"jambi", AddressOf(b)}});
  ASSERT_TRUE(Linked(tebo, jambi));
  Replicates(tebo, "tebo", "jambi");
}

TEST(Link, TheMirrorDials) {
  const int a = FreePort(), b = FreePort();
  LinkedNode tebo("tebo", a, {{"jambi", ""}});
  LinkedNode jambi("jambi", b, {{"tebo", AddressOf(a)}});
  ASSERT_TRUE(Linked(tebo, jambi));
  Replicates(tebo, "tebo", "jambi");
}

TEST(Link, BothDialAndOneLinkStays) {
  const int a = FreePort(), b = FreePort();
  LinkedNode tebo("tebo", a, {{"jambi", AddressOf(b)}});
  LinkedNode jambi("jambi", b, {{"tebo", AddressOf(a)}});
  ASSERT_TRUE(Linked(tebo, jambi));
  Replicates(tebo, "tebo", "jambi");
  EXPECT_THAT(tebo.Linked(), ElementsAre(Pair("jambi", AddressOf(b))));
}

TEST(Link, ComesBackAfterARestart) {
  const int a = FreePort(), b = FreePort();
  LinkedNode tebo("tebo", a, {{"jambi", AddressOf(b)}});
  auto jambi =
      std::make_unique<LinkedNode>("jambi", b, std::vector<PeerConfig>{{"tebo", AddressOf(a)}});
  ASSERT_TRUE(Linked(tebo, *jambi));
  jambi.reset();
  ASSERT_TRUE(WaitUntil([&] { return tebo.Linked().empty(); }));
  jambi = std::make_unique<LinkedNode>("jambi", b, std::vector<PeerConfig>{{"tebo", AddressOf(a)}},
                                       "another-disk", More{.created_us = 1});
  ASSERT_TRUE(Linked(tebo, *jambi));
  Replicates(tebo, "tebo", "jambi");
}

TEST(Link, ASilentLineIsNoticedByBothAndHeals) {
  const int a = FreePort(), b = FreePort();
  TcpProxy line(b);
  LinkedNode jambi("jambi", b, {{"tebo", ""}});
  LinkedNode tebo("tebo", a, {{"jambi", line.address()}});
  ASSERT_TRUE(Linked(tebo, jambi));
  ASSERT_OK(tebo.Do("log", CreateLog{.state = MakeControl({"tebo", "jambi"})}).status);
  ASSERT_OK(tebo.Append("log", MakeAppend(1)).get().status);
  line.silent(true);
  EXPECT_TRUE(WaitUntil([&] { return tebo.Linked().empty() && jambi.Linked().empty(); }));
  auto held = tebo.Append("log", MakeAppend(2));
  line.silent(false);
  ASSERT_TRUE(Linked(tebo, jambi));
  EXPECT_OK(held.get().status);
}

TEST(Link, ACopiedDataDirectoryIsRefused) {
  const int a = FreePort(), b = FreePort(), c = FreePort();
  LinkedNode tebo("tebo", a, {{"jambi", ""}, {"muaro", ""}});
  {
    LinkedNode copy("jambi", b, {{"tebo", AddressOf(a)}}, "tebo");  // tebo's own identity
    EXPECT_FALSE(
        WaitUntil([&, rounds = 0]() mutable { return !copy.Linked().empty() || ++rounds > 100; }) &&
        !copy.Linked().empty());
    EXPECT_THAT(tebo.Linked(), IsEmpty());
  }
  LinkedNode jambi("jambi", b, {{"tebo", AddressOf(a)}}, "shared");
  ASSERT_TRUE(WaitUntil([&] { return tebo.Linked().size() == 1; }));
  LinkedNode muaro("muaro", c, {{"tebo", AddressOf(a)}}, "shared");  // jambi's
  int rounds = 0;
  EXPECT_TRUE(WaitUntil([&] { return ++rounds > 100; }));
  EXPECT_THAT(tebo.Linked(), ElementsAre(Pair("jambi", AddressOf(b))));
}

// The first packet of a link, with these pieces.
v1::LinkMessage FirstPacket(const std::vector<link::Piece>& pieces) {
  v1::LinkMessage message;
  link::AppendHead({.kept = link::Parts(), .resumed = link::Parts(), .body = link::Body::kPieces},
                   message.mutable_packet());
  for (const link::Piece& piece : pieces) link::AppendPiece(piece, message.mutable_packet());
  return message;
}

// A link to a node whose other end is the test.
struct OwnLink {
  explicit OwnLink(int port, system_clock::time_point deadline = system_clock::time_point::max())
      : stub(v1::Replication::NewStub(Connect(AddressOf(port)))) {
    context.set_wait_for_ready(true);
    context.set_deadline(deadline);
    stream = stub->Link(&context);
  }
  // In a packet of its own.
  void Send(const v1::LinkMessage& message) {
    const std::string bytes = message.SerializeAsString();
    const link::Piece piece{++sent, bytes.size(), 0, bytes};
    v1::LinkMessage packet = FirstPacket({piece});
    if (sent > 1) {
      packet.clear_packet();
      link::AppendHead({.body = link::Body::kPieces}, packet.mutable_packet());
      link::AppendPiece(piece, packet.mutable_packet());
    }
    stream->Write(packet);
  }
  // Reads until the node ends the link.
  grpc::Status End() {
    v1::LinkMessage message;
    while (stream->Read(&message)) {
    }
    return stream->Finish();
  }
  void Cancel() {
    context.TryCancel();
    (void)End();
  }

  std::unique_ptr<v1::Replication::Stub> stub;
  uint64_t sent = 0;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientReaderWriter<v1::LinkMessage, v1::LinkMessage>> stream;
};

system_clock::time_point InFiveSeconds() { return system_clock::now() + std::chrono::seconds(5); }

// What a stranger hears.
grpc::Status Greet(int port, const v1::LinkMessage& first) {
  OwnLink link(port, InFiveSeconds());
  link.stream->Write(first);
  return link.End();
}

v1::LinkMessage Hello(const std::string& node, const std::string& uuid,
                      uint32_t protocol = kOldestProtocol) {
  v1::LinkMessage message;
  message.mutable_hello()->set_node(node);
  message.mutable_hello()->set_node_uuid(uuid);
  message.mutable_hello()->set_protocol(protocol);
  return message;
}

TEST(Link, AYoungerDirectoryTakesThePlaceOfAnOlderOne) {
  const int a = FreePort(), b = FreePort();
  LinkedNode jambi("jambi", b, {{"tebo", ""}}, "jambi-2", {.created_us = 2'000'000});
  LinkedNode tebo("tebo", a, {{"jambi", AddressOf(b)}}, "",
                  {.known = {{"jambi", {"uuid-jambi", 1'000'000}}}});
  ASSERT_TRUE(Linked(tebo, jambi));
  EXPECT_EQ(tebo.Remembered("jambi").uuid, "uuid-jambi-2");
  EXPECT_EQ(tebo.Remembered("jambi").created_us, 2'000'000);
  EXPECT_THAT(tebo.Refused(), IsEmpty());
}

TEST(Link, AnOlderDirectoryThatComesBackIsRefusedAndBothSaySo) {
  const int a = FreePort(), b = FreePort();
  LinkedNode jambi("jambi", b, {{"tebo", ""}}, "", {.created_us = 1'000'000});
  LinkedNode tebo("tebo", a, {{"jambi", AddressOf(b)}}, "",
                  {.known = {{"jambi", {"uuid-jambi-2", 2'000'000}}}});
  ASSERT_TRUE(WaitUntil([&] { return !tebo.Refused().empty(); }));
  EXPECT_THAT(tebo.Refused()["jambi"], HasSubstr("an older directory of jambi has come back"));
  EXPECT_THAT(tebo.Linked(), IsEmpty());
}

TEST(Link, ThePeerThatDialsHearsThatItsDirectoryIsTheOlderOne) {
  const int a = FreePort(), b = FreePort();
  LinkedNode tebo("tebo", a, {{"jambi", ""}}, "",
                  {.known = {{"jambi", {"uuid-jambi-2", 2'000'000}}}});
  LinkedNode jambi("jambi", b, {{"tebo", AddressOf(a)}}, "", {.created_us = 0});
  ASSERT_TRUE(WaitUntil([&] { return !jambi.Refused().empty(); }));
  EXPECT_THAT(jambi.Refused()["tebo"], HasSubstr("an older directory of jambi"));
  EXPECT_THAT(tebo.Refused()["jambi"], HasSubstr("an older directory of jambi"));
}

// Log A has 24 MiB to catch up, over a link that limits catching up to 64 KiB a second: that would
// take six minutes. Appends to log B are acknowledged meanwhile as if there were no log A.
TEST(Link, CatchingUpInOneLogDoesNotHoldBackAppendsInAnother) {
  const int a = FreePort(), b = FreePort();
  TcpProxy line(b);
  More limited;
  limited.limits = {{.from_minute = 0, .to_minute = 0, .bytes_per_s = 64 << 10}};
  LinkedNode tebo("tebo", a, {{"jambi", line.address()}}, "", limited);
  auto jambi = std::make_unique<LinkedNode>("jambi", b, std::vector<PeerConfig>{{"tebo", ""}});
  ASSERT_TRUE(Linked(tebo, *jambi));
  ASSERT_OK(tebo.Do("A", CreateLog{.state = MakeControl({"tebo", "jambi"})}).status);
  ASSERT_OK(tebo.Append("A", MakeAppend(1)).get().status);
  jambi.reset();
  std::vector<std::future<Reply>> backlog;
  for (uint64_t i = 2; i < 26; ++i) {
    backlog.push_back(tebo.Append("A", MakeAppend(i, std::string(1 << 20, 'x'))));
  }
  ASSERT_TRUE(WaitUntil([&] { return *tebo.store().FindPosition("A", "uji", 25) != 0; }));
  jambi = std::make_unique<LinkedNode>("jambi", b, std::vector<PeerConfig>{{"tebo", ""}});
  ASSERT_TRUE(Linked(tebo, *jambi));
  // The backlog is on its way, and as good as none of it has arrived.
  ASSERT_TRUE(WaitUntil([&] { return tebo.engine().stats().catch_up_bytes > 0; }));
  ASSERT_OK(tebo.Do("B", CreateLog{.state = MakeControl({"tebo", "jambi"})}).status);
  for (uint64_t i = 1; i <= 50; ++i) {
    ASSERT_OK(tebo.Append("B", MakeAppend(i)).get().status);
  }
  EXPECT_FALSE(tebo.store().RootAt("A", 27).ok() && jambi->store().RootAt("A", 27).ok());
}

TEST(Link, RefusalsSayWhy) {
  const int port = FreePort();
  LinkedNode tebo("tebo", port, {{"jambi", ""}});
  grpc::Status status = Greet(port, Hello("stranger", "u"));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_THAT(status.error_message(), HasSubstr("stranger"));
  status = Greet(port, Hello("jambi", "uuid-tebo"));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_THAT(status.error_message(), HasSubstr("copied data directory"));
  v1::LinkMessage from_the_future = Hello("jambi", "u");
  from_the_future.mutable_hello()->set_created_us(INT64_MAX);
  status = Greet(port, from_the_future);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_THAT(status.error_message(), HasSubstr("set the clock of jambi"));
  EXPECT_EQ(tebo.Remembered("jambi").uuid, "");
  status = Greet(port, Hello("jambi", "u", 99));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_THAT(status.error_message(), HasSubstr("protocol 99"));
  EXPECT_THAT(tebo.Refused(), ElementsAre(Pair("jambi", HasSubstr("protocol 99"))));
  v1::LinkMessage ping;
  ping.mutable_ping();
  EXPECT_EQ(Greet(port, ping).error_code(), grpc::StatusCode::INVALID_ARGUMENT);
}

TEST(Link, ARefusalWithoutOurOwnCodeIsAnAlarmToo) {
  struct OlderNode final : v1::Replication::Service {
    grpc::Status Link(grpc::ServerContext*,
                      grpc::ServerReaderWriter<v1::LinkMessage, v1::LinkMessage>*) override {
      return {grpc::StatusCode::FAILED_PRECONDITION, "a copied data directory"};
    }
  } older;
  grpc::ServerBuilder builder;
  builder.RegisterService(&older);
  int port = 0;
  Listen("127.0.0.1:0", &builder, &port);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  const LinkedNode tebo("tebo", FreePort(), {{"jambi", AddressOf(port)}});
  ASSERT_TRUE(WaitUntil([&] { return !tebo.Refused().empty(); }));
  EXPECT_THAT(tebo.Refused(), ElementsAre(Pair("jambi", "a copied data directory")));
}

TEST(Link, AHelloIsShortAndPlain) {
  const int port = FreePort();
  LinkedNode tebo("tebo", port, {{"jambi", ""}});
  v1::LinkMessage large = Hello("jambi", "u");
  large.mutable_hello()->set_address(std::string(100'000, 'x'));
  for (const v1::LinkMessage& hello : {large, Hello("jambi", "u other.go.id")}) {
    EXPECT_EQ(Greet(port, hello).error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  }
}

// Whichever clock is wrong, both nodes know it: one measures it, and tells the other.
TEST(Link, BothNodesKnowThatTheirClocksDiffer) {
  const int port = FreePort();
  LinkedNode tebo("tebo", port, {{"jambi", ""}});
  OwnLink link(port);
  link.stream->Write(Hello("jambi", "u"));
  const auto differ_by = [&](int64_t ms) {
    return WaitUntil([&] { return std::abs(tebo.ClocksApartMs("jambi") - ms) < 5'000; });
  };
  link::Endpoint endpoint(std::make_unique<LinkCodec>(), MonoUs());
  v1::LinkMessage ping, heard;
  const auto send_ping = [&] {
    endpoint.Add({.what = [&ping] { return ping.SerializeAsString(); }});
  };
  const auto exchange_packets = [&] {
    v1::LinkMessage packet;
    packet.set_packet(endpoint.NextPacket(MonoUs(), /*catch_up_may_go=*/true));
    if (!packet.packet().empty()) link.stream->Write(packet);
    ASSERT_TRUE(link.stream->Read(&packet));
    if (packet.has_packet()) ASSERT_OK(endpoint.Receive(packet.packet(), MonoUs()));
    while (endpoint.receiver().has_message())
      ASSERT_TRUE(heard.ParseFromString(*endpoint.NextMessage()));
  };
  ping.mutable_ping()->set_wall_us(WallUs() + 100'000'000);
  send_ping();
  while (heard.ping().ahead_us() == 0) ASSERT_NO_FATAL_FAILURE(exchange_packets());
  EXPECT_TRUE(differ_by(100'000));
  EXPECT_GT(heard.ping().ahead_us(), 90'000'000);
  ping.mutable_ping()->set_wall_us(WallUs() - 70'000'000);
  ping.mutable_ping()->set_ahead_us(70'000'000);
  send_ping();
  exchange_packets();
  EXPECT_TRUE(differ_by(70'000));
  link.Cancel();
}

TEST(Link, AnOlderReleaseIsRefusedByName) {
  const int port = FreePort();
  LinkedNode tebo("tebo", port, {{"jambi", ""}});
  v1::LinkMessage hello = Hello("jambi", "u", 1);
  hello.mutable_hello()->set_newest_protocol(5);
  hello.mutable_hello()->set_program_version("0.8.0");
  EXPECT_THAT(Greet(port, hello).error_message(), HasSubstr("0.8.0 (protocols 1 to 5)"));
}

TEST(Link, AMalformedMessageEndsTheLink) {
  const int port = FreePort();
  LinkedNode tebo("tebo", port, {{"jambi", ""}});
  OwnLink link(port, InFiveSeconds());
  link.stream->Write(Hello("jambi", "u"));
  v1::LinkMessage message;
  ASSERT_TRUE(link.stream->Read(&message));
  EXPECT_EQ(message.hello().node(), "tebo");
  v1::LinkMessage bad;
  bad.set_log("log");
  bad.mutable_entries()->set_first_index(1);
  bad.mutable_entries()->set_root(std::string(32, 'r'));
  bad.mutable_entries()->set_prev_root(std::string(32, 'p'));
  link.Send(bad);
  const grpc::Status status = link.End();
  EXPECT_THAT(status.error_message(), HasSubstr("frames: none"));
  EXPECT_TRUE(WaitUntil([&] { return tebo.Linked().empty(); }));
}

TEST(Link, AMalformedPacketEndsTheLink) {
  const int port = FreePort();
  LinkedNode tebo("tebo", port, {{"jambi", ""}});
  const std::pair<link::Piece, const char*> cases[] = {
      {{1, 0, 0, "x"}, "has no beginning"},
      {{1, 7, 1'000, "rubbish"}, "not zstd"},
      {{1, 1, 0, "\xff"}, "a message is malformed"}};
  for (const auto& [piece, why] : cases) {
    OwnLink own(port);
    own.stream->Write(Hello("jambi", std::string("uuid-of-") + "jambi"));
    own.stream->Write(FirstPacket({piece}));
    EXPECT_THAT(own.End().error_message(), HasSubstr(why));
  }
}

TEST(Link, AllPeersTogetherCannotFillTheMemoryWithPartsOfMessages) {
  const int port = FreePort();
  LinkedNode hub("hub", port, {{"a", ""}, {"b", ""}}, "", {.silence_ms = 600'000});
  const std::string part(size_t{45} << 20, 'x');
  OwnLink modest(port), greedy(port);
  modest.stream->Write(Hello("a", std::string("uuid-of-") + "a"));
  greedy.stream->Write(Hello("b", std::string("uuid-of-") + "b"));
  v1::LinkMessage packet = FirstPacket({{1, link::kParcelBytesMax, 0, part}});
  modest.stream->Write(packet);
  // It has arrived when the hub acknowledges it.
  for (v1::LinkMessage heard; modest.stream->Read(&heard);) {
    std::string_view bytes = heard.packet();
    if (heard.has_packet() && link::ReadHead(&bytes)->acknowledged != 0) break;
  }
  greedy.stream->Write(packet);
  packet.clear_packet();
  link::AppendHead({.body = link::Body::kPieces}, packet.mutable_packet());
  link::AppendPiece({2, link::kParcelBytesMax, 0, part}, packet.mutable_packet());
  greedy.stream->Write(packet);
  EXPECT_THAT(greedy.End().error_message(), HasSubstr("too many large messages at a time"));
  EXPECT_TRUE(hub.Linked().contains("a"));
  modest.Cancel();
}

TEST(Link, ANewStreamOfTheSameNodeReplacesItsOldOne) {
  const int port = FreePort();
  LinkedNode tebo("tebo", port, {{"jambi", ""}});
  OwnLink first(port);
  first.stream->Write(Hello("jambi", "u"));
  v1::LinkMessage message;
  ASSERT_TRUE(first.stream->Read(&message));
  OwnLink second(port);
  second.stream->Write(Hello("jambi", "u"));
  ASSERT_TRUE(second.stream->Read(&message));
  EXPECT_EQ(first.End().error_code(), grpc::StatusCode::ALREADY_EXISTS);
  EXPECT_THAT(tebo.Linked(), ElementsAre(Pair("jambi", "")));
  second.Cancel();
}

// A cloned server, for example. Heard in turn, both would count as one that has everything.
TEST(Link, ASecondProgramWithTheSameIdentityIsRefusedWhileTheFirstIsAlive) {
  const int port = FreePort();
  LinkedNode tebo("tebo", port, {{"jambi", ""}});
  LinkedNode jambi("jambi", FreePort(), {{"tebo", AddressOf(port)}});
  ASSERT_TRUE(WaitUntil([&] { return tebo.Linked().size() == 1; }));
  // On a busy machine the first one may seem dead for a moment.
  grpc::Status refused;
  ASSERT_TRUE(WaitUntil([&] {
    refused = Greet(port, Hello("jambi", jambi.store().node_uuid()));
    return refused.error_code() == grpc::StatusCode::FAILED_PRECONDITION;
  }));
  EXPECT_THAT(refused.error_message(), HasSubstr("two programs run as node jambi"));
  EXPECT_THAT(tebo.Refused(), Contains(Pair("jambi", HasSubstr("two programs"))));
}

v1::LinkMessage Holds(uint64_t known_to) {
  v1::LinkMessage message;
  message.set_log("log");
  message.mutable_blob_holding()->set_known_to(known_to);
  return message;
}

// On a hub, bungo is another office. It may neither read tebo's chunks nor add to them.
TEST(Link, OnlyNodesOfALogAreHeardAboutItsDocuments) {
  const int port = FreePort();
  std::promise<std::string> first_heard;
  More more;
  more.on_documents = [&](const std::string&, const std::string& log, const LinkPayload&) {
    first_heard.set_value(log);
  };
  LinkedNode hub("jambi", port, {{"bungo", ""}}, "", std::move(more));
  for (const std::string office : {"tebo", "bungo"}) {
    ASSERT_OK(hub.Do(office, CreateLog{.state = MakeControl({"jambi", office})}).status);
  }
  const uint64_t refused = CountRefusals()["message"];
  OwnLink bungo(port);
  bungo.stream->Write(Hello("bungo", "u"));
  v1::LinkMessage message;
  message.set_log("tebo");
  message.mutable_blob_offer()->set_digests(std::string(32, 'x'));
  bungo.Send(message);
  message.mutable_blob_request()->set_digests(std::string(32, 'x'));
  bungo.Send(message);
  message.set_log("bungo");
  bungo.Send(message);
  EXPECT_EQ(first_heard.get_future().get(), "bungo");
  EXPECT_EQ(CountRefusals()["message"], refused + 2);
  bungo.Cancel();
}

// By then the peer may have come back without its disk.
TEST(Link, WhatAReplacedStreamStillSaysOfDocumentsDoesNotCount) {
  const int port = FreePort();
  std::mutex mutex;
  std::vector<uint64_t> reported;
  const auto heard = [&] {
    std::lock_guard lock(mutex);
    return reported.size();
  };
  int ups = 0;
  std::function<void()> when_replaced;
  More more;
  more.on_documents = [&](const std::string&, const std::string&, const LinkPayload& payload) {
    std::lock_guard lock(mutex);
    reported.push_back(std::get<Holding>(payload).known_to);
  };
  more.on_link = [&](const std::string&, bool up) {
    std::function<void()> act;
    {
      std::lock_guard lock(mutex);
      if (up && ++ups == 2) act = when_replaced;
    }
    if (act) act();
  };
  LinkedNode tebo("tebo", port, {{"jambi", ""}}, "", std::move(more));
  OwnLink first(port);
  first.stream->Write(Hello("jambi", "u"));
  v1::LinkMessage message;
  ASSERT_TRUE(first.stream->Read(&message));
  // The old stream sends this just before the node ends it.
  {
    std::lock_guard lock(mutex);
    when_replaced = [&] {
      first.Send(Holds(1));
      int rounds = 0;
      WaitUntil([&] { return heard() > 0 || ++rounds > 100; });
    };
  }
  OwnLink second(port);
  second.stream->Write(Hello("jambi", "u"));
  ASSERT_TRUE(second.stream->Read(&message));
  (void)first.End();
  second.Send(Holds(2));
  ASSERT_TRUE(WaitUntil([&] { return heard() > 0; }));
  {
    std::lock_guard lock(mutex);
    EXPECT_THAT(reported, ElementsAre(2));
  }
  second.Cancel();
}

}  // namespace
}  // namespace kembar
