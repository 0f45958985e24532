// SPDX-License-Identifier: Apache-2.0
// client_test.cc — discovery and waits of tools/common/client, and an answer that is not whole.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <atomic>

#include "node/connection/connection.h"
#include "node/service/fd.h"
#include "proto/wire/release.h"
#include "tests/unit/assert_ok.h"
#include "tools/common/client/cluster.h"
#include "tools/common/client/follower.h"
#include "tools/common/client/reader.h"

namespace kembar::client {
namespace {

using ::testing::ElementsAre;

NodeView Answering(const std::string& name, const std::string& address,
                   const std::vector<std::pair<std::string, std::string>>& members) {
  NodeView view{.name = name, .address = address, .reachable = true};
  view.status.set_node(name);
  v1::LogStatus* log = view.status.add_logs();
  log->set_log("lpse");
  for (const auto& [member, at] : members) {
    v1::Member* added = log->mutable_control()->mutable_config()->add_members();
    added->set_name(member);
    added->set_address(at);
  }
  return view;
}

// Of its answer's messages, gRPC cannot decode the second.
class TornAnswer final : public v1::Log::Service {
  grpc::Status Read(grpc::ServerContext*, const v1::ReadRequest*,
                    grpc::ServerWriter<v1::ReadResponse>* writer) override {
    for (const char* package : {"paket/1", "paket/\xff", "paket/3", "paket/4"}) {
      v1::ReadResponse response;
      response.add_records()->set_package(package);
      if (!writer->Write(response)) break;
    }
    return grpc::Status::OK;
  }
};

TEST(Reader, AnAnswerWithAHoleIsAnErrorAndNotItsEnd) {
  TornAnswer service;
  grpc::ServerBuilder builder;
  int port = 0;
  Listen("127.0.0.1:0", &builder, &port);
  builder.RegisterService(&service);
  const auto server = builder.BuildAndStart();
  ChannelPool channels;
  int records = 0;
  const Status status =
      ReadRecords(channels.Get("127.0.0.1:" + std::to_string(port)).get(), {}, Deadline::Never(),
                  [&](const v1::Record&) { return ++records; });
  EXPECT_EQ(records, 1);
  EXPECT_EQ(status.code(), Code::kCorrupt) << status.ToString();
  server->Shutdown();
}

// It holds the logs "tebo" and "bungo".
class Hub final : public v1::Admin::Service {
  grpc::Status Status(grpc::ServerContext*, const v1::StatusRequest* request,
                      v1::StatusResponse* response) override {
    response->set_node("hub");
    ToProto(ThisRelease(), response->mutable_release());
    for (const char* log : {"bungo", "tebo"}) {
      if (request->log().empty() || request->log() == log) response->add_logs()->set_log(log);
    }
    if (response->logs().empty()) return {grpc::StatusCode::NOT_FOUND, "no such log"};
    if (v1::LogStatus* first = response->mutable_logs(0); first->log() == "bungo") {
      first->set_primary("bungo");
      first->set_primary_address("127.0.0.1:1");
    }
    return grpc::Status::OK;
  }
};

TEST(Discovery, AHubIsAskedOnlyAboutTheWantedLog) {
  Hub service;
  grpc::ServerBuilder builder;
  int port = 0;
  Listen("127.0.0.1:0", &builder, &port);
  builder.RegisterService(&service);
  const auto server = builder.BuildAndStart();
  Cluster cluster({"127.0.0.1:" + std::to_string(port)});
  cluster.LimitToLog("tebo");
  ASSERT_OK(cluster.Refresh());
  EXPECT_THAT(cluster.Logs(), ElementsAre("tebo"));
  cluster.LimitToLog("Tebo");
  ASSERT_OK(cluster.Refresh());
  EXPECT_EQ(*cluster.ResolveLog("Tebo"), "tebo");

  // The silent primary of the other log is not taken for a node of this one.
  Cluster with_silent({"127.0.0.1:1", "127.0.0.1:" + std::to_string(port)});
  with_silent.LimitToLog("tebo");
  ASSERT_OK(with_silent.Refresh());
  EXPECT_NE(with_silent.Find("bungo"), nullptr);
  EXPECT_EQ(OfLog(with_silent.nodes(), "tebo").size(), 1u);
  server->Shutdown();
}

// A node of the log "lpse". With `successor`, it says in its status that it is the primary, but
// refuses appends and names that address.
class SwitchedNode {
 public:
  SwitchedNode(const std::string& name, const std::string& successor) {
    admin_.name = name;
    admin_.role = successor.empty() ? v1::ROLE_MIRROR : v1::ROLE_PRIMARY;
    log_.successor = successor;
    grpc::ServerBuilder builder;
    Listen("127.0.0.1:0", &builder, &port_);
    builder.RegisterService(&admin_).RegisterService(&log_);
    server_ = builder.BuildAndStart();
  }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  int asked() const { return admin_.asked; }

