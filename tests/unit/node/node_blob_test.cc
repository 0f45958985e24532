// SPDX-License-Identifier: Apache-2.0
// node_blob_test.cc — documents on two whole nodes, linked over loopback: what Ensure promises,
// what a mirror fetches by itself, what verify finds and repairs, and what the inventory says of
// it.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <random>

#include "kembar/v1/admin.grpc.pb.h"
#include "kembar/v1/blob.grpc.pb.h"
#include "kembar/v1/log.grpc.pb.h"
#include "kembar/v1/tender.grpc.pb.h"
#include "node/connection/connection.h"
#include "node/node.h"
#include "proto/wire/rpc_status.h"
#include "replicator/base/bytes.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/damage.h"
#include "tests/unit/node/chunks/noise.h"
#include "tests/unit/node/engine_fixture.h"
#include "tests/unit/node/store/rocks_test_util.h"
#include "tests/unit/node/tcp_proxy.h"

namespace kembar {
namespace {

using fixture::FreePort;
using fixture::WaitUntil;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string Loopback(int port) { return "127.0.0.1:" + std::to_string(port); }

class Site {
 public:
  Site(const std::string& name, int port, const std::string& peer, int peer_port) {
    config_.name = name;
    config_.listen = config_.address = Loopback(port);
    config_.data = dir_.path() + "/data";
    config_.disk_reserve_bytes = 1;
    config_.heartbeat_ms = 50;
    config_.silence_ms = 1'000;
    config_.stop_ms = 500;
    config_.peers = {{peer, Loopback(peer_port)}};
  }
  void Start() {
    node_ = NewNode(config_, [] {});
    const Status started = node_->Start({}).status();
    ASSERT_OK(started);
    const auto channel = Connect(config_.address);
    admin = v1::Admin::NewStub(channel);
    blob = v1::Blob::NewStub(channel);
    log = v1::Log::NewStub(channel);
    tender = v1::Tender::NewStub(channel);
  }
  void Stop() { node_.reset(); }
  // So that what is free is less than a node wants for documents, but enough for records.
  void FillDisk() {
    config_.disk_reserve_bytes = std::filesystem::space(config_.data).available / 3 * 2;
  }
  std::string blobs() const { return config_.data + "/blobs"; }

  std::unique_ptr<v1::Admin::Stub> admin;
  std::unique_ptr<v1::Blob::Stub> blob;
  std::unique_ptr<v1::Log::Stub> log;
  std::unique_ptr<v1::Tender::Stub> tender;

 private:
  TempDir dir_;
  NodeConfig config_;
  std::unique_ptr<Daemon> node_;
};

struct Context : grpc::ClientContext {
  explicit Context(int ms = 20'000) {
    set_deadline(std::chrono::system_clock::now() + std::chrono::milliseconds(ms));
    set_wait_for_ready(true);
  }
};

class NodeBlobTest : public ::testing::Test {
 protected:
  NodeBlobTest()
      : tebo_("tebo", ports_[0], "jambi", ports_[1]),
        jambi_("jambi", ports_[1], "tebo", ports_[0]) {}

  void SetUp() override {
    tebo_.Start();
    jambi_.Start();
    Context context;
    v1::ConfigRequest request;
    request.set_log("tebo");
    for (int i = 0; i < 2; ++i) {
      v1::Member* member = request.mutable_config()->add_members();
      member->set_name(i == 0 ? "tebo" : "jambi");
      member->set_address(Loopback(ports_[i]));
    }
    request.mutable_config()->set_sync_mirrors(1);
    request.mutable_config()->set_mode(v1::MODE_MAX_PROTECTION);
    v1::OrderResponse response;
    const grpc::Status status = tebo_.admin->CreateLog(&context, request, &response);
    ASSERT_OK(status);
    ASSERT_TRUE(WaitUntil([this] { return IsProtected(tebo_); }));
  }
  static bool IsProtected(Site& site) {
    Context context;
    v1::StatusRequest request;
    request.set_log("tebo");
    v1::StatusResponse response;
    return site.admin->Status(&context, request, &response).ok() && response.logs_size() == 1 &&
           response.logs(0).state() == v1::LOG_STATE_PROTECTED;
  }

