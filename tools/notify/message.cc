// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/message.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <sstream>
#include <tuple>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/health/recovery/recovery_text.h"

namespace kembar::notify {
namespace {

constexpr MsgPattern kFrom = MsgPattern("Kembar at {}: ");
constexpr MsgPattern kBegun = MsgPattern("{} since {}: {}. Next: {}");
constexpr MsgPattern kOver = MsgPattern("OVER since {}: {}");
constexpr MsgPattern kLasting = MsgPattern("Still there: {}");
constexpr MsgPattern kAllWell = MsgPattern("Weekly report: all is well.");
constexpr MsgPattern kNotWell = MsgPattern("Weekly report: not all is well.");
constexpr MsgPattern kAlike = MsgPattern(" (There are {} alarms of this kind, in: {})");
constexpr MsgPattern kCut = MsgPattern("The rest is too long. See: kembarctl hub status");
constexpr MsgPattern kLogSafe = MsgPattern("{} is safe now.");
constexpr MsgPattern kLogNotSafe = MsgPattern("{} is NOT safe now.");
constexpr MsgPattern kNoRecoveryPointKnown =
    MsgPattern("No recovery point is known: the other site is not known to have everything.");
constexpr MsgPattern kLogsSafe =
    MsgPattern("{} of {} logs are safe now. The recovery point of each: kembarctl log list");
constexpr size_t kNamesListedMax = 50, kTendersInMail = 8;
constexpr size_t kNoteLinesMax = 20;
constexpr size_t kVerdictLinesMax = 5;
constexpr size_t kAlarmBytesMax = 1'500;  // so that one long text does not push out the others
constexpr size_t kSubjectBytesMax = 120;

// The longest beginning of `text` that has whole characters and at most `bytes_max` bytes.
std::string_view HeadOf(std::string_view text, size_t bytes_max) {
  size_t end = 0;
  while (end < text.size()) {
    const size_t next = end + FirstCharacter(text.substr(end)).bytes;
    if (next > bytes_max) break;
    end = next;
  }
  return text.substr(0, end);
}

std::string ClockText(int64_t time_s, Language language) {
  const int64_t us = time_s * 1'000'000;
  return FormatTime(us, "%d ") + TextIn(language, MonthMsg(std::stoi(FormatTime(us, "%m")))) +
         FormatTime(us, language == Language::kEnglish ? " %H:%M" : " %H.%M");
}

std::string_view LoudSeverity(const std::string& severity, Language language) {
  if (severity == "critical") return PatternIn(language, MsgPattern("CRITICAL"));
  if (severity == "warning") return PatternIn(language, MsgPattern("WARNING"));
  return PatternIn(language, MsgPattern("UNKNOWN"));
}

enum class Tense : uint8_t { kBegunNow, kOverNow, kStillThere };

std::string ShortLine(const std::string& line) {
  const std::string whole = PlainLine(line);
  std::string text(HeadOf(whole, kAlarmBytesMax));
  return text.size() < whole.size() ? text + "…" : text;
}

MessageLines AdviceLines(const AlarmNotice& alarm, Language language) {
  MessageLines lines;
  std::istringstream rest(alarm.advice.In(language) + "\n");
  for (std::string line; std::getline(rest, line);) lines.push_back(PlainLine(line));
  return lines;
}

// An alarm with `subjects` that are news counts from the first of them. `is_repeated`: its steps
// are shown above.
std::string AlarmLine(const AlarmNotice& alarm, const std::vector<std::string>& subjects,
                      Tense tense, bool is_repeated, Language language) {
  std::string text = ShortLine(alarm.text.In(language));
  if (alarm.examples && alarm.labels.valid()) {
    const Msg sentence = Msg::Plain(text);
    text = TextIn(language, WithTendersOfExamples(sentence, *alarm.examples, alarm.labels.get()));
  }
  int64_t later = subjects.empty() ? 0 : INT64_MAX;
  for (const std::string& one : subjects) later = std::min(later, alarm.subjects.at(one).from);
  if (!SubjectNames(subjects).empty()) {
    const PackageLabels labels = alarm.labels.valid() ? alarm.labels.get() : PackageLabels();
    const Msg names = labels.empty() ? SubjectsMsg(subjects, kNamesListedMax)
                                     : TendersMsg(SubjectNames(subjects), labels, kTendersInMail);
    text += ". " + ShortLine(TextIn(language, Msg("New: {}", {names})));
  }
  if (tense == Tense::kStillThere) return Fill(PatternIn(language, kLasting), {text});
  if (tense == Tense::kOverNow) {
    return Fill(PatternIn(language, kOver), {ClockText(alarm.last, language), text});
  }
  return Fill(PatternIn(language, kBegun), {std::string(LoudSeverity(alarm.severity, language)),
                                            ClockText(alarm.first + later, language), text,
                                            is_repeated ? TextIn(language, Msg("see above."))
                                                        : AdviceLines(alarm, language).front()});
}

// One line for each alarm, or for each kind of alarm.
void AddAlarmLines(const NotifyState& state, const News& news, Tense tense, Language language,
                   bool sum_up, MessageLines* message_lines) {
  const std::vector<std::string>& keys =
      tense == Tense::kBegunNow ? news.begun
                                : (tense == Tense::kOverNow ? news.over : news.lasting);
  std::map<std::tuple<bool, bool, std::string>, std::vector<std::string>> kinds;  // the worst first
  for (const std::string& key : keys) {
    const AlarmNotice& alarm = state.alarms.at(key);
    const bool alike = sum_up && !alarm.log.empty();
    const ConditionInfo* const info = FindCondition(alarm.id);
    const bool stops = info != nullptr && StopsApplication(info->condition);
    kinds[{!stops, alarm.severity != "critical", alike ? alarm.id : key}].push_back(key);
  }
  MessageLines listed;  // the last steps; the alarms of one situation have the same steps
  for (const auto& [kind, alarms] : kinds) {
    const std::string& key = alarms.front();
    const auto subjects =
        news.subjects.contains(key) ? news.subjects.at(key) : std::vector<std::string>();
    const MessageLines steps = AdviceLines(state.alarms.at(key), language);
    const bool is_repeated = std::exchange(listed, steps) == steps && steps.size() > 1;
    const size_t first = message_lines->size();
    message_lines->push_back(
        AlarmLine(state.alarms.at(key), subjects, tense, is_repeated, language));
    if (tense == Tense::kBegunNow && !is_repeated)
      message_lines->insert(message_lines->end(), steps.begin() + 1, steps.end());
    if (alarms.size() == 1) continue;
    std::set<std::string> logs;
    for (const std::string& one : alarms) logs.insert(state.alarms.at(one).log);
    std::string names;
    for (const std::string& log : logs) names += (names.empty() ? "" : ", ") + PlainLine(log);
    (*message_lines)[first] +=
        Fill(PatternIn(language, kAlike), {std::to_string(alarms.size()), names});
  }
}

void AddVerdictLines(const News& news, const std::map<std::string, LogSafety>& logs,
                     Language language, MessageLines* message_lines) {
  MessageLines lines;
  size_t safe = 0;
  for (const auto& [log, standing] : logs) {
    safe += standing.safe ? 1 : 0;
    if (!news.verdicts.contains(log)) continue;
    const std::string& time_s = standing.recovery_point.In(language);
    lines.push_back(
        Fill(PatternIn(language, (standing.safe ? kLogSafe : kLogNotSafe)), {PlainLine(log)}) +
        " " + PlainLine(time_s.empty() ? PatternIn(language, kNoRecoveryPointKnown) : time_s));
    if (!news.weekly) continue;
    for (const BilingualText& write : standing.writes)
      lines.back() += " " + PlainLine(write.In(language));
    if (standing.rehearsal.valid() && news.verdicts.size() <= kVerdictLinesMax)
      lines.back() += " " + ShortLine(standing.rehearsal.get().In(language));
  }
  if (lines.size() > kVerdictLinesMax) {
    lines = {
        Fill(PatternIn(language, kLogsSafe), {std::to_string(safe), std::to_string(logs.size())})};
  }
  message_lines->insert(message_lines->end(), lines.begin(), lines.end());
}

void AddNoteLines(const std::vector<LogNote>& notes, Language language,
                  MessageLines* message_lines) {
  for (size_t i = 0; i < std::min(notes.size(), kNoteLinesMax); ++i) {
    const LogNote& note = notes[i];
    const BilingualText& both = note.with_tenders.valid() ? note.with_tenders.get() : note.text;
    const std::string text = ShortLine(note.log + ": " + both.In(language));
    message_lines->push_back(TextIn(language, Msg("Note: {}.", {text})));
  }
  if (notes.size() <= kNoteLinesMax) return;
  const Msg more =
      Msg("{} more: {}", {notes.size() - kNoteLinesMax, "kembarctl --log NAME status"});
  message_lines->push_back(TextIn(language, more));
}

MessageLines LinesOf(const NotifyState& state, const News& news, Language language, bool sum_up,
                     const std::map<std::string, LogSafety>& logs,
                     const std::vector<LogNote>& notes) {
  MessageLines message_lines;
  AddAlarmLines(state, news, Tense::kBegunNow, language, sum_up, &message_lines);
  AddAlarmLines(state, news, Tense::kOverNow, language, sum_up, &message_lines);
  if (news.weekly) {
    const auto is_safe = [](const auto& log) { return log.second.safe; };
    const bool well =
        news.begun.empty() && news.lasting.empty() && std::ranges::all_of(logs, is_safe);
    // All may only look well, so this note is the report's first line.
    std::vector<LogNote> silent, others;
    std::ranges::partition_copy(
        notes, std::back_inserter(silent), std::back_inserter(others),
        [](const LogNote& note) { return note.id == InfoOf(Condition::kSpseSilent).id; });
    AddNoteLines(silent, language, &message_lines);
    message_lines.emplace_back(PatternIn(language, (well ? kAllWell : kNotWell)));
    AddAlarmLines(state, news, Tense::kStillThere, language, sum_up, &message_lines);
    AddNoteLines(others, language, &message_lines);
  }
  AddVerdictLines(news, logs, language, &message_lines);
  return message_lines;
}

std::string ChatLineWith(const std::string& line, const std::vector<std::string>& addresses) {
  std::string text = ChatLine(line);
  for (const std::string& address : addresses) {
    const std::string escaped = ChatLine(address);
    for (size_t at = 0; (at = text.find(escaped, at)) != std::string::npos; at += address.size()) {
      text.replace(at, escaped.size(), address);
    }
  }
  return text;
}

std::string QuotedByte(char c) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  const size_t byte = static_cast<unsigned char>(c);
  return {'=', kDigits[byte / 16], kDigits[byte % 16]};
}

// One line in the encoding quoted-printable (RFC 2045).
std::string QuotedPrintable(const std::string& line) {
  constexpr size_t kWidth = 75;
  std::string text;
  size_t used = 0;
  for (size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    const bool plain = (c > ' ' && c <= '~' && c != '=') || (c == ' ' && i + 1 < line.size());
    const std::string piece = plain ? std::string(1, c) : QuotedByte(c);
    if (used + piece.size() > kWidth) {
      text += "=\r\n";
      used = 0;
    }
    text += piece;
    used += piece.size();
  }
  return text + "\r\n";
}

// Text for a header. It becomes encoded words (RFC 2047) unless it is ASCII without any of
// `special`, and does not look like such a word itself.
std::string HeaderText(std::string_view text, std::string_view special) {
  const auto is_plain = [special](char c) { return c >= ' ' && c <= '~' && !special.contains(c); };
  if (std::ranges::all_of(text, is_plain) && !text.contains("=?")) {
    return std::string(text);
  }
  constexpr size_t kWordBytes = 18;  // three characters each, in a line of at most 76
  std::string words;
  while (!text.empty()) {
    const std::string_view word = HeadOf(text, kWordBytes);
    words += words.empty() ? "=?utf-8?q?" : "\r\n =?utf-8?q?";
    for (const char c : word) words += QuotedByte(c);
    words += "?=";
    text.remove_prefix(word.size());
  }
  return words;
}

}  // namespace

