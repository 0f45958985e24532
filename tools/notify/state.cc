// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/state.h"

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/cause.h"
#include "replicator/base/json.h"

namespace kembar::notify {
namespace {

constexpr std::string_view kNotDelivered = " could not be delivered: ";

// Nobody knows whether the alarms of a log have ended while its state cannot be asked for. The
// notifier raises "unknown" and "notify" itself, so it does know. A key begins with its log.
bool IsHidden(const std::string& key, const AlarmNotice& alarm, const Observation& seen) {
  if (alarm.id == "unknown" || alarm.id == "notify") return false;
  return seen.unknown_logs.contains("") || seen.unknown_logs.contains(key.substr(0, key.find(' ')));
}

AlarmNotice DecodeNotice(const nlohmann::json& json) {
  const std::string text = json.at("text");
  const std::string advice = json.at("advice");
  AlarmNotice notice{.severity = json.at("severity").get<std::string>(),
                     .log = json.value("log", ""),
                     .id = json.value("id", ""),
                     .text = {text, json.value("text_indonesian", text)},
                     .advice = {advice, json.value("advice_indonesian", advice)},
                     .first = json.at("first").get<int64_t>(),
                     .last = json.at("last").get<int64_t>(),
                     .source = json.value("source", "")};
  using Spans = std::map<std::string, std::pair<int64_t, int64_t>>;
  for (const auto& [subject, span] : json.value("subjects", Spans())) {
    notice.subjects[subject] = {span.first, span.second};
  }
  notice.cause = json.value("cause", "");
  if (json.contains("away_s")) notice.away_s = json["away_s"].get<int64_t>();
  return notice;
}

// A node turns an alarm into a note when a person has accepted the loss (the "gap").
bool HasBecomeNote(const AlarmNotice& alarm, const Observation& seen) {
  return std::ranges::any_of(seen.notes, [&alarm](const LogNote& note) {
    const auto is_in_note = [&note](const auto& one) { return note.subjects.contains(one.first); };
    return note.log == alarm.log && note.id == alarm.id &&
           (alarm.subjects.empty() || std::ranges::any_of(alarm.subjects, is_in_note));
  });
}

// So a subject that comes back is news again.
void ForgetWhatIsGone(const std::map<std::string, AlarmNotice>& alarms,
                      NotifyState::Receiver* receiver) {
  std::erase_if(receiver->known, [&](const std::string& key) { return !alarms.contains(key); });
  std::erase_if(receiver->subjects, [&](const auto& one) { return !alarms.contains(one.first); });
  for (auto& [key, known] : receiver->subjects) {
    const AlarmNotice& alarm = alarms.at(key);
    std::erase_if(known,
                  [&alarm](const std::string& one) { return !alarm.subjects.contains(one); });
  }
}

// Decides what one receiver is told in one run, by comparing the alarms that are `there` with those
// that are `known` to it. Three usual techniques of alerting keep the messages few:
// - Debouncing: a warning must last before it is due, and an alarm stay away before it is over.
// - Inhibition: a symptom is held back if the receiver knows its cause (IsExplained).
// - Grouping: related alarms share one message.
class NewsFinder {
 public:
  NewsFinder(const std::map<std::string, AlarmNotice>& alarms,
             const NotifyState::Receiver& receiver, const Observation& seen, int64_t now)
      : alarms_(alarms), receiver_(receiver), seen_(seen), now_(now) {
    for (const auto& [key, alarm] : alarms) {
      const auto row = std::ranges::find(Conditions(), alarm.id, &ConditionInfo::id);
      logs_[alarm.log].push_back({&key, &alarm, row == Conditions().end() ? nullptr : &*row,
                                  seen.alarms.contains(key), receiver.known.contains(key),
                                  NewSubjects(key)});
    }
  }