  static std::vector<Digest> Put(Site& site, const std::vector<std::string>& chunks) {
    std::vector<Digest> digests;
    for (const std::string& chunk : chunks) {
      Context context;
      v1::PutRequest request;
      request.add_chunks(chunk);
      v1::PutResponse response;
      const grpc::Status status = site.blob->Put(&context, request, &response);
      EXPECT_OK(status);
      digests.push_back(Sha256({chunk}));
    }
    return digests;
  }
  static size_t Missing(Site& site, const std::vector<Digest>& digests) {
    Context context;
    v1::ChunksRequest request;
    for (const Digest& digest : digests) request.add_digests(std::string(AsBytes(digest)));
    v1::MissingResponse response;
    EXPECT_OK(site.blob->Missing(&context, request, &response));
    return static_cast<size_t>(response.digests_size());
  }
  static grpc::Status Ensure(Site& site, const std::vector<Digest>& digests, uint32_t* sites,
                             int ms = 100'000, Code* code = nullptr) {
    Context context(ms);
    v1::ChunksRequest request;
    request.set_log("tebo");
    for (const Digest& digest : digests) request.add_digests(std::string(AsBytes(digest)));
    v1::EnsureResponse response;
    grpc::Status status = site.blob->Ensure(&context, request, &response);
    if (sites != nullptr) *sites = response.sites();
    if (code != nullptr) *code = FromGrpc(status, context).code();
    return status;
  }
  void Append(const std::string& item, const std::string& payload,
              const std::string& document = {}) {
    Context context;
    v1::AppendRequest request;
    request.set_log("tebo");
    request.set_source("documents/uji");
    request.set_position(++position_);
    v1::Draft* draft = request.add_drafts();
    draft->set_kind(v1::RECORD_KIND_PUT);
    draft->set_package("paket/1");
    draft->set_item(item);
    draft->set_payload(payload);
    if (!document.empty()) draft->add_documents(document);
    v1::AppendResponse response;
    const grpc::Status status = tebo_.log->Append(&context, request, &response);
    ASSERT_OK(status);
  }
  // Puts a file of `count` chunks, of which the last is short, and records it.
  std::vector<Digest> Record(const std::string& path, uint64_t seed, size_t count) {
    std::vector<std::string> chunks;
    std::string all, list;
    for (size_t i = 0; i < count; ++i) {
      chunks.push_back(Noise(seed + i, i + 1 < count ? kChunkBytesMax : 100'000));
      all += chunks.back();
      list += (i == 0 ? "\"" : ",\"") + ToHex(Sha256({chunks.back()})) + "\"";
    }
    auto digests = Put(tebo_, chunks);
    const grpc::Status status = Ensure(tebo_, digests, nullptr);
    EXPECT_OK(status);
    Append("document/" + path, R"({"path":")" + path + R"(","size":)" + std::to_string(all.size()) +
                                   R"(,"mode":"0640","mtime_ns":"5","sha256":")" +
                                   ToHex(Sha256({all})) + R"(","chunks":[)" + list + "]}");
    return digests;
  }
  static v1::Package Show(Site& site) {
    Context context;
    v1::ShowPackageRequest request;
    request.set_log("tebo");
    request.set_package("paket/1");
    auto reader = site.tender->ShowPackage(&context, request);
    v1::ShowPackageResponse response;
    v1::Package package;
    while (reader->Read(&response)) {
      if (response.has_package()) package = response.package();
    }
    return package;
  }
  static bool Becomes(Site& site, v1::PackageState state) {
    return WaitUntil([&] { return Show(site).state() == state; });
  }
  static std::vector<std::string> Verify(Site& site, uint64_t* blobs) {
    Context context;
    v1::VerifyRequest request;
    auto reader = site.admin->Verify(&context, request);
    v1::VerifyResponse response;
    std::vector<std::string> errors;
    bool done = false;
    while (reader->Read(&response)) {
      EXPECT_FALSE(done);
      for (const std::string& error : response.errors()) errors.push_back(error);
      *blobs = response.blobs();
      done = response.done();
    }
    EXPECT_OK(reader->Finish());
    EXPECT_TRUE(done);
    return errors;
  }
  static void Restart(Site& site, const std::function<void()>& meanwhile) {
    site.Stop();
    meanwhile();
    site.Start();
  }

