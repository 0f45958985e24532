// SPDX-License-Identifier: Apache-2.0
// rpc_status_test.cc — what a server says of a failure is what the client hears, over real gRPC.
#include "proto/wire/rpc_status.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include "kembar/v1/log.grpc.pb.h"
#include "node/connection/connection.h"
#include "replicator/base/cause.h"
#include "replicator/text/catalog.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

// Answers every Append with the status and the primary that the test has set.
class RpcStatusTest : public ::testing::Test, public v1::Log::Service {
 protected:
  RpcStatusTest() {
    grpc::ServerBuilder builder;
    int port = 0;
    Listen("127.0.0.1:0", &builder, &port);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
    stub_ = v1::Log::NewStub(Connect("127.0.0.1:" + std::to_string(port)));
  }
  ~RpcStatusTest() override { server_->Shutdown(); }

  grpc::Status Append(grpc::ServerContext* context, const v1::AppendRequest*,
                      v1::AppendResponse*) override {
    if (bare_) return *bare_;
    AddPrimary(primary_, context);
    return ToGrpc(status_, context);
  }

  // Three messages; gRPC's client cannot decode the last when `broken_` is set.
  grpc::Status Read(grpc::ServerContext*, const v1::ReadRequest*,
                    grpc::ServerWriter<v1::ReadResponse>* writer) override {
    for (int i = 0; i < 3; ++i) {
      v1::ReadResponse response;
      response.add_records()->set_package(broken_ && i == 2 ? "paket/\xff" : "paket/1");
      writer->Write(response);
    }
    return grpc::Status::OK;
  }
  Status ReadAll(int* messages) {
    grpc::ClientContext context;
    const auto reader = stub_->Read(&context, {});
    v1::ReadResponse response;
    for (*messages = 0; reader->Read(&response);) ++*messages;
    return FromGrpc(reader->Finish(), context);
  }

  Status Call() {
    grpc::ClientContext context;
    v1::AppendResponse response;
    const grpc::Status status = stub_->Append(&context, {}, &response);
    heard_ = PrimaryFrom(context);
    unexplained_ = IsUnexplained(status);
    const auto& trailers = context.GetServerTrailingMetadata();
    const auto cause = trailers.find("kembar-cause");
    sent_cause_ =
        cause == trailers.end() ? "" : std::string(cause->second.data(), cause->second.size());
    return FromGrpc(status, context);
  }

  Status status_;
  PrimaryHint primary_;
  std::optional<grpc::Status> bare_;  // sent as it is: by a server that is not a node
  bool broken_ = false;
  PrimaryHint heard_;
  bool unexplained_ = false;
  std::string sent_cause_;

 private:
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<v1::Log::Stub> stub_;
};

TEST_F(RpcStatusTest, AStreamedAnswerThatIsNotWholeIsAnError) {
  int messages = 0;
  EXPECT_OK(ReadAll(&messages));
  EXPECT_EQ(messages, 3);
  broken_ = true;
  const Status status = ReadAll(&messages);
  EXPECT_EQ(messages, 2);
  EXPECT_EQ(status.code(), Code::kCorrupt);
  EXPECT_NE(status.message().find("not whole"), std::string::npos) << status.message();
}

TEST_F(RpcStatusTest, EveryCodeArrivesAsItself) {
  EXPECT_OK(Call());
  for (int i = 1; i <= static_cast<int>(Code::kInternal); ++i) {
    status_ = Status(static_cast<Code>(i), Msg("what happened"), Msg("what to do"));
    const Status heard = Call();
    EXPECT_EQ(heard.code(), status_.code()) << CodeName(status_.code());
    EXPECT_EQ(heard.message(), "what happened");
    EXPECT_EQ(heard.hint(), "what to do");
    EXPECT_FALSE(unexplained_);
  }
}

TEST_F(RpcStatusTest, HintAndPrimaryKeepEveryByte) {
  std::string all;
  for (int i = 0; i < 256; ++i) all += static_cast<char>(i);
  for (const std::string& text : {std::string("run: kembarctl status"), std::string(" spaces "),
                                  std::string("50%, 100 % \n—"), std::string("%41%zz%4"), all}) {
    status_ = Status(Code::kNotPrimary, Msg("no"), Msg::Plain(text));
    primary_ = {.name = text, .address = "[fe80::1%eth0]:7401"};
    EXPECT_EQ(Call().hint(), text);
    EXPECT_EQ(heard_.name, text);
    EXPECT_EQ(heard_.address, "[fe80::1%eth0]:7401");
  }
}

TEST_F(RpcStatusTest, AMessageArrivesAsAPatternWithItsValues) {
  status_ = Status(Code::kNotFound, Msg("no site is called {}", {"no answer"}));
  const Status heard = Call();
  EXPECT_EQ(heard.what().text(), "no site is called {}");
  EXPECT_EQ(TextIn(Language::kIndonesian, heard.what()), "tidak ada lokasi bernama no answer");
}

