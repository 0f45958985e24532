// SPDX-License-Identifier: Apache-2.0
// absent_sites_test.cc — which silent sites a Cluster waits for, and how often.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>

#include "node/connection/connection.h"
#include "proto/wire/release.h"
#include "tests/unit/assert_ok.h"
#include "tools/common/client/cluster.h"

namespace kembar::client {
namespace {

// Jambi's status after a takeover without Tebo.
v1::LogStatus LogWithoutTebo(const std::string& address) {
  v1::LogStatus log;
  log.set_log("lpse");
  log.set_role(v1::ROLE_PRIMARY);
  log.set_epoch(2);
  v1::Member* const tebo = log.mutable_control()->mutable_config()->add_left_out();
  tebo->set_name("tebo");
  tebo->set_address(address);
  log.add_peers()->set_name("tebo");
  return log;
}

class AbsentSites : public ::testing::Test {
 protected:
  static void MakeTeboAMember(v1::LogStatus* log) {
    v1::Config* const config = log->mutable_control()->mutable_config();
    config->mutable_members()->Swap(config->mutable_left_out());
  }
  v1::LogStatus* AddAnswerOf(const std::string& name) {
    views_.push_back({.name = name, .address = name + ":7401", .reachable = true});
    return &(*views_.back().status.add_logs() = LogWithoutTebo("tebo:7401"));
  }
  bool IsTeboAbsent(const std::string& log = "", const AbsenceRules& rules = {}) const {
    return AbsentAddresses(views_, log, rules).contains("tebo:7401");
  }

  std::vector<NodeView> views_;
};

TEST_F(AbsentSites, ALeftOutSiteIsAbsentUntilItHasALinkAgain) {
  AddAnswerOf("jambi");
  EXPECT_TRUE(IsTeboAbsent());
  EXPECT_FALSE(IsTeboAbsent("", {.required = "Tebo"}));
  AddAnswerOf("bungo")->mutable_peers(0)->set_connected(true);
  EXPECT_FALSE(IsTeboAbsent());
  EXPECT_FALSE(IsTeboAbsent("", {.presumed_lost = {"tebo"}}));
}

TEST_F(AbsentSites, AMemberIsAbsentOnlyIfItIsPresumedLost) {
  MakeTeboAMember(AddAnswerOf("jambi"));
  EXPECT_FALSE(IsTeboAbsent());
  EXPECT_TRUE(IsTeboAbsent("", {.presumed_lost = {"tebo"}}));
}

TEST_F(AbsentSites, OnlyThePrimaryOfTheNewestEpochIsBelieved) {
  AddAnswerOf("bungo")->set_role(v1::ROLE_MIRROR);
  EXPECT_FALSE(IsTeboAbsent());
  v1::LogStatus* const primary = AddAnswerOf("jambi");
  EXPECT_TRUE(IsTeboAbsent());
  primary->set_epoch(1);
  EXPECT_FALSE(IsTeboAbsent());
}

TEST_F(AbsentSites, AnotherLogMayStillNeedTheSite) {
  AddAnswerOf("jambi");
  v1::LogStatus* const other = AddAnswerOf("bungo");
  other->set_log("other");
  MakeTeboAMember(other);
  EXPECT_TRUE(IsTeboAbsent("LPSE"));
  for (const char* log : {"", "other", "unknown"}) EXPECT_FALSE(IsTeboAbsent(log)) << log;
}

// Answers Status with one log. While it is frozen, it answers nothing.
class FreezableSite final : public v1::Admin::Service {
 public:
  FreezableSite(std::string name, v1::LogStatus log)
      : name_(std::move(name)), log_(std::move(log)) {
    grpc::ServerBuilder builder;
    Listen("127.0.0.1:0", &builder, &port_);
    server_ = builder.RegisterService(this).BuildAndStart();
  }
  ~FreezableSite() override { Stop(); }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  void Freeze(bool frozen) {
    frozen_ = frozen;
    frozen_.notify_all();
  }
  void Stop() {
    Freeze(false);
    server_->Shutdown(std::chrono::system_clock::now());
  }

 private:
  grpc::Status Status(grpc::ServerContext*, const v1::StatusRequest*,
                      v1::StatusResponse* response) override {
    frozen_.wait(true);
    response->set_node(name_);
    ToProto(ThisRelease(), response->mutable_release());
    *response->add_logs() = log_;
    return grpc::Status::OK;
  }

  const std::string name_;
  const v1::LogStatus log_;
  std::atomic<bool> frozen_ = false;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST_F(AbsentSites, ALeftOutSiteIsAwaitedOnlyWhenThePrimaryIsGone) {
  FreezableSite tebo("tebo", {});
  FreezableSite jambi("jambi", LogWithoutTebo(tebo.address()));
  Cluster cluster({tebo.address(), jambi.address()},
                  std::make_shared<ChannelPool>(std::chrono::hours(24)));
  tebo.Freeze(true);
  ASSERT_OK(cluster.Refresh());
  tebo.Freeze(false);
  ASSERT_OK(cluster.Refresh());
  EXPECT_FALSE(cluster.Find("tebo")->reachable) << "it was asked again";
  EXPECT_EQ(cluster.Find("tebo")->error.code(), Code::kUnavailable);
  jambi.Stop();
  ASSERT_OK(cluster.Refresh());
  EXPECT_TRUE(cluster.Find("tebo")->reachable);
}

}  // namespace
}  // namespace kembar::client
