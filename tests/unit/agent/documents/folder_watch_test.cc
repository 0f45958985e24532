// SPDX-License-Identifier: Apache-2.0
// folder_watch_test.cc — what the agent says of folders and files that give no answer, or an error.
#include "tools/agent/documents/folder_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <latch>
#include <thread>

#include "node/service/clock.h"
#include "replicator/base/cause.h"
#include "tests/unit/assert_ok.h"
#include "tools/agent/documents/file_alarms.h"
#include "tools/agent/documents/troubles.h"
#include "tools/common/files/root_path.h"

namespace kembar::documents {
namespace {

TEST(FolderWatch, AMountThatHangsIsNamedUntilItAnswers) {
  constexpr int64_t kAnHourMs = 3'600'000;
  FolderWatch watch("/uploads");
  watch.SetMounts({"excluded", "nas"}, [](const std::string& path) { return path == "excluded"; });
  std::latch asked(1), answered(1);
  const int64_t before_ms = MonoMs();
  std::jthread thread([&](const std::stop_token& stop) {
    watch.Run(stop, [&](const std::string& folder) {
      if (folder == "/uploads") return;
      asked.count_down();
      answered.wait();
    });
  });
  asked.wait();
  EXPECT_OK(watch.Silence(before_ms));
  const Status silence = watch.Silence(MonoMs() + kAnHourMs);
  EXPECT_EQ(silence.cause(), Cause::kMountSilent);
  EXPECT_THAT(silence.message(), ::testing::HasSubstr("/uploads/nas is not responding"));
  thread.request_stop();
  answered.count_down();
  thread.join();
  EXPECT_OK(watch.Silence(MonoMs() + kAnHourMs));
}

TEST(CaptureTroubles, TheAlarmOfUnreadableFilesHasTheSystemsError) {
  const NoteFn ignore = [](bool, const std::string&) {};
  SourceStatus status;
  std::set<std::string> unreadable;
  CaptureTroubles troubles(&ignore, &status, &unreadable);
  troubles.NoteUnreadable("a.pdf", Status(Code::kIo, Msg::Plain("a.pdf") + ": " + ErrnoMsg(ESTALE))
                                       .Because(files::CauseOfReading(ESTALE)));
  troubles.CountUnreadable();
  status.unrecorded = {"a.pdf"};
  const Alarm alarm = agent::FileAlarms(status, "/uploads").at(0);
  EXPECT_EQ(alarm.Get(Field::kExamples), "/uploads (a.pdf: Stale file handle)");
  EXPECT_EQ(alarm.cause, Cause::kMountSilent);
}

}  // namespace
}  // namespace kembar::documents
