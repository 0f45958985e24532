// SPDX-License-Identifier: Apache-2.0
// What kembar-notify reads, remembers and writes. notify_test.py tries the delivery.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/service/config_file.h"
#include "replicator/base/utf8.h"
#include "replicator/health/conditions/conditions.h"
#include "tests/unit/assert_ok.h"
#include "tools/notify/config.h"
#include "tools/notify/message.h"
#include "tools/notify/post.h"
#include "tools/notify/receiver_scope.h"
#include "tools/notify/state.h"

namespace kembar::notify {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr int64_t kFirstRun = 1'800'000'000;
constexpr char kWatched[] = "site = \"tebo\"\nnodes = \"a:1, b:2\"\n";
constexpr char kOneMail[] = "[[mail]]\nfrom = \"k@x.id\"\nto = [\"a@x.id\"]\nverify = true\n";

Result<NotifierConfig> NotifyConfig(const std::string& text) {
  return ParseConfig(text, "notify.toml", {}, Language::kEnglish);
}

Observation SeenAlarm(const std::string& severity, const std::string& id, const std::string& text) {
  Observation seen;
  seen.alarms[AlarmKey("tebo", id, text)] = {severity, "tebo", id, {text, text}, {"do it", "ayo"}};
  return seen;
}

// One run in which everything is delivered. Returns the letter, or nothing.
std::string LetterAt(int64_t minute, const Observation& seen, std::string* state) {
  const int64_t now = kFirstRun + minute * 60;
  NotifyState memory = DecodeNotifyState(*state);
  memory.Remember(seen, now);
  const News news = memory.NewsFor("r", seen, now);
  std::string text;
  for (const std::string& line :
       ComposeMessage("tebo", memory, news, Language::kEnglish, seen.logs, seen.notes)) {
    text += line + "\n";
  }
  memory.NoteDelivered("r", news, now);
  memory.Tidy({"r"}, now);
  *state = EncodeNotifyState(memory);
  return text;
}

TEST(NotifyConfigTest, TheSampleHasNoFaultAndNoWarning) {
  const Result<NotifierConfig> config =
      NotifyConfig(*ReadConfigFile(KEMBAR_SOURCE_DIR "/deploy/notify/notify.toml"));
  ASSERT_OK(config);
  EXPECT_THAT(config->faults, IsEmpty());
  EXPECT_THAT(config->warnings, IsEmpty());
  EXPECT_TRUE(config->mails.at(0).verify);
}

TEST(NotifyConfigTest, ReadsWhatPeopleWrite) {
  const Result<NotifierConfig> config = NotifyConfig(
      "\xef\xbb\xbfsite = \"tebo\"\nnodes = [\"a:1\", \"b:2\"]\nlogs = \"tebo\"\nlanguage = "
      "\"id\"\n"
      "[[mail]]\nfrom = 'Kembar Tebo <k@x.id>'\nto = '\"Aminah, S.E.\" <a@x.id>, b@x.id'\n"
      "[[webhook]]\nname = 'w'\nurl = 'https://x.id'\nlanguage = 'en'\nfields = {chat_id = "
      "-100}\n");
  ASSERT_OK(config);
  EXPECT_THAT(config->faults, IsEmpty());
  EXPECT_THAT(config->nodes, ElementsAre("a:1", "b:2"));
  EXPECT_THAT(config->logs, ElementsAre("tebo"));
  EXPECT_EQ(config->mails.at(0).from, "k@x.id");
  EXPECT_THAT(config->mails.at(0).to, ElementsAre("a@x.id", "b@x.id"));
  EXPECT_EQ(config->mails.at(0).language, Language::kIndonesian);
  EXPECT_EQ(config->webhooks.at(0).language, Language::kEnglish);
  EXPECT_THAT(config->webhooks.at(0).fields, HasSubstr("-100"));
  EXPECT_THAT(config->warnings, IsEmpty());
}

TEST(NotifyConfigTest, WhatCannotMeanWhatItSaysIsAFault) {
  const std::string top = kWatched;
  const std::pair<std::string, const char*> cases[] = {
      {top, "nobody is notified"},
      {top + "mail = []\n", "nobody is notified"},
      {top + "[[email]]\nto = [\"a@x.id\"]\n", "notify.toml:3: email: unknown key or section"},
      {top + kOneMail + "sever = \"x\"\n", "did you mean server?"},
      {top + kOneMail + "nodes = [\"a:1\"]\n", "notify.toml:7: mail.nodes: unknown"},
      {top + kOneMail + "password = \"x\"\n", "mail.user: is missing"},
      {top + "logs = []\n" + kOneMail, "logs: is empty"},
      {top + "language = \"jv\"\n" + kOneMail, "language: must be"},
      {top + "[[mail]]\nfrom = \"k@x.id\"\nto = []\n", "mail.to: has no address"}};
  for (const auto& [text, fault] : cases) {
    const Result<NotifierConfig> config = NotifyConfig(text);
    ASSERT_OK(config) << text << config.status().ToString();
    ASSERT_EQ(config->faults.size(), 1U) << text;
    EXPECT_THAT(config->faults.front().ToString(), HasSubstr(fault));
  }
  EXPECT_THAT(NotifyConfig(top + "[mail]\n").status().ToString(), HasSubstr("write [[mail]]"));
  EXPECT_THAT(NotifyConfig(kOneMail).status().ToString(), HasSubstr("site: is missing"));
}

TEST(NotifyMemoryTest, EachKindOfAlarmIsToldOnceAndEnds) {
  for (const ConditionInfo& info : Conditions()) {
    const std::string severity(SeverityName(info.severity));
    std::string state;
    std::vector<std::pair<int, std::string>> delivered;
    for (const int minute : {0, 1, 2, 15, 16, 17, 18, 26, 27, 28}) {
      const std::string text = "behind by " + std::to_string(minute) + ",000.5 s";
      const bool there = minute >= 1 && minute <= 17;
      const Observation seen =
          there ? SeenAlarm(severity, std::string(info.id), text) : Observation();
      const std::string letter = LetterAt(minute, seen, &state);
      if (!letter.empty()) delivered.emplace_back(minute, letter);
    }
    const bool at_once = severity == "critical" && info.condition != Condition::kWriterStopped;
    using testing::Pair;
    EXPECT_THAT(delivered, ElementsAre(Pair(0, HasSubstr("all is well")),
                                       Pair(at_once ? 1 : 16, HasSubstr("Next: do it")),
                                       Pair(27, HasSubstr("OVER since"))))
        << info.id;
  }
}

TEST(NotifyMemoryTest, TheWeeklyReportNamesAWarningThatWakesNobodyYet) {
  std::string state;
  EXPECT_EQ(LetterAt(0, SeenAlarm("warning", "a", "48 are incomplete"), &state),
            "Kembar at tebo: Weekly report: not all is well.\nStill there: 48 are incomplete\n");
}

TEST(NotifyMemoryTest, NothingIsOverWhileNobodyCanBeAsked) {
  std::string state;
  LetterAt(0, SeenAlarm("critical", "a", "the disk is full"), &state);
  EXPECT_EQ(LetterAt(30, {.unknown_logs = {"tebo"}}, &state), "");
  EXPECT_THAT(LetterAt(31, {}, &state), HasSubstr("OVER since"));
}

TEST(NotifyMemoryTest, ReadsTheStateOfVersion01AndSurvivesADamagedOne) {
  std::string state = R"({"alarms": {"tebo a lpse7 is # s behind": {"severity": "critical",
      "text": "t", "advice": "a", "first": 1800000000, "last": 1800000000}},
      "receivers": {"r": {"known": ["tebo a lpse7 is # s behind"], "weekly": 1800000000}},
      "undelivered": {"webhook w": ["critical", "webhook w could not be delivered: 500", "a"]}})";
  EXPECT_EQ(DecodeNotifyState(state).undelivered.at("webhook w"), "500");
  EXPECT_EQ(LetterAt(1, SeenAlarm("critical", "a", "lpse7 is 1,200 s behind"), &state), "");
  for (const char* damaged : {"", "[]", "{\"alarms\": {\"a\": 1}}", "{\"alarms\""}) {
    EXPECT_THAT(DecodeNotifyState(damaged).alarms, IsEmpty());
  }
}