  News Run() const {
    // The second test is for a clock that was set back.
    News news{.weekly = now_ - receiver_.weekly >= kWeekS || receiver_.weekly - now_ >= kWeekS};
    for (const auto& [log, alarms] : logs_) {
      std::vector<const Entry*> due;
      for (const Entry& one : alarms) {
        if (IsDue(one) && !IsExplained(one, alarms)) due.push_back(&one);
      }
      for (const Entry& one : alarms) {
        // What asks for the same act goes into the same message, although it could still wait.
        const auto goes_with = [&one](const Entry* reported) {
          return reported == &one || Follows(one, *reported) ||
                 (reported->alarm->id == one.alarm->id && one.row != nullptr);
        };
        if (one.IsUntold() && std::ranges::any_of(due, goes_with)) {
          news.begun.push_back(*one.key);
          if (!one.subjects.empty()) news.subjects[*one.key] = one.subjects;
        } else if (IsOver(one, alarms)) {
          news.over.push_back(*one.key);
        } else if (news.weekly && (one.there || one.known)) {
          news.lasting.push_back(*one.key);
        }
      }
    }
    for (const auto& [log, standing] : seen_.logs) {
      const bool all_clear = standing.safe && receiver_.unsafe.contains(log);
      if (news.weekly || IsAbout(news, log) || (all_clear && !AwaitsEnd(log)))
        news.verdicts[log] = standing.safe;
    }
    return news;
  }

 private:
  struct Entry {
    const std::string* key;
    const AlarmNotice* alarm;
    const ConditionInfo* row;  // null: this version has no such condition
    bool there, known;
    std::vector<std::string> subjects;  // those that are there, and that the receiver does not know

    bool IsUntold() const { return there && (!known || !subjects.empty()); }
  };

  std::vector<std::string> NewSubjects(const std::string& key) const {
    std::vector<std::string> subjects;
    const auto alarm = seen_.alarms.find(key);
    if (alarm == seen_.alarms.end()) return subjects;
    const auto known = receiver_.subjects.find(key);
    for (const auto& subject : alarm->second.subjects) {
      if (known != receiver_.subjects.end() && known->second.contains(subject.first)) continue;
      subjects.push_back(subject.first);
    }
    return subjects;
  }

  static bool Follows(const Entry& symptom, const Entry& cause) {
    const auto alarm_of = [](const Entry& one) {
      return Alarm{.condition = one.row->condition,
                   .source = one.alarm->source,
                   .cause = CauseNamed(one.alarm->cause)};
    };
    return symptom.row != nullptr && cause.row != nullptr &&
           Explains(alarm_of(cause), alarm_of(symptom));
  }

  // A person has ordered this stop, and the takeover ends it. Only one that lasts is news.
  bool IsYoungTakeover(const Entry& one) const {
    return one.row != nullptr && one.row->condition == Condition::kWriterStopped &&
           now_ - one.alarm->first < kWarningAfterS;
  }

  bool IsDue(const Entry& one) const {
    if (!one.IsUntold()) return false;
    const AlarmNotice& alarm = *one.alarm;
    const int64_t age = now_ - alarm.first;
    const int64_t away_s = alarm.away_s.value_or(-1);
    // The site may only be restarting. If each run finds it so, it is reported after all.
    if (away_s >= 0 && away_s < kRestartS && age < kRestartsAgainS) return false;
    if (alarm.severity == "critical") return !IsYoungTakeover(one);
    if (one.subjects.empty()) return age >= kWarningAfterS;
    return std::ranges::any_of(one.subjects, [&](const std::string& subject) {
      return age - alarm.subjects.at(subject).from >= kWarningAfterS;
    });
  }

  // The receiver was asked for this act already, or it is under way. A new subject, and a worse
  // severity, are news. So is a critical alarm that says more than how long its cause has lasted.
  bool IsExplained(const Entry& one, const std::vector<Entry>& others) const {
    if (one.alarm->severity == "critical" &&
        (one.row == nullptr || !one.row->Has(trait::kLinkLag | trait::kCaptureLag)))
      return false;
    return one.subjects.empty() && std::ranges::any_of(others, [&](const Entry& cause) {
             return (cause.known || IsYoungTakeover(cause)) &&
                    now_ - cause.alarm->last < kSymptomEndsS && Follows(one, cause) &&
                    (cause.alarm->severity == "critical" || one.alarm->severity != "critical");
           });
  }

