// SPDX-License-Identifier: Apache-2.0
// bucket_test.cc — the S3 client against a real server: versions, locks, errors and a bad link.
// Before that server stands tests/harness/s3_faults.py, which injects the fault that a key names.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <future>
#include <map>
#include <set>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "node/service/random.h"
#include "replicator/base/time.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/objects/servers.h"

namespace kembar::s3_test {
namespace {

testing::AssertionResult Fails(const Status& status, Code code, const std::string& phrase) {
  if (status.code() == code && status.ToString().find(phrase) != std::string::npos) {
    return testing::AssertionSuccess();
  }
  return testing::AssertionFailure() << CodeName(status.code()) << ": " << status.ToString();
}

class BucketTest : public testing::TestWithParam<std::string> {
 protected:
  static std::unique_ptr<ObjectStore> Faulty(BucketOptions options = {.attempts = 3}) {
    options.first_pause_ms = 1;
    return Opened(ServerConfig("plain", "KEMBAR_S3_FAULTY"), options);
  }
  const std::string key_ = RandomUuid();
};

TEST_P(BucketTest, ALockedVersionOutlivesOverwritingAndDeleting) {
  const auto bucket = Opened(ServerConfig("locked"), {.page_entries = 2});
  const int64_t until_us = (WallUs() + kDayUs) / 1'000'000 * 1'000'000;
  const ObjectName locked{key_, *bucket->Put(key_, "true", until_us - 1)};
  for (int i = 0; i < 3; ++i) {
    ASSERT_OK(bucket->Put(key_, "rubbish", 0));
    ASSERT_OK(bucket->Delete({key_}));
  }
  EXPECT_TRUE(Fails(bucket->Delete(locked), Code::kDenied, "refuses"));
  EXPECT_EQ(bucket->Get({key_}, {}).status().code(), Code::kNotFound);
  std::multiset<std::string> contents;
  const auto read = [&](const ObjectInfo& info) {
    contents.insert(*bucket->Get(info.name, {}));
    EXPECT_FALSE(info.newest);
    return Status();
  };
  EXPECT_EQ(bucket->ListVersions(key_, read).ToString(), "ok");
  EXPECT_THAT(contents, testing::ElementsAre("rubbish", "rubbish", "rubbish", "true"));

  EXPECT_EQ(bucket->LockOf(locked)->until_us, until_us);
  EXPECT_TRUE(bucket->LockOf(locked)->compliance);
  EXPECT_EQ(bucket->ExtendLock(locked, until_us + kDayUs).ToString(), "ok");
  EXPECT_TRUE(Fails(bucket->ExtendLock(locked, until_us), Code::kDenied, "refuses"));
  EXPECT_EQ(bucket->LockOf(locked)->until_us, until_us + kDayUs);
}

TEST_P(BucketTest, AVersionWithoutALockCanBeDeleted) {
  const auto bucket = Opened(ServerConfig("locked"));
  const ObjectName name{key_, *bucket->Put(key_, "x", 0)};
  EXPECT_EQ(bucket->LockOf(name)->until_us, 0);
  EXPECT_EQ(bucket->Delete(name).ToString(), "ok");
  EXPECT_EQ(bucket->Get(name, {}).status().code(), Code::kNotFound);
}

// The harness has put the objects "strange/1" to "strange/3" between keys with control characters.
TEST_P(BucketTest, StrangeKeysHideNoObject) {
  const auto bucket = Opened(ServerConfig("locked"), {.page_entries = 2});
  for (const auto list : {&ObjectStore::List, &ObjectStore::ListVersions}) {
    std::set<std::string> keys;
    const auto note = [&keys](const ObjectInfo& info) {
      keys.insert(info.name.key);
      return Status();
    };
    EXPECT_EQ((bucket.get()->*list)("strange/", note).ToString(), "ok");
    EXPECT_THAT(keys, testing::IsSupersetOf({"strange/1", "strange/2", "strange/3"}));
  }
}

TEST_P(BucketTest, NamesAWrongKeyAndAMissingBucket) {
  const auto read = [this](const BucketConfig& config) {
    return Opened(config)->Get({key_}, {}).status();
  };
  EXPECT_TRUE(Fails(read(ServerConfig("absent")), Code::kPrecondition, "bucket does not exist"));
  BucketConfig config = ServerConfig("plain");
  config.access_key = "OTHER";
  EXPECT_TRUE(Fails(read(config), Code::kDenied, "correct access_key"));
  config = ServerConfig("plain");
  config.secret_key_file = testing::TempDir() + key_;
  ASSERT_OK(WriteFile(config.secret_key_file, "wrong\n"));
  EXPECT_TRUE(Fails(read(config), Code::kDenied, "the secret key is wrong"));
  std::remove(config.secret_key_file.c_str());
}

TEST_P(BucketTest, TrustsOnlyTheAuthoritiesThatItIsGiven) {
  BucketConfig config = ServerConfig("plain", "KEMBAR_S3_TLS");
  EXPECT_TRUE(
      Fails(Opened(config)->Put(key_, "x", 0).status(), Code::kPrecondition, "not trusted"));
  config.authorities = FromEnvironment("KEMBAR_S3_AUTHORITIES");
  EXPECT_EQ(Opened(config)->Put(key_, "x", 0).status().ToString(), "ok");
}

TEST_P(BucketTest, RepeatsWhatFailsForAWhile) {
  const std::string bytes = RandomBytes(200'000);
  for (const std::string fault :
       {"busy", "error-in-200", "page-in-200", "bare-404", "hang-up", "flip"}) {
    const std::string twice = fault + "/2/" + key_, always = fault + "/99/" + key_;
    EXPECT_EQ(Faulty()->Put(twice, bytes, 0).status().ToString(), "ok") << fault;
    EXPECT_TRUE(*Faulty()->Get({twice}, {}) == bytes) << fault;
    EXPECT_EQ(Faulty()->Put(always, bytes, 0).status().code(), Code::kUnavailable) << fault;
    EXPECT_EQ(Opened(ServerConfig("plain"))->Get({always}, {}).status().code(), Code::kNotFound);
    if (fault == "flip") continue;  // it alters only what is sent
    EXPECT_EQ(Faulty()->Get({always}, {}).status().code(), Code::kUnavailable) << fault;
    EXPECT_EQ(Faulty()->Delete({always}).code(), Code::kUnavailable) << fault;
    EXPECT_EQ(Faulty()->List(always, [](const ObjectInfo&) { return Status(); }).code(),
              Code::kUnavailable);
  }
}

TEST_P(BucketTest, TakesNoPartOfAnObjectAndNoOtherRangeForIt) {
  for (const std::string fault : {"half", "no-range"}) {
    const std::string key = fault + "/99/" + key_;
    ASSERT_OK(Opened(ServerConfig("plain"))->Put(key, "0123456789", 0));
    EXPECT_EQ(Faulty()->Get({key}, {2, 6}).status().code(), Code::kUnavailable) << fault;
  }
}

TEST_P(BucketTest, FollowsNoRedirection) {
  EXPECT_TRUE(Fails(Faulty()->Get({"redirect/1/" + key_}, {}).status(), Code::kPrecondition,
                    "follows no redirection"));
}

TEST_P(BucketTest, GivesUpAStalledTransferButNotASlowOne) {
  const auto hasty = Faulty({.stall_ms = 300, .attempts = 1});
  EXPECT_TRUE(
      Fails(hasty->Get({"stall/1/" + key_}, {}).status(), Code::kUnavailable, "nothing has moved"));
  // One byte comes in each tenth of a second.
  const std::string key = "drip/1/" + key_, bytes(40, 'x');
  ASSERT_OK(Opened(ServerConfig("plain"))->Put(key, bytes, 0));
  EXPECT_EQ(*Faulty({.stall_ms = 3'000, .attempts = 1})->Get({key}, {}), bytes);
}

TEST_P(BucketTest, StopEndsATransferAndAPause) {
  for (const std::string fault : {"stall", "busy"}) {
    const auto bucket = Opened(ServerConfig("plain", "KEMBAR_S3_FAULTY"),
                               {.stall_ms = 3'600'000, .first_pause_ms = 3'600'000});
    auto read =
        std::async(std::launch::async, [&] { return bucket->Get({fault + "/99/" + key_}, {}); });
    EXPECT_EQ(read.wait_for(std::chrono::milliseconds(200)), std::future_status::timeout);
    bucket->Stop();
    EXPECT_EQ(read.get().status().code(), Code::kCancelled);
  }
}

INSTANTIATE_TEST_SUITE_P(Server, BucketTest, testing::ValuesIn(WithServer({"s3"})));
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(BucketTest);

}  // namespace
}  // namespace kembar::s3_test