Observation SeenIncomplete(const std::vector<std::string>& subjects) {
  Observation seen = SeenAlarm("warning", "packages-incomplete", "some are incomplete");
  for (const std::string& subject : subjects) seen.alarms.begin()->second.subjects[subject] = {};
  return seen;
}

Observation SeenAway(int64_t away_s) {
  Observation seen = SeenAlarm("critical", "no-primary", "no answer");
  seen.alarms.begin()->second.away_s = away_s;
  return seen;
}

Observation SeenBoth(Observation one, Observation other) {
  one.alarms.merge(other.alarms);
  return one;
}

// The state after the first weekly report.
std::string QuietState() {
  std::string state;
  LetterAt(0, {}, &state);
  return state;
}

TEST(NotifyMemoryTest, ANewSubjectIsNewsWithItsName) {
  std::string state = QuietState();
  LetterAt(1, SeenIncomplete({"paket/1\ta"}), &state);
  EXPECT_THAT(LetterAt(16, SeenIncomplete({"paket/1\ta"}), &state), HasSubstr("New: paket/1. "));
  const Observation more = SeenIncomplete({"paket/1\ta", "paket/2\ta", "paket/2\tb"});
  EXPECT_EQ(LetterAt(20, more, &state), "");
  EXPECT_THAT(LetterAt(35, more, &state), HasSubstr("New: paket/2. "));
  EXPECT_EQ(LetterAt(60, more, &state), "");
  EXPECT_EQ(LetterAt(80, SeenIncomplete({"paket/1\ta"}), &state), "");
  LetterAt(81, more, &state);
  EXPECT_THAT(LetterAt(96, more, &state), HasSubstr("New: paket/2. "));
}