  // A cause and its symptoms end a little after each other, and share this message too.
  bool IsOver(const Entry& one, const std::vector<Entry>& others) const {
    const auto has_ended = [this](const Entry& any) {
      return now_ - any.alarm->last >= kOverAfterS;
    };
    if (!one.known || !has_ended(one) || IsHidden(*one.key, *one.alarm, seen_)) return false;
    return std::ranges::none_of(others, [&](const Entry& other) {
      return other.known && !other.there && !has_ended(other) &&
             (Follows(one, other) || Follows(other, one));
    });
  }

  // An alarm that is about no single log is about all of them, unless it is about another node.
  bool Concerns(const std::string& key, const std::string& log) const {
    const auto alarm = alarms_.find(key);
    return alarm != alarms_.end() && alarm->second.id != kHubNodeSilent &&
           (alarm->second.log.empty() || alarm->second.log == log);
  }

  bool IsAbout(const News& news, const std::string& log) const {
    const auto concerns = [&](const std::string& key) { return Concerns(key, log); };
    return std::ranges::any_of(news.begun, concerns) || std::ranges::any_of(news.over, concerns);
  }

  // The message that an alarm is over will give the verdict.
  bool AwaitsEnd(const std::string& log) const {
    return std::ranges::any_of(receiver_.known, [&](const std::string& key) {
      return Concerns(key, log) && !seen_.alarms.contains(key);
    });
  }