MessageLines ComposeMessage(const std::string& site, const NotifyState& state, const News& news,
                            Language language, const std::map<std::string, LogSafety>& logs,
                            const std::vector<LogNote>& notes) {
  MessageLines message_lines = LinesOf(state, news, language, false, logs, notes);
  size_t bytes = 0;
  for (const std::string& line : message_lines) bytes += line.size() + 1;
  if (bytes > kChatBytesMax) message_lines = LinesOf(state, news, language, true, logs, notes);
  if (!message_lines.empty())
    message_lines.front().insert(0, Fill(PatternIn(language, kFrom), {PlainLine(site)}));
  return message_lines;
}

MessageLines TestMessage(const std::string& site, Language language) {
  return {Fill(PatternIn(language, kFrom), {PlainLine(site)}) +
              TextIn(language, Msg("This is a test. No action is needed.")),
          TextIn(language, Msg("Alarms will reach you in the same way, and so will a report every "
                               "week. If no report comes within a week, alarms do not reach you "
                               "either."))};
}

MessageLines Meanings(const NotifyState& state, const News& news, Language language) {
  const std::string page = std::string("/usr/share/doc/kembar-tools/docs/reference/") +
                           (language == Language::kEnglish ? "alarms.md#" : "alarms.id.md#");
  MessageLines lines;
  std::set<std::string> listed;
  for (const auto* keys : {&news.begun, &news.lasting}) {
    for (const std::string& key : *keys) {
      const std::string& id = state.alarms.at(key).id;
      const ConditionInfo* info = FindCondition(id);
      if (info == nullptr || !listed.insert(id).second) continue;
      lines.emplace_back();
      lines.push_back(TextIn(language, Msg("What {} means: {}", {id, Msg(info->meaning)})));
      lines.push_back(page + id);
    }
  }
  return lines;
}