 private:
  struct AdminService final : v1::Admin::Service {
    grpc::Status Status(grpc::ServerContext*, const v1::StatusRequest*,
                        v1::StatusResponse* response) override {
      ++asked;
      response->set_node(name);
      ToProto(ThisRelease(), response->mutable_release());
      response->add_logs()->set_log("lpse");
      response->mutable_logs(0)->set_role(role);
      return grpc::Status::OK;
    }
    std::string name;
    v1::Role role = v1::ROLE_MIRROR;
    std::atomic<int> asked = 0;
  };
  struct LogService final : v1::Log::Service {
    grpc::Status Append(grpc::ServerContext* context, const v1::AppendRequest*,
                        v1::AppendResponse*) override {
      if (successor.empty()) return grpc::Status::OK;
      AddPrimary({"jambi", successor}, context);
      return ToGrpc({Code::kNotPrimary, Msg("not the primary")}, context);
    }
    std::string successor;
  };

  AdminService admin_;
  LogService log_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST(PrimaryFollower, GoesToThePrimaryThatANodeNamesWithoutASearch) {
  SwitchedNode jambi("jambi", "");
  SwitchedNode tebo("tebo", jambi.address());
  Cluster cluster({tebo.address(), jambi.address()});
  PrimaryFollower follower(&cluster, "lpse");
  EXPECT_OK(AppendOnce(&follower, {}, Millis(20'000)));
  EXPECT_EQ(tebo.asked(), 1);
}

TEST(PrimaryFollower, SendsNothingToANodeWhoseNameWasNotChecked) {
  SwitchedNode stranger("jambi", "");
  SwitchedNode tebo("tebo", stranger.address());
  Cluster cluster({tebo.address()});
  PrimaryFollower follower(&cluster, "lpse");
  EXPECT_FALSE(AppendOnce(&follower, {}, Millis(300)).ok());
}

TEST(PrimaryFollower, AReadThatHasFailedIsFollowedByASearch) {
  SwitchedNode tebo("tebo", "nowhere:1");
  Cluster cluster({tebo.address()});
  PrimaryFollower follower(&cluster, "lpse");
  const auto read = [&follower](const Status& answer) {
    return ReadCommitted(&follower, Deadline::After(Millis(20'000)),
                         [&](NodeStubs*) { return answer; })
        .code();
  };
  EXPECT_EQ(read({}), Code::kOk);
  const int asked = tebo.asked();
  EXPECT_EQ(read({Code::kUnavailable, Msg("no response")}), Code::kUnavailable);
  EXPECT_EQ(tebo.asked(), asked);
  EXPECT_EQ(read({}), Code::kOk);
  EXPECT_GT(tebo.asked(), asked);
}

TEST(PrimaryFollower, LeavesAPrimaryWhoseConnectionHasEnded) {
  auto bungo = std::make_unique<SwitchedNode>("bungo", "nowhere:1");
  SwitchedNode jambi("jambi", "nowhere:1");
  Cluster cluster({bungo->address(), jambi.address()});
  PrimaryFollower follower(&cluster, "lpse");
  const Deadline deadline = Deadline::After(Millis(20'000));
  const std::shared_ptr<NodeStubs> first = *follower.Get(deadline);
  ASSERT_EQ(first->address, bungo->address());
  bungo.reset();
  ASSERT_TRUE(first->channel->WaitForStateChange(
      GRPC_CHANNEL_READY, std::chrono::system_clock::now() + deadline.remaining()));
  EXPECT_EQ((*follower.Get(deadline))->address, jambi.address());
}

TEST(Channel, OneThatWasGivenUpIsClosedWhenTheServerAnswersLate) {
  const Fd listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  // The accepted socket inherits this. After 30 s, an unanswered ping would end any connection.
  const timeval hang{.tv_sec = 20};
  sockaddr_in place{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t size = sizeof place;
  ASSERT_EQ(::setsockopt(listener.get(), SOL_SOCKET, SO_RCVTIMEO, &hang, sizeof hang), 0);
  ASSERT_EQ(::bind(listener.get(), reinterpret_cast<sockaddr*>(&place), size), 0);
  ASSERT_EQ(::listen(listener.get(), 1), 0);
  ASSERT_EQ(::getsockname(listener.get(), reinterpret_cast<sockaddr*>(&place), &size), 0);
  auto channel = Connect("127.0.0.1:" + std::to_string(ntohs(place.sin_port)), 600'000);
  channel->GetState(/*try_to_connect=*/true);
  const Fd server(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
  std::array<char, 4'096> bytes{};
  ASSERT_GT(::recv(server.get(), bytes.data(), bytes.size(), 0), 0);
  channel.reset();
  const std::array<char, 9> settings = {0, 0, 0, 4};  // the first frame of HTTP/2
  ASSERT_EQ(::send(server.get(), settings.data(), settings.size(), MSG_NOSIGNAL), 9);
  ssize_t count = 1;
  while (count > 0) count = ::recv(server.get(), bytes.data(), bytes.size(), 0);
  EXPECT_TRUE(count == 0 || errno == ECONNRESET);
}

TEST(Discovery, AsksEveryAddressOnce) {
  const std::vector<NodeView> views{
      Answering("tebo", "a:1", {{"tebo", "10.0.0.1:1"}, {"jambi", "b:1"}, {"padang", "c:1"}}),
      Answering("padang", "c:1", {{"jambi", "b:1"}})};
  const std::vector<NodeView> fresh = Unasked(views);
  ASSERT_EQ(fresh.size(), 1u);  // tebo answered already, under another address
  EXPECT_EQ(fresh[0].name, "jambi");
  EXPECT_EQ(fresh[0].address, "b:1");
}

TEST(Discovery, OneViewForEachNode) {
  std::vector<NodeView> views{NodeView{.address = "b:1"},
                              Answering("tebo", "a:1", {{"jambi", "b:1"}}),
                              Answering("tebo", "a2:1", {})};
  const std::vector<NodeView> merged = Merge(std::move(views));
  ASSERT_EQ(merged.size(), 2u);
  EXPECT_EQ(merged[0].name, "jambi");
  EXPECT_FALSE(merged[0].reachable);
  EXPECT_EQ(merged[1].address, "a:1");
}

TEST(Discovery, AnAnswerBeatsASilentAddressOfTheSameNode) {
  std::vector<NodeView> views{NodeView{.name = "tebo", .address = "old:1"},
                              Answering("tebo", "a:1", {})};
  const std::vector<NodeView> merged = Merge(std::move(views));
  ASSERT_EQ(merged.size(), 1u);
  EXPECT_TRUE(merged[0].reachable);
}

void SetLog(const std::string& log, NodeView* view) { view->status.mutable_logs(0)->set_log(log); }

std::vector<std::string> NamesOfLog(const std::vector<NodeView>& views, const std::string& log) {
  std::vector<std::string> names;
  for (const NodeView& view : OfLog(views, log)) {
    names.push_back(view.label());
  }
  return names;
}

TEST(NodesOfLog, NodesOfOtherLogsAreNone) {
  NodeView tebo = Answering("tebo", "a:1", {{"tebo", "a:1"}, {"hub", "h:1"}});
  NodeView bungo = Answering("bungo", "b:1", {{"bungo", "b:1"}, {"kerinci", "k:1"}});
  SetLog("bungo", &bungo);
  NodeView hub = Answering("hub", "h:1", {{"tebo", "a:1"}, {"hub", "h:1"}});
  *hub.status.add_logs() = bungo.status.logs(0);
  const NodeView silent{.name = "kerinci", .address = "k:1"};  // only the other log knows it
  const std::vector<NodeView> views{bungo, hub, silent, tebo};
  EXPECT_THAT(NamesOfLog(views, "lpse"), ElementsAre("hub", "tebo"));
  EXPECT_THAT(NamesOfLog(views, "bungo"), ElementsAre("bungo", "hub", "kerinci"));
}

TEST(NodesOfLog, WhoShouldHoldItIsOneOfIt) {
  NodeView tebo = Answering("tebo", "a:1", {{"jambi", "j:1"}});
  v1::Config* config = tebo.status.mutable_logs(0)->mutable_control()->mutable_config();
  config->add_left_out()->set_name("padang");  // nobody knows where
  tebo.status.mutable_logs(0)->add_peers()->set_name("kerinci");
  tebo.status.mutable_logs(0)->set_primary("bungo");
  std::vector<NodeView> views{tebo};
  for (const char* name : {"bungo", "jambi", "kerinci", "padang", "merangin"}) {
    NodeView empty{.name = name, .address = std::string(name) + ":1", .reachable = true};
    views.push_back(std::move(empty));  // answers, and holds nothing
  }
  EXPECT_THAT(NamesOfLog(views, "lpse"),
              ElementsAre("tebo", "bungo", "jambi", "kerinci", "padang"));
}

TEST(NodesOfLog, ASilentAddressThatNobodyKnowsStays) {
  const std::vector<NodeView> views{NodeView{.address = "x:1"},
                                    Answering("tebo", "a:1", {{"tebo", "a:1"}})};
  EXPECT_THAT(NamesOfLog(views, "lpse"), ElementsAre("x:1", "tebo"));
}

TEST(Deadlines, WaitsEndAtTheDeadline) {
  Backoff backoff(Millis(60'000), Millis(60'000));
  const Deadline deadline = Deadline::After(Millis(20));
  EXPECT_TRUE(backoff.Wait(deadline));
  EXPECT_TRUE(deadline.expired());
  EXPECT_FALSE(backoff.Wait(deadline));
  EXPECT_FALSE(Deadline::Never().expired());
  EXPECT_LE(Deadline::Never().Within(Millis(5)).remaining(), Millis(5));
}

}  // namespace
}  // namespace kembar::client