  const std::map<std::string, AlarmNotice>& alarms_;
  const NotifyState::Receiver& receiver_;
  const Observation& seen_;
  const int64_t now_;
  std::map<std::string, std::vector<Entry>> logs_;
};

}  // namespace

std::string AlarmKey(const std::string& log, const std::string& id, std::string_view text) {
  std::string key = log + " " + id + " ";
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  for (size_t i = 0; i < text.size();) {
    // A digit inside a name, such as "lpse7" or "paket/12", does not begin a number.
    const auto before = static_cast<unsigned char>(i == 0 ? ' ' : text[i - 1]);
    const bool in_name = std::isalnum(before) != 0 || before == '_' || before == '/' ||
                         before == '.' || before == '-';
    if (in_name || !is_digit(text[i])) {
      key += text[i++];
      continue;
    }
    key += '#';
    i = std::min(text.find_first_not_of("0123456789.,", i), text.size());
  }
  return key;
}

AlarmNotice UndeliveredNotice(const std::string& receiver, const std::string& reason) {
  const std::string indonesian = receiver.starts_with(kMailPrefix)
                                     ? "email ke " + receiver.substr(kMailPrefix.size())
                                     : receiver;
  return {.severity = "critical",
          .id = "notify",
          .text = {receiver + std::string(kNotDelivered) + reason,
                   indonesian + " tidak dapat dikirim: " + reason},
          .advice = {"see /etc/kembar/notify.toml", "periksa /etc/kembar/notify.toml"}};
}

bool NotifyState::MayRetry(const std::string& receiver, int64_t now) {
  int64_t& since = receivers[receiver].refused_since;
  since = since == 0 ? now : std::min(since, now);  // the clock may have been set back
  return now - since < kRetryS;
}

const NotifyState::RefusedLogin* NotifyState::LoginWaits(const std::string& login,
                                                         int64_t now) const {
  const auto found = refused_logins.find(login);
  if (found == refused_logins.end()) return nullptr;
  // If the clock was set back, no message must wait for it.
  const RefusedLogin& refused = found->second;
  return refused.last <= now && now - refused.pause_s < refused.last ? &refused : nullptr;
}

void NotifyState::RefuseLogin(const std::string& login, const std::string& reason, int64_t now) {
  RefusedLogin& refused = refused_logins[login];
  if (refused.last == now) return;  // another message of the same run
  refused = {now, std::clamp(2 * refused.pause_s, kLoginPauseS, kLoginPauseMaxS), reason};
}

bool NotifyState::WantsAnotherPoll(const Observation& seen) const {
  // Without a test before it, the first run sends its weekly report in any case.
  return !receivers.empty() && std::ranges::any_of(seen.alarms, [this](const auto& entry) {
    const AlarmNotice& alarm = entry.second;
    return alarm.severity == "critical" && alarm.away_s.value_or(0) < 0 &&
           !alarms.contains(entry.first);
  });
}

void NotifyState::NoteTest(const NotifyState& tested) {
  for (const auto& [name, receiver] : tested.receivers) {
    if (int64_t& weekly = receivers[name].weekly; weekly == 0) weekly = receiver.weekly;
  }
}

void NotifyState::Remember(const Observation& seen, int64_t now) {
  hub_nodes = seen.hub_nodes;
  for (const auto& [key, alarm] : seen.alarms) {
    const auto before = alarms.find(key);
    AlarmNotice kept = alarm;
    kept.first = kept.last = now;
    if (before != alarms.end()) {
      // If the clock was set back, a warning must not wait for it.
      kept.first = std::min(before->second.first, now);
      kept.subjects = before->second.subjects;
    }
    const int64_t age = now - kept.first;
    for (const auto& subject : alarm.subjects) {
      AlarmNotice::Span& span =
          kept.subjects.try_emplace(subject.first, AlarmNotice::Span{age, age}).first->second;
      span = {std::min(span.from, age), age};
    }
    std::erase_if(kept.subjects,
                  [age](const auto& subject) { return age - subject.second.to >= kOverAfterS; });
    alarms[key] = std::move(kept);
  }
  // Two restarts do not add up to an alarm, and a gap that was accepted is not "over".
  std::erase_if(alarms, [&](const auto& entry) {
    const std::string& key = entry.first;
    if (seen.alarms.contains(key)) return false;
    const auto knows = [&key](const auto& one) { return one.second.known.contains(key); };
    const bool brief = entry.second.last - entry.second.first < kRestartsAgainS;
    return HasBecomeNote(entry.second, seen) ||
           (entry.second.away_s && brief && std::ranges::none_of(receivers, knows));
  });
  for (auto& entry : receivers) ForgetWhatIsGone(alarms, &entry.second);
}

News NotifyState::NewsFor(const std::string& receiver, const Observation& seen, int64_t now) const {
  const auto found = receivers.find(receiver);
  const Receiver its = found == receivers.end() ? Receiver() : found->second;
  return NewsFinder(alarms, its, seen, now).Run();
}

void NotifyState::NoteDelivered(const std::string& receiver, const News& news, int64_t now) {
  Receiver& its = receivers[receiver];
  its.refused_since = 0;
  its.known.insert(news.begun.begin(), news.begun.end());
  for (const auto& [key, subjects] : news.subjects) {
    its.subjects[key].insert(subjects.begin(), subjects.end());
  }
  for (const std::string& key : news.over) {
    its.known.erase(key);
    its.subjects.erase(key);
  }
  for (const auto& [log, safe] : news.verdicts) {
    its.unsafe.erase(log);
    if (!safe) its.unsafe.insert(log);
  }
  if (news.weekly) its.weekly = now;
}

void NotifyState::Tidy(const std::set<std::string>& configured, int64_t now) {
  std::erase_if(receivers, [&](const auto& entry) { return !configured.contains(entry.first); });
  std::set<std::string> known;
  for (const std::string& name : configured) {
    known.insert(receivers[name].known.begin(), receivers[name].known.end());
  }
  std::erase_if(alarms, [&](const auto& entry) {
    return !known.contains(entry.first) && now - entry.second.last >= kOverAfterS;
  });
}

std::string EncodeNotifyState(const NotifyState& state) {
  using nlohmann::json;
  json alarms = json::object(), receivers = json::object(), undelivered = json::object();
  for (const auto& [key, alarm] : state.alarms) {
    alarms[key] = {{"severity", alarm.severity},
                   {"log", alarm.log},
                   {"id", alarm.id},
                   {"text", alarm.text.english},
                   {"advice", alarm.advice.english},
                   {"text_indonesian", alarm.text.indonesian},
                   {"advice_indonesian", alarm.advice.indonesian},
                   {"first", alarm.first},
                   {"last", alarm.last},
                   {"source", alarm.source}};
    for (const auto& [subject, span] : alarm.subjects) {
      alarms[key]["subjects"][subject] = json::array({span.from, span.to});
    }
    if (!alarm.cause.empty()) alarms[key]["cause"] = alarm.cause;
    if (alarm.away_s) alarms[key]["away_s"] = *alarm.away_s;
  }
  for (const auto& [name, receiver] : state.receivers) {
    receivers[name] = {
        {"known", receiver.known}, {"weekly", receiver.weekly}, {"subjects", receiver.subjects}};
    if (!receiver.unsafe.empty()) receivers[name]["unsafe"] = receiver.unsafe;
    if (receiver.refused_since != 0) receivers[name]["refused_since"] = receiver.refused_since;
  }
  for (const auto& [name, reason] : state.undelivered) {
    const AlarmNotice alarm = UndeliveredNotice(name, reason);
    undelivered[name] = json::array({alarm.severity, alarm.text.english, alarm.advice.english});
    if (state.undelivered_logs.contains(name))
      undelivered[name].push_back(state.undelivered_logs.at(name));
  }
  json all = {{"alarms", alarms}, {"receivers", receivers}, {"undelivered", undelivered}};
  for (const auto& [login, refused] : state.refused_logins) {
    all["refused_logins"][login] = {
        {"last", refused.last}, {"pause_s", refused.pause_s}, {"reason", refused.reason}};
  }
  for (const auto& [address, node] : state.hub_nodes)
    all["hub_nodes"][address] = {{"name", node.name}, {"offices", node.offices}};
  return JsonLine(all);
}

NotifyState DecodeNotifyState(std::string_view text) {
  using nlohmann::json;
  try {
    json all = ParseJson(text, kOwnJson);
    NotifyState state;
    for (const auto& entry : all["alarms"].items()) {
      state.alarms[entry.key()] = DecodeNotice(entry.value());
    }
    for (const auto& entry : all["receivers"].items()) {
      state.receivers[entry.key()] = {
          entry.value().at("known").get<std::set<std::string>>(),
          entry.value().at("weekly").get<int64_t>(),
          entry.value().value("subjects", NotifyState::Receiver().subjects),
          entry.value().value("unsafe", NotifyState::Receiver().unsafe),
          entry.value().value("refused_since", int64_t{0})};
    }
    for (const auto& entry : all["undelivered"].items()) {
      const std::string stored = entry.value().at(1);
      const size_t before = entry.key().size() + kNotDelivered.size();
      state.undelivered[entry.key()] = stored.substr(std::min(before, stored.size()));
      if (entry.value().size() > 3) entry.value().at(3).get_to(state.undelivered_logs[entry.key()]);
    }
    for (const auto& entry : all["refused_logins"].items()) {
      state.refused_logins[entry.key()] = {
          entry.value().at("last").get<int64_t>(),
          std::clamp<int64_t>(entry.value().at("pause_s").get<int64_t>(), 0, kLoginPauseMaxS),
          entry.value().at("reason").get<std::string>()};
    }
    for (const auto& entry : all["hub_nodes"].items()) {
      state.hub_nodes[entry.key()] = {entry.value().at("name").get<std::string>(),
                                      entry.value().at("offices").get<int>()};
    }
    return state;
  } catch (const json::exception&) {
    return {};
  }
}

}  // namespace kembar::notify