std::vector<std::string> ChatMessages(const MessageLines& message_lines, Language language,
                                      const std::vector<std::string>& addresses) {
  std::vector<std::string> messages;
  for (const std::string& line : message_lines) {
    const std::string escaped = ChatLineWith(line, addresses);
    if (!messages.empty() && messages.back().size() + 1 + escaped.size() <= kChatBytesMax) {
      messages.back() += "\n" + escaped;
      continue;
    }
    for (std::string_view rest = escaped; !rest.empty();) {
      std::string_view part = HeadOf(rest, kChatBytesMax);
      const size_t space = part.rfind(' ');
      if (part.size() < rest.size() && space != std::string::npos) part = part.substr(0, space + 1);
      messages.emplace_back(part);
      rest.remove_prefix(part.size());
    }
  }
  if (messages.size() > kChatMessagesMax) {
    messages.resize(kChatMessagesMax);
    messages.back() = PatternIn(language, kCut);
  }
  return messages;
}

std::string MailMessage(const MailConfig& mail, const MessageLines& message_lines, int64_t now,
                        const std::string& id) {
  std::string from = mail.from;
  if (!mail.from_name.empty()) {
    from = HeaderText(mail.from_name, "()<>[]:;@\\,.\"") + " <" + mail.from + ">";
  }
  std::string to;
  for (const std::string& address : mail.to) to += (to.empty() ? "" : ",\r\n ") + address;
  std::string_view subject = HeadOf(message_lines.front(), kSubjectBytesMax);
  if (subject.size() < message_lines.front().size())
    subject = subject.substr(0, subject.rfind(' '));
  std::string message;
  const auto header = [&message](const std::string& name, const std::string& value) {
    message += name + ": " + value + "\r\n";
  };
  header("From", from);
  header("To", to);
  header("Subject", HeaderText(subject, ""));
  header("Date", FormatTime(now * 1'000'000, "%a, %d %b %Y %H:%M:%S %z"));
  header("Message-ID", "<" + id + "@" + mail.from.substr(mail.from.rfind('@') + 1) + ">");
  header("Auto-Submitted", "auto-generated");
  header("MIME-Version", "1.0");
  header("Content-Type", "text/plain; charset=\"utf-8\"");
  header("Content-Transfer-Encoding", "quoted-printable");
  message += "\r\n";
  for (const std::string& line : message_lines) message += QuotedPrintable(line);
  return message;
}

}  // namespace kembar::notify
