// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/memory.h"

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>

namespace kembar::notify {
namespace {

constexpr std::string_view kNotDelivered = " could not be delivered: ";

// Nobody knows whether the alarms of a log have ended while its state cannot be asked for.
bool IsHidden(const std::string& key, const Notice& alarm, const Seen& seen) {
  if (alarm.id == "unknown" || alarm.id == "notify") return false;
  return seen.unknown_logs.contains("") || seen.unknown_logs.contains(key.substr(0, key.find(' ')));
}

Notice DecodeNotice(const nlohmann::json& json) {
  const std::string text = json.at("text");
  const std::string advice = json.at("advice");
  return {.severity = json.at("severity").get<std::string>(),
          .log = json.value("log", ""),
          .id = json.value("id", ""),
          .text = {text, json.value("text_indonesian", text)},
          .advice = {advice, json.value("advice_indonesian", advice)},
          .first = json.at("first").get<int64_t>(),
          .last = json.at("last").get<int64_t>()};
}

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

Notice UndeliveredNotice(const std::string& receiver, const std::string& reason) {
  const std::string indonesian = receiver.starts_with(kMailPrefix)
                                     ? "e-mail ke " + receiver.substr(kMailPrefix.size())
                                     : receiver;
  return {.severity = "critical",
          .id = "notify",
          .text = {receiver + std::string(kNotDelivered) + reason,
                   indonesian + " tidak dapat dikirim: " + reason},
          .advice = {"see /etc/kembar/notify.toml", "periksa /etc/kembar/notify.toml"}};
}

void Memory::Remember(const Seen& seen, int64_t now) {
  for (const auto& [key, alarm] : seen.alarms) {
    const auto before = alarms.find(key);
    // If the clock was set back, a warning must not wait for it.
    const int64_t first = before == alarms.end() ? now : std::min(before->second.first, now);
    Notice& kept = alarms[key] = alarm;
    kept.first = first;
    kept.last = now;
  }
}

News Memory::NewsFor(const std::string& receiver, const Seen& seen, int64_t now) const {
  const auto found = receivers.find(receiver);
  const Receiver its = found == receivers.end() ? Receiver() : found->second;
  News news{.weekly = now - its.weekly >= kWeekS || its.weekly - now >= kWeekS};
  for (const auto& [key, alarm] : alarms) {
    const bool there = seen.alarms.contains(key);
    const bool known = its.known.contains(key);
    const bool urgent = alarm.severity == "critical" || now - alarm.first >= kWarningAfterS;
    if (there && !known && urgent) {
      news.begun.push_back(key);
    } else if (known && now - alarm.last >= kOverAfterS && !IsHidden(key, alarm, seen)) {
      news.over.push_back(key);
    } else if (news.weekly && (there || known)) {
      news.lasting.push_back(key);
    }
  }
  return news;
}

void Memory::Told(const std::string& receiver, const News& news, int64_t now) {
  Receiver& its = receivers[receiver];
  its.known.insert(news.begun.begin(), news.begun.end());
  for (const std::string& key : news.over) its.known.erase(key);
  if (news.weekly) its.weekly = now;
}

void Memory::Tidy(const std::set<std::string>& configured, int64_t now) {
  std::erase_if(receivers, [&](const auto& entry) { return !configured.contains(entry.first); });
  std::set<std::string> known;
  for (const std::string& name : configured) {
    known.insert(receivers[name].known.begin(), receivers[name].known.end());
  }
  std::erase_if(alarms, [&](const auto& entry) {
    return !known.contains(entry.first) && now - entry.second.last >= kOverAfterS;
  });
}

std::string EncodeMemory(const Memory& memory) {
  using nlohmann::json;
  json alarms = json::object(), receivers = json::object(), undelivered = json::object();
  for (const auto& [key, alarm] : memory.alarms) {
    alarms[key] = {{"severity", alarm.severity},
                   {"log", alarm.log},
                   {"id", alarm.id},
                   {"text", alarm.text.english},
                   {"advice", alarm.advice.english},
                   {"text_indonesian", alarm.text.indonesian},
                   {"advice_indonesian", alarm.advice.indonesian},
                   {"first", alarm.first},
                   {"last", alarm.last}};
  }
  for (const auto& [name, receiver] : memory.receivers) {
    receivers[name] = {{"known", receiver.known}, {"weekly", receiver.weekly}};
  }
  for (const auto& [name, reason] : memory.undelivered) {
    const Notice alarm = UndeliveredNotice(name, reason);
    undelivered[name] = json::array({alarm.severity, alarm.text.english, alarm.advice.english});
  }
  const json all = {{"alarms", alarms}, {"receivers", receivers}, {"undelivered", undelivered}};
  return all.dump(-1, ' ', false, json::error_handler_t::replace);
}

Memory DecodeMemory(std::string_view text) {
  using nlohmann::json;
  try {
    json all = json::parse(text);
    Memory memory;
    for (const auto& entry : all["alarms"].items()) {
      memory.alarms[entry.key()] = DecodeNotice(entry.value());
    }
    for (const auto& entry : all["receivers"].items()) {
      memory.receivers[entry.key()] = {entry.value().at("known").get<std::set<std::string>>(),
                                       entry.value().at("weekly").get<int64_t>()};
    }
    for (const auto& entry : all["undelivered"].items()) {
      const std::string said = entry.value().at(1);
      const size_t before = entry.key().size() + kNotDelivered.size();
      memory.undelivered[entry.key()] = said.substr(std::min(before, said.size()));
    }
    return memory;
  } catch (const json::exception&) {
    return {};
  }
}

}  // namespace kembar::notify