  const int ports_[2] = {FreePort(), FreePort()};
  Site tebo_, jambi_;
  uint64_t position_ = 0;
};

TEST_F(NodeBlobTest, EnsureBringsChunksToTheMirror) {
  std::vector<std::string> chunks;
  for (uint64_t i = 0; i < 30; ++i) chunks.push_back(Noise(i, i % 3 == 0 ? kChunkBytesMax : 5'000));
  const auto digests = Put(tebo_, chunks);
  EXPECT_EQ(Missing(jambi_, digests), 30u);
  uint32_t sites = 0;
  const grpc::Status status = Ensure(tebo_, digests, &sites);
  ASSERT_OK(status);
  EXPECT_EQ(sites, 2u);
  EXPECT_EQ(Missing(jambi_, digests), 0u);
}

TEST_F(NodeBlobTest, GetAnswersInOrderAndSaysWhatIsNotThere) {
  const auto digests = Put(tebo_, {"a", "b"});
  Context context;
  v1::ChunksRequest request;
  request.add_digests(std::string(AsBytes(digests[1])));
  request.add_digests(std::string(AsBytes(digests[0])));
  request.add_digests(std::string(AsBytes(Sha256({"c"}))));
  auto reader = tebo_.blob->Get(&context, request);
  v1::GetResponse response;
  std::string got;
  while (reader->Read(&response)) got += response.chunk();
  EXPECT_EQ(got, "ba");
  EXPECT_EQ(reader->Finish().error_code(), grpc::StatusCode::NOT_FOUND);
}

TEST_F(NodeBlobTest, WhatCannotBeEnsuredIsToldWithItsReason) {
  const auto digests = Put(tebo_, {"a"});
  Put(jambi_, {"a"});
  Code code = Code::kOk;
  grpc::Status status = Ensure(jambi_, digests, nullptr, 20'000, &code);
  EXPECT_EQ(code, Code::kNotPrimary) << status.error_message();
  EXPECT_THAT(status.error_message(), HasSubstr("not the primary"));
  status = Ensure(tebo_, {Sha256({"never put"})}, nullptr, 20'000, &code);
  EXPECT_EQ(code, Code::kPrecondition) << status.error_message();
  jambi_.Stop();
  const auto more = Put(tebo_, {"b", "c"});
  ASSERT_TRUE(WaitUntil([&] {  // a busy machine may answer after the deadline
    status = Ensure(tebo_, more, nullptr, 1'000);
    return status.error_message().find("node jambi lacks 2 of 2 chunks") != std::string::npos;
  })) << status.error_message();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::DEADLINE_EXCEEDED);
}

TEST_F(NodeBlobTest, FormsAreChecked) {
  Context context;
  v1::PutRequest empty;
  empty.add_chunks("");
  v1::PutResponse response;
  EXPECT_EQ(tebo_.blob->Put(&context, empty, &response).error_code(),
            grpc::StatusCode::INVALID_ARGUMENT);
  Context second;
  v1::ChunksRequest request;
  request.add_digests("short");
  v1::MissingResponse missing;
  EXPECT_EQ(tebo_.blob->Missing(&second, request, &missing).error_code(),
            grpc::StatusCode::INVALID_ARGUMENT);
}

TEST_F(NodeBlobTest, APackageIsIncompleteUntilWhatItRefersToIsThere) {
  Append("public.dokumen/17", "{}");
  ASSERT_TRUE(Becomes(tebo_, v1::PACKAGE_STATE_COMPLETE));
  Append("public.dokumen/18", "{}", "document/file_prod/a.pdf");
  ASSERT_TRUE(Becomes(tebo_, v1::PACKAGE_STATE_INCOMPLETE));
  EXPECT_EQ(Show(tebo_).missing_documents(), 1u);
  Record("file_prod/a.pdf", 1, 2);
  for (Site* site : {&tebo_, &jambi_}) {
    ASSERT_TRUE(Becomes(*site, v1::PACKAGE_STATE_COMPLETE));
    const v1::Package package = Show(*site);
    EXPECT_EQ(package.items(), 2u);
    EXPECT_EQ(package.documents(), 1u);
    EXPECT_EQ(package.missing_documents(), 0u);
  }
}

TEST_F(NodeBlobTest, AMirrorThatLostItsChunksFetchesThemAgain) {
  const auto digests = Record("file_prod/a.pdf", 1, 4);
  Restart(jambi_, [&] { std::filesystem::remove_all(jambi_.blobs()); });
  ASSERT_TRUE(WaitUntil([&] { return Missing(jambi_, digests) == 0; }));
  EXPECT_TRUE(Becomes(jambi_, v1::PACKAGE_STATE_COMPLETE));
}

TEST_F(NodeBlobTest, ALargePutGoesToTheMirrorBeforeAnybodyWaitsForIt) {
  Record("file_prod/a.pdf", 1, 1);  // now the mirror is linked and has the log
  Context context;
  v1::PutRequest request;
  std::vector<Digest> digests;
  for (uint64_t seed = 7; seed < 10; ++seed) {
    request.add_chunks(Noise(seed, kChunkBytesMax));
    digests.push_back(Sha256({*request.chunks().rbegin()}));
  }
  v1::PutResponse response;
  ASSERT_OK(tebo_.blob->Put(&context, request, &response));
  EXPECT_TRUE(WaitUntil([&] { return Missing(jambi_, digests) == 0; }));
}

TEST_F(NodeBlobTest, DocumentsLeaveTheDiskToRecords) {
  tebo_.Stop();
  tebo_.FillDisk();
  tebo_.Start();
  Context context;
  v1::PutRequest request;
  request.add_chunks("a");
  v1::PutResponse response;
  EXPECT_EQ(tebo_.blob->Put(&context, request, &response).error_code(),
            grpc::StatusCode::RESOURCE_EXHAUSTED);
  ASSERT_TRUE(WaitUntil([this] { return Ensure(tebo_, {}, nullptr).ok(); }));  // primary again
  Append("public.dokumen/17", "{}");
}

TEST_F(NodeBlobTest, WhatWasFoundLostAtTheStartIsMendedUnaskedAndNamedAllTheSame) {
  const auto digests = Record("file_prod/a.pdf", 1, 2);
  Restart(jambi_, [&] { RemovePacks(jambi_.blobs()); });
  const auto repaired = [&] {
    const auto packs = FilesBelow(jambi_.blobs(), ".pack");
    return !packs.empty() && std::filesystem::file_size(packs.back()) > kChunkBytesMax + 100'000;
  };
  ASSERT_TRUE(WaitUntil([&] { return repaired() && Missing(jambi_, digests) == 0; }));
  uint64_t blobs = 0;
  const std::vector<std::string> errors = Verify(jambi_, &blobs);
  ASSERT_EQ(errors.size(), 1u);
  EXPECT_THAT(errors[0], HasSubstr(".pack is missing"));
  EXPECT_THAT(errors[0], HasSubstr("package paket/1 document file_prod/a.pdf"));
  EXPECT_THAT(Verify(jambi_, &blobs), IsEmpty());
}

TEST_F(NodeBlobTest, VerifyNamesADamagedDocumentAndItIsRepairedFromTheOtherSite) {
  const auto digests = Record("file_prod/a.pdf", 1, 2);
  Record("file_prod/b.pdf", 50, 1);
  for (Site* site : {&jambi_, &tebo_}) {
    Restart(*site, [&] { FlipInChunk(site->blobs(), Noise(2, 100'000), 5); });
    uint64_t blobs = 0;
    std::vector<std::string> errors = Verify(*site, &blobs);
    EXPECT_EQ(blobs, 3u);
    ASSERT_EQ(errors.size(), 1u);
    EXPECT_THAT(errors[0], HasSubstr("log tebo package paket/1 document file_prod/a.pdf"));
    EXPECT_THAT(errors[0], HasSubstr("altered"));
    ASSERT_TRUE(WaitUntil([&] { return Missing(*site, digests) == 0; }));
    EXPECT_THAT(Verify(*site, &blobs), IsEmpty());
    EXPECT_TRUE(Becomes(*site, v1::PACKAGE_STATE_COMPLETE));
  }
}

}  // namespace
}  // namespace kembar