TEST(NotifyMemoryTest, NewPackagesAreNamedAsTendersAndAreLookedUpOnlyForAMessage) {
  std::string state = QuietState();
  Observation seen = SeenIncomplete({"paket/1\ta", "paket/2\ta"});
  int lookups = 0;
  seen.alarms.begin()->second.labels = std::async(std::launch::deferred, [&lookups] {
    ++lookups;
    return PackageLabels{{"paket/1", {"paket/1", "71", "Jalan", "PU", 20}},
                         {"paket/2", {"paket/2", "72", "Obat", "RSUD", 10}}};
  });
  EXPECT_EQ(LetterAt(1, seen, &state), "");
  EXPECT_EQ(lookups, 0);
  EXPECT_THAT(LetterAt(16, seen, &state), HasSubstr("New: 72 Obat (RSUD); 71 Jalan (PU). "));
}

TEST(NotifyMemoryTest, AnAcceptedGapIsNotOverAndStandsInTheWeeklyReport) {
  std::string state = QuietState();
  LetterAt(1, SeenIncomplete({"paket/1"}), &state);
  ASSERT_NE(LetterAt(16, SeenIncomplete({"paket/1"}), &state), "");
  const Observation accepted{
      .notes = {{"tebo", "packages-incomplete", {"an old gap", ""}, {"paket/1"}}}};
  EXPECT_EQ(LetterAt(30, accepted, &state), "");
  EXPECT_EQ(LetterAt(kWeekS / 60, accepted, &state),
            "Kembar at tebo: Weekly report: all is well.\nNote: tebo: an old gap.\n");
}

Observation WithVerdict(bool safe, Observation seen = {}) {
  seen.logs["tebo"] = {.safe = safe, .recovery_point = {"Data up to noon.", ""}};
  return seen;
}

