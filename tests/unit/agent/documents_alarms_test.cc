// SPDX-License-Identifier: Apache-2.0
// documents_alarms_test.cc — what audits of documents make the agent tell, to metrics and people.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/service/files.h"
#include "replicator/base/cause.h"
#include "tools/agent/documents/file_alarms.h"
#include "tools/agent/tasks.h"
#include "tools/common/files/root_path.h"

namespace kembar::agent {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr int64_t kAuditNow = int64_t{1'795'539'600} * 1'000'000;
constexpr int64_t kDay = int64_t{86'400} * 1'000'000;

std::vector<Alarm> AlarmsOf(const documents::SourceStatus& status,
                            const files::SourceOptions& options) {
  MetricsPage page;
  return ReportOf(status, options, kAuditNow, &page).alarms;
}

std::string Metrics(const documents::SourceStatus& status) {
  MetricsPage page;
  ReportOf(status, {}, kAuditNow, &page);
  return page.Text();
}

TEST(DocumentsAlarmsTest, FilesAreNamed) {
  documents::SourceStatus status;
  status.unreadable = status.restless = 1;
  status.unrecorded = {"link.pdf", "growing.log"};
  status.damaged = {"paket/7/a.pdf"};
  const std::vector<Alarm> alarms = FileAlarms(status, "/srv");
  ASSERT_THAT(alarms, SizeIs(2));
  EXPECT_THAT(AlarmText(alarms[0]), HasSubstr("/srv (link.pdf, growing.log)"));
  EXPECT_EQ(alarms[0].subjects, status.unrecorded);
  EXPECT_THAT(AlarmText(alarms[1]), HasSubstr("paket/7/a.pdf"));
  EXPECT_EQ(alarms[1].subjects, status.damaged);
}

TEST(DocumentsAlarmsTest, DifferencesAreCriticalAndLateAuditsAWarning) {
  files::SourceOptions options;
  options.canary_every_s = 0;
  documents::SourceStatus status;
  status.source = "documents/uji";
  status.started_us = kAuditNow - 60'000'000;
  EXPECT_THAT(AlarmsOf(status, options), IsEmpty()) << "none yet: it may be new";
  status.started_us = kAuditNow - 3 * kDay;
  status.caught_up_us = status.captured_us = kAuditNow;
  const std::vector<Alarm> never = AlarmsOf(status, options);
  ASSERT_THAT(never, SizeIs(1));
  EXPECT_THAT(AlarmText(never[0]), HasSubstr("no audit for 259200 s"));
  status.audit_us = kAuditNow - kDay;
  EXPECT_THAT(AlarmsOf(status, options), IsEmpty());
  status.audit_us = kAuditNow - 3 * kDay;
  status.audit_differences = 2;
  const std::vector<Alarm> alarms = AlarmsOf(status, options);
  ASSERT_THAT(alarms, SizeIs(2));
  EXPECT_EQ(SeverityOf(alarms[0]), Severity::kCritical);
  EXPECT_THAT(AlarmText(alarms[0]), HasSubstr("found 2 differences"));
  EXPECT_EQ(SeverityOf(alarms[1]), Severity::kWarning);
  EXPECT_THAT(AlarmText(alarms[1]), HasSubstr("no audit for 259200 s"));
  options.audit_every_s = 0;
  EXPECT_THAT(AlarmsOf(status, options), SizeIs(1));
}

TEST(DocumentsAlarmsTest, NoRightToWriteACanaryIsNoAlarm) {
  documents::SourceStatus status;
  status.started_us = kAuditNow - kDay;
  status.caught_up_us = status.captured_us = kAuditNow - 2;
  status.recorded_us = kAuditNow - 1;
  EXPECT_THAT(AlarmsOf(status, {}), SizeIs(1));
  status.may_write = false;
  EXPECT_THAT(AlarmsOf(status, {}), IsEmpty());
  MetricsPage page;
  EXPECT_EQ(ReportOf(status, {}, kAuditNow, &page).progress_us, status.recorded_us);
}

TEST(DocumentsAlarmsTest, WhatNeverWasIsAsOldAsTheProcess) {
  files::SourceOptions options;
  documents::SourceStatus status;
  status.started_us = kAuditNow - 300'000'000;
  std::vector<Alarm> alarms = AlarmsOf(status, options);
  ASSERT_THAT(alarms, SizeIs(1));
  EXPECT_EQ(SeverityOf(alarms[0]), Severity::kWarning);
  EXPECT_THAT(AlarmText(alarms[0]), HasSubstr("behind the source for 300 s"));
  status.started_us = kAuditNow - int64_t{3'600} * 1'000'000;
  alarms = AlarmsOf(status, options);
  ASSERT_THAT(alarms, SizeIs(2));
  EXPECT_EQ(SeverityOf(alarms[0]), Severity::kCritical);
  EXPECT_EQ(SeverityOf(alarms[1]), Severity::kCritical);
  EXPECT_THAT(AlarmText(alarms[1]), HasSubstr("no canary has come into the log for 3600 s"));
}

TEST(DocumentsAlarmsTest, BeingBehindFollowsTheRecoveryPointLessTheScanInterval) {
  documents::SourceStatus status;
  status.started_us = status.caught_up_us = kAuditNow - kDay;
  status.canary_us = kAuditNow;
  status.captured_us = kAuditNow - 5'000'000;
  EXPECT_THAT(AlarmsOf(status, {}), IsEmpty()) << "uploads that never pause are no trouble";
  EXPECT_THAT(Metrics(status), HasSubstr("lag_seconds{source=\"\"} 86400\n"));
  status.captured_us = kAuditNow - 700'000'000;
  EXPECT_THAT(AlarmLines(AlarmsOf(status, {}).at(0)), HasSubstr("for 700 s"));
  EXPECT_THAT(AlarmLines(AlarmsOf(status, {}).at(0)), HasSubstr("kembarctl doctor"));
  status.backlog = {.bytes = 1, .moving = true, .cause = Cause::kBacklog};
  EXPECT_THAT(AlarmLines(AlarmsOf(status, {}).at(0)), ::testing::Not(HasSubstr("kembarctl")));
  status.remote = true;
  EXPECT_THAT(AlarmsOf(status, {}), IsEmpty());
  status.captured_us = kAuditNow - kDay;
  EXPECT_EQ(AlarmsOf(status, {}).at(0).condition, Condition::kCaptureFarBehind);
}

TEST(DocumentsAlarmsTest, WhatNeedsAnOperatorIsCriticalAlways) {
  files::SourceOptions options;
  options.canary_every_s = 0;
  documents::SourceStatus status;
  status.started_us = status.caught_up_us = status.captured_us = kAuditNow;
  status.trouble = "no node answers";
  EXPECT_EQ(SeverityOf(AlarmsOf(status, options).at(0)), Severity::kWarning);
  status.needs_operator = true;
  EXPECT_EQ(SeverityOf(AlarmsOf(status, options).at(0)), Severity::kCritical);
}

TEST(DocumentsAlarmsTest, RecordsThatCannotBeReadAreTold) {
  files::SourceOptions options;
  options.canary_every_s = 0;
  documents::SourceStatus status;
  status.started_us = status.caught_up_us = status.captured_us = kAuditNow;
  status.unreadable_records = 1;
  const std::vector<Alarm> alarms = AlarmsOf(status, options);
  ASSERT_THAT(alarms, SizeIs(1));
  EXPECT_EQ(SeverityOf(alarms[0]), Severity::kWarning);
  EXPECT_THAT(AlarmText(alarms[0]), HasSubstr("1 record of documents could not be read"));
}

TEST(DocumentsAlarmsTest, TheStateIsAMetric) {
  documents::SourceStatus status;
  status.source = "documents/uji";
  status.state = "waiting";
  const std::string page = Metrics(status);
  EXPECT_THAT(page, HasSubstr("state{source=\"documents/uji\",state=\"waiting\"} 1\n"));
  EXPECT_THAT(page, HasSubstr("state{source=\"documents/uji\",state=\"watching\"} 0\n"));
}

TEST(DocumentsAlarmsTest, AuditsAreMetrics) {
  documents::SourceStatus status;
  status.source = "documents/uji";
  const std::string never = Metrics(status);
  EXPECT_THAT(never, HasSubstr("documents_audit_age_seconds{source=\"documents/uji\"} +Inf"));
  status.audit_us = kAuditNow - 5'000'000;
  status.audit_differences = 2;
  status.audit_repaired = 3;
  const std::string page = Metrics(status);
  EXPECT_THAT(page, HasSubstr("documents_audit_age_seconds{source=\"documents/uji\"} 5\n"));
  EXPECT_THAT(page, HasSubstr("documents_audit_differences{source=\"documents/uji\"} 2\n"));
  EXPECT_THAT(page, HasSubstr("documents_audit_repaired_total{source=\"documents/uji\"} 3\n"));
}

TEST(DocumentsAlarms, PassOnTheirCauses) {
  documents::SourceStatus status;
  status.started_us = status.caught_up_us = status.captured_us = status.canary_us =
      status.audit_us = kAuditNow;
  status.held = "9 deletions";
  status.trouble = "gone";
  status.trouble_cause = files::Tree::Open("/proc/no such folder").status().cause();
  status.unreadable = 2;
  status.unreadable_cause = files::CauseOfUnreadable(
      {{"a", files::CauseOfReading(EACCES)}, {"b", files::CauseOfReading(ESHUTDOWN)}});
  status.unsynced = {1, {"a"}, "sync", FileError({}, {ENOSPC, std::generic_category()}).cause()};
  std::map<Condition, Cause> causes;
  for (const Alarm& alarm : AlarmsOf(status, {})) causes[alarm.condition] = alarm.cause;
  EXPECT_EQ(causes, (std::map<Condition, Cause>{{Condition::kCaptureBlocked, Cause::kDeletionsHeld},
                                                {Condition::kCaptureFails, Cause::kFolderGone},
                                                {Condition::kFilesNotRecorded, Cause::kDiskError},
                                                {Condition::kUploadsNotSynced, Cause::kNoSpace}}));
}

}  // namespace
}  // namespace kembar::agent