TEST_F(RpcStatusTest, ACauseArrivesWhateverTheWordsAre) {
  for (const Cause cause : {Cause::kNoSpace, Cause::kVersionsDiffer}) {
    status_ = Status(Code::kUnavailable, Msg("what happened")).Because(cause);
    EXPECT_EQ(Call().cause(), cause);
    EXPECT_EQ(sent_cause_, CauseName(cause));
  }
  status_ = Status(Code::kNotFound, Msg("no site is called {}", {"nearly full"}));
  EXPECT_EQ(Call().cause(), Cause::kNone);
  EXPECT_EQ(sent_cause_, "none");
}

// Otherwise the agent would advise to stop SPSE and to replace the disk of the uploads.
TEST_F(RpcStatusTest, TheFaultOfANodesServerIsNotTakenForTheCallers) {
  status_ = Status(Code::kIo, Msg("what happened")).Because(Cause::kDiskError);
  EXPECT_EQ(Call().cause(), Cause::kNone);
  EXPECT_EQ(sent_cause_, "disk-error");
}

TEST_F(RpcStatusTest, EveryGrpcCodeHasACode) {
  for (int i = 1; i <= 16; ++i) {
    bare_ = grpc::Status(static_cast<grpc::StatusCode>(i), "text");
    EXPECT_FALSE(Call().ok()) << i;
    EXPECT_EQ(Call().message(), "text");
  }
  bare_ = grpc::Status(grpc::StatusCode::ABORTED, "");
  EXPECT_EQ(Call().message(), "fenced");
  EXPECT_TRUE(unexplained_);
  EXPECT_TRUE(heard_.name.empty() && heard_.address.empty());
}

TEST_F(RpcStatusTest, ARefusedCertificateIsNamed) {
  const std::string failed = "failed to connect to all addresses; last error: ";
  const auto heard = [&](const std::string& last_error) {
    bare_ = grpc::Status(grpc::StatusCode::UNAVAILABLE, failed + last_error);
    return Call();
  };
  const Status misfit = heard("UNKNOWN: ipv4:10.1.2.3:7401: Tls handshake failed: SSL_ERROR_SSL");
  EXPECT_EQ(misfit.message(), "the certificates do not fit");
  EXPECT_EQ(misfit.cause(), Cause::kMisfit);
  const Status closed = heard("UNAVAILABLE: ipv4:10.1.2.3:7401: Socket closed");
  EXPECT_EQ(closed.message(), "the connection is closed at once");
  EXPECT_EQ(closed.cause(), Cause::kNone);
}

// The codes that the .proto files promise to clients in other languages.
TEST_F(RpcStatusTest, TheDocumentedCodes) {
  const std::pair<Code, grpc::StatusCode> documented[] = {
      {Code::kNotPrimary, grpc::StatusCode::FAILED_PRECONDITION},
      {Code::kPrecondition, grpc::StatusCode::FAILED_PRECONDITION},
      {Code::kFenced, grpc::StatusCode::ABORTED},
      {Code::kGap, grpc::StatusCode::OUT_OF_RANGE},
      {Code::kTimeout, grpc::StatusCode::DEADLINE_EXCEEDED},
      {Code::kFull, grpc::StatusCode::RESOURCE_EXHAUSTED},
      {Code::kCorrupt, grpc::StatusCode::DATA_LOSS}};
  for (const auto& [code, grpc_code] : documented) {
    grpc::ServerContext context;
    EXPECT_EQ(ToGrpc(Status(code, Msg("text")), &context).error_code(), grpc_code)
        << CodeName(code);
  }
}

TEST(FromGrpc, ANodeWithoutFreeBuffersIsAskedAgain) {
  const auto code = [](const char* text) {
    return FromGrpc({grpc::StatusCode::RESOURCE_EXHAUSTED, text}, grpc::ClientContext()).code();
  };
  EXPECT_EQ(code("Buffers full"), Code::kUnavailable);
  EXPECT_EQ(code("Received message larger than max (2 vs. 1)"), Code::kFull);
}

TEST(IsRetryable, OnlyTroubleThatPasses) {
  EXPECT_TRUE(IsRetryable(Code::kUnavailable));
  EXPECT_TRUE(IsRetryable(Code::kTimeout));
  EXPECT_TRUE(IsRetryable(Code::kNotPrimary));
  EXPECT_FALSE(IsRetryable(Code::kGap));
  EXPECT_FALSE(IsRetryable(Code::kFull));
  EXPECT_FALSE(IsRetryable(Code::kInvalid));
}

}  // namespace
}  // namespace kembar