TEST(NotifyMemoryTest, WhoeverReadsNotSafeGetsOneAllClear) {
  const Observation gap = WithVerdict(false, SeenIncomplete({"paket/1"}));
  const Observation full = WithVerdict(false, SeenAlarm("critical", "disk-full", "it is full"));
  Observation accepted = WithVerdict(true);
  accepted.notes = {{"tebo", "packages-incomplete", {"an old gap", ""}, {"paket/1"}}};
  const std::vector<std::vector<Observation>> ways = {
      {gap, WithVerdict(true)},                 // a report names a warning that ends by itself
      {WithVerdict(false), WithVerdict(true)},  // a report without any alarm
      {full, gap, WithVerdict(true)},           // an alarm is over while a warning is young
      {gap, gap, accepted},
      {full, WithVerdict(true)}};
  for (const std::vector<Observation>& way : ways) {
    std::string state, last;
    int minute = 0;
    for (size_t i = 0; i + 1 < way.size(); ++i, minute += 16) {
      last = LetterAt(minute, way[i], &state);
      EXPECT_THAT(last, HasSubstr("tebo is NOT safe now"));
    }
    std::vector<std::string> after;
    for (const int later : {-15, -14, 0, 30}) {
      last = LetterAt(minute + later, way.back(), &state);
      if (!last.empty()) after.push_back(last);
    }
    EXPECT_THAT(after, ElementsAre(HasSubstr("tebo is safe now. Data up to noon.")));
  }
}

TEST(NotifyMemoryTest, ARestartIsNotToldButASiteThatIsAwayIs) {
  std::string state = QuietState();
  for (const int minute : {1, 3, 5, 7}) {
    EXPECT_EQ(LetterAt(minute, SeenAway(3), &state), "");
    EXPECT_EQ(LetterAt(minute + 1, {}, &state), "");
  }
  EXPECT_FALSE(DecodeNotifyState(state).WantsAnotherPoll(SeenAway(3)));
  EXPECT_TRUE(DecodeNotifyState(state).WantsAnotherPoll(SeenAway(-1)));
  std::string again = state;
  EXPECT_THAT(LetterAt(9, SeenAway(30), &state), HasSubstr("CRITICAL"));
  EXPECT_EQ(LetterAt(9, SeenAway(3), &again), "");
  EXPECT_EQ(LetterAt(10, SeenAway(3), &again), "");
  EXPECT_THAT(LetterAt(11, SeenAway(3), &again), HasSubstr("CRITICAL")) << "it never stays up";
}

TEST(NotifyMemoryTest, APlannedTakeoverIsToldOnlyIfItLasts) {
  std::string state = QuietState();
  const Observation silent = SeenAlarm("critical", "source-silent", "it has sent nothing");
  const Observation both =
      SeenBoth(SeenAlarm("critical", "writer-stopped", "told to stop"), silent);
  for (const int minute : {1, 5}) EXPECT_EQ(LetterAt(minute, both, &state), "");

  std::string finished = state, no_agent = state, link_cut = state;
  for (const int minute : {6, 20}) EXPECT_EQ(LetterAt(minute, {}, &finished), "");
  EXPECT_THAT(LetterAt(8, silent, &no_agent), HasSubstr("it has sent nothing"));
  EXPECT_THAT(LetterAt(6, SeenBoth(both, SeenAway(60)), &link_cut), HasSubstr("no answer"));
  EXPECT_EQ(LetterAt(15, both, &state), "");
  EXPECT_THAT(LetterAt(16, both, &state), HasSubstr("told to stop"));
}

TEST(NotifyMemoryTest, AWarningThatOneRunMissesKeepsItsAge) {
  std::string state = QuietState();
  Observation seen = SeenAlarm("warning", "not-held", "not held");
  seen.alarms.begin()->second.away_s = 60;
  for (const int minute : {1, 13}) EXPECT_EQ(LetterAt(minute, seen, &state), "");
  EXPECT_EQ(LetterAt(14, {}, &state), "");
  EXPECT_THAT(LetterAt(16, seen, &state), HasSubstr("not held"));
}

TEST(NotifyMemoryTest, AStandingGapDoesNotHideACaptureThatFallsBehind) {
  std::string state = QuietState();
  const Observation gap = SeenAlarm("critical", "tables-not-captured", "not captured");
  ASSERT_NE(LetterAt(1, gap, &state), "");
  const Observation old = SeenAlarm("critical", "canary-old", "the canary is old");
  EXPECT_THAT(LetterAt(2, SeenBoth(gap, old), &state), HasSubstr("the canary is old"));
}

TEST(NotifyMemoryTest, WhatAsksForTheSameActSendsNoSecondMessage) {
  std::string state = QuietState();
  ASSERT_NE(LetterAt(1, SeenAway(60), &state), "");
  const Observation silent = SeenAlarm("critical", "source-silent", "it has sent nothing");
  EXPECT_EQ(LetterAt(31, SeenBoth(SeenAway(1'860), silent), &state), "");
  const Observation other = SeenAlarm("critical", "disk-full", "the disk is full");
  EXPECT_THAT(LetterAt(32, SeenBoth(SeenAway(1'920), other), &state), HasSubstr("disk is full"));
  EXPECT_EQ(LetterAt(33, silent, &state), "");
  EXPECT_THAT(LetterAt(35, silent, &state), HasSubstr("sent nothing")) << "its cause has ended";

  state = QuietState();
  const Observation loss =
      SeenBoth(SeenAlarm("critical", "files-lost", "lost"), SeenIncomplete({"p/1"}));
  EXPECT_THAT(LetterAt(1, loss, &state), HasSubstr("New: p/1"));
  EXPECT_EQ(LetterAt(20, loss, &state), "");
}

TEST(NotifyMemoryTest, AnotherCauseIsNews) {
  std::string state = QuietState();
  Observation seen = SeenAlarm("critical", "capture-blocked", "old words");
  AlarmNotice notice = seen.alarms.begin()->second;
  notice.source = seen.alarms.begin()->second.source = "postgres/epns";
  ASSERT_NE(LetterAt(1, seen, &state), "");
  notice.cause = "no-database";
  seen.alarms = {{"empty", notice}};
  EXPECT_NE(LetterAt(3, seen, &state), "");
}

TEST(NotifyLetterTest, ManyAlarmsAreSummedUpAndNameEveryLog) {
  Observation seen;
  for (int n = 0; n < 600; ++n) {
    const std::string log = "lpse-kabupaten-" + std::to_string(n) + "x";
    seen.alarms[log] = {"critical", log, "silent", {log + ": no answer", ""}, {"call", ""}};
  }
  NotifyState memory;
  memory.Remember(seen, kFirstRun);
  const News news = memory.NewsFor("r", seen, kFirstRun);
  std::string all;
  for (const std::string& message :
       ChatMessages(ComposeMessage("hub", memory, news, Language::kEnglish), Language::kEnglish)) {
    EXPECT_LE(message.size(), kChatBytesMax);
    all += message + "\n";
  }
  EXPECT_THAT(all, HasSubstr("There are 600 alarms of this kind"));
  for (const auto& entry : seen.alarms) EXPECT_NE(all.find(entry.first), std::string::npos);
}

TEST(NotifyLetterTest, ALetterBeyondAllLimitsEndsWithWhereToReadTheRest) {
  std::string line;
  while (line.size() < 20 * kChatBytesMax) line += "é€";
  const std::vector<std::string> messages = ChatMessages({line}, Language::kEnglish);
  ASSERT_EQ(messages.size(), kChatMessagesMax);
  for (const std::string& message : messages) EXPECT_TRUE(IsUtf8(message));
  EXPECT_THAT(messages.back(), HasSubstr("kembarctl hub status"));
}

TEST(NotifyMemoryTest, ARefusedLoginIsTriedOnceAnHourInTheEnd) {
  std::string state;
  std::vector<int64_t> tried;
  for (int64_t minute = 0; minute < 180; ++minute) {
    NotifyState memory = DecodeNotifyState(state);
    if (memory.LoginWaits("a", kFirstRun + minute * 60) != nullptr) continue;
    memory.RefuseLogin("a", "535", kFirstRun + minute * 60);
    tried.push_back(minute);
    state = EncodeNotifyState(memory);
  }
  EXPECT_THAT(tried, ElementsAre(0, 15, 45, 105, 165));
  EXPECT_EQ(DecodeNotifyState(state).LoginWaits("a", kFirstRun), nullptr)
      << "the clock was set back";
}

// The first body is that of Telegram, as github.com/monicahq/chandler/issues/391 quotes it.
TEST(NotifyPostTest, AWebhookGivesItsReasonButNotItsAddress) {
  const std::string url = "https://chat.example/bot123456:AAHrahasia/send?key=rahasia2";
  for (const auto& [body, reason] : std::vector<std::pair<std::string, std::string>>{
           {R"({"ok":false,"error_code":400,"description":"Bad Request: chat not found"})",
            "Bad Request: chat not found"},
           {R"({"error":{"code":400,"message":"no space"}})", "no space"},
           {R"({"message":7})", R"({"message":7})"},
           {"channel_not_found\r\n", "channel_not_found"},
           {"<html><title>502 Bad\n Gateway</title>nginx</html>", "502 Bad Gateway"},
           {" <html>nothing</html>", ""},
           {"Cannot POST /bot123456:AAHrahasia/send?key=rahasia2", "Cannot POST ..."},
           {"no bot123456%3AAAHrahasia, no rahasia2", "no ...%3A..., no ..."},
           {std::string(999, 'x'), std::string(200, 'x')}}) {
    EXPECT_EQ(WebhookReason(body, {.url = url}), reason);
  }
}

TEST(NotifyPostTest, AWebhookThatRepeatsItsHeadersGivesNoneAway) {
  const WebhookConfig hook{
      .url = "https://wa.example/send",
      .headers = {{"Authorization", "Bearer a1b"}, {"X-Key", "tokena1b77.rahasia/kunci9"}}};
  EXPECT_EQ(WebhookReason(R"({"reason":"a1b or tokena1b77.rahasia/kunci9?"})", hook),
            "... or ...?");
  EXPECT_EQ(WebhookReason(R"(["tokena1b77.rahasia\/kunci9"])", hook), R"([".......\/..."])");
}

TEST(NotifyLetterTest, TextStaysText) {
  const Observation seen = SeenAlarm("critical", "a", "t\r\nBcc: x@y.id\x1b[2J @channel a@x.id");
  NotifyState memory;
  memory.Remember(seen, kFirstRun);
  const MessageLines letter =
      ComposeMessage("tebo", memory, memory.NewsFor("r", seen, kFirstRun), Language::kEnglish);
  const std::string mail = MailMessage({.from = "k@x.id", .to = {"a@x.id"}}, letter, 0, "1");
  const std::string chat = ChatMessages(letter, Language::kEnglish, {"a@x.id"}).at(0);
  for (const std::string& text : {mail, chat}) {
    EXPECT_THAT(text, Not(HasSubstr("\nBcc")));
    EXPECT_THAT(text, Not(HasSubstr("\x1b")));
  }
  EXPECT_THAT(chat, Not(HasSubstr("@channel")));
  EXPECT_THAT(chat, HasSubstr("a@x.id"));
}

TEST(NotifyConfigTest, AReceiverWithLogsSharesTheSitesSender) {
  const Result<NotifierConfig> config =
      NotifyConfig(std::string(kWatched) + "[[mail]]\nlogs = 'tebo'\nto = 't@x.id'\n" + kOneMail +
                   "user = 'k'\npassword = 'p'\nlanguage = 'id'\n");
  ASSERT_OK(config);
  EXPECT_THAT(config->faults, IsEmpty());
  const MailConfig& mail = config->mails.at(0);
  EXPECT_THAT(mail.logs, ElementsAre("tebo"));
  EXPECT_THAT(mail.to, ElementsAre("t@x.id"));
  EXPECT_EQ(mail.password, "p");
  EXPECT_EQ(mail.language, Language::kIndonesian);
  // The password goes to no other server.
  const char* const other = "[[mail]]\nlogs = 'tebo'\nto = 't@x.id'\nserver = 'y:25'\n";
  EXPECT_EQ(NotifyConfig(std::string(kWatched) + kOneMail + other)->mails.size(), 1U);
}

TEST(NotifyConfigTest, AMistakeInLogsNeverMeansAll) {
  for (const char* line :
       {"logs = []", "logs = ''", "logs = ['']", "logs = ['*']", "logs = 7", "loggs = ['tebo']"}) {
    for (const char* section : {kOneMail, "[[mail]]\nto = 't@x.id'\n",
                                "[[webhook]]\nname = 'w'\nurl = 'https://x.id'\n"}) {
      const Result<NotifierConfig> config =
          NotifyConfig(std::string(kWatched) + kOneMail + section + line);
      ASSERT_OK(config) << line;
      EXPECT_EQ(config->faults.size(), 1U) << line;
      EXPECT_EQ(config->mails.size() + config->webhooks.size(), 1U) << line;
    }
  }
}

TEST(NotifyReceiverScopeTest, NoLetterNamesAnotherOffice) {
  Observation seen{.logs = {{"tebo", {}}, {"bungo", {}}},
                   .notes = {{"bungo", "paused", {"a", "a"}}}};
  for (const auto& [log, id] :
       std::vector<std::pair<std::string, std::string>>{{"bungo", "no-primary"},
                                                        {"", "clocks-far-apart"},
                                                        {"", "notify"},
                                                        {"tebo", "unknown"},
                                                        {"tebo", "access-mistaken"}}) {
    seen.alarms[AlarmKey(log, id, "")] = {"critical", log, id, {"bungo", "bungo"}, {}};
  }
  NotifyState memory;
  memory.Remember(seen, kFirstRun);
  const auto deliver = [&](const std::vector<std::string>& logs, const char* receiver,
                           int64_t now) {
    const ReceiverScope scope = ScopeOfReceiver(logs, memory, seen);
    const News news = NewsInScope(scope, receiver, now, &memory);
    memory.NoteDelivered(receiver, news, now);
    return testing::PrintToString(ComposeMessage("hub", scope.state, news, Language::kEnglish,
                                                 scope.seen.logs, scope.seen.notes));
  };
  const auto only_own =
      testing::AllOf(HasSubstr("access.toml has no effect"), HasSubstr("not known"),
                     HasSubstr("do not reach everybody"), Not(HasSubstr("bungo")));
  EXPECT_THAT(deliver({"tebo"}, "office", kFirstRun), only_own);
  EXPECT_THAT(deliver({}, "narrowed later", kFirstRun), HasSubstr("bungo"));
  seen.alarms.clear();
  EXPECT_THAT(deliver({"tebo"}, "narrowed later", kFirstRun + kWeekS), only_own);
  EXPECT_THAT(memory.receivers["narrowed later"].known, IsEmpty());
}

TEST(NotifyConfigTest, AutoSkipsTheCheckOnlyOnThisMachineWithoutAPassword) {
  const auto verifies = [](const std::string& keys) {
    return NotifyConfig(kWatched + ("[[mail]]\nfrom = 'k@x.id'\nto = 'a@x.id'\n" + keys))
        ->mails.at(0)
        .verify;
  };
  EXPECT_FALSE(verifies("verify = 'auto'"));
  EXPECT_FALSE(verifies("verify = 'auto'\nserver = '[::1]:25'"));
  EXPECT_TRUE(verifies("verify = true"));
  EXPECT_TRUE(verifies("verify = 'auto'\nserver = 'localhost.x.id:25'"));
  EXPECT_TRUE(verifies("verify = 'auto'\nuser = 'k'\npassword = 'p'"));
  EXPECT_TRUE(verifies("verify = 'auto'\nauthorities = 'mail.pem'"));
}

}  // namespace
}  // namespace kembar::notify
