// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/round.h"

#include <algorithm>
#include <atomic>
#include <functional>
#include <iterator>
#include <memory>
#include <ranges>
#include <thread>

#include "node/service/clock.h"
#include "node/service/random.h"
#include "replicator/base/digest.h"
#include "tools/notify/message.h"
#include "tools/notify/post.h"
#include "tools/notify/receiver_scope.h"

namespace kembar::notify {
namespace {

// A mail server takes only some connections of one client. The next run follows within a minute.
constexpr size_t kMailsAtOnce = 8;
constexpr int64_t kMailsBeginWithinMs = 90'000;

// The same news for one webhook, or for some addresses of one section [[mail]].
struct Delivery {
  const MailConfig* mail = nullptr;
  const WebhookConfig* hook = nullptr;
  std::shared_ptr<const ReceiverScope> scope;
  News news;
  std::vector<std::string> receivers = {};  // their names in the memory
  std::vector<std::string> addresses = {};  // of a mail: one for each receiver
  bool is_test = false;                     // the test message takes the place of the news

  const std::vector<std::string>& logs() const { return mail != nullptr ? mail->logs : hook->logs; }
};

struct DeliveryResult {
  std::vector<Refusal> refusals;  // one for each receiver; without a reason, it was reached
  bool login_refused = false;
};

// Four digits notice a corrected password, and are too few to give it away.
std::string LoginName(const MailConfig& mail) {
  const std::string name = mail.user + " at " + mail.server + " ";
  return name + ToHex(Sha256({name, mail.password})).substr(0, 4);
}

// Names each receiver. Two of the same name must not share what they know.
std::string NewReceiverName(const std::string& name, std::set<std::string>* names) {
  std::string unique = name;
  for (int n = 2; !names->insert(unique).second; ++n) {
    unique = name + " (" + std::to_string(n) + ")";
  }
  return unique;
}

// Each address is a receiver, so that one which is refused does not make the others get a message
// twice. A state file may also have one entry for all addresses of a section.
void AddMailErrands(const MailConfig& mail, const Observation& seen, int64_t now,
                    NotifyState* state, std::set<std::string>* names,
                    std::vector<Delivery>* deliveries) {
  const auto scope =
      std::make_shared<const ReceiverScope>(ScopeOfReceiver(mail.logs, *state, seen));
  std::string together;
  for (const std::string& address : mail.to) together += (together.empty() ? "" : ", ") + address;
  const auto shared = state->receivers.find(std::string(kMailPrefix) + together);
  for (const std::string& address : mail.to) {
    const std::string name = NewReceiverName(std::string(kMailPrefix) + address, names);
    if (shared != state->receivers.end()) state->receivers.try_emplace(name, shared->second);
    const News news = NewsInScope(*scope, name, now, state);
    if (news.empty()) continue;
    auto delivery = std::ranges::find_if(*deliveries, [&](const Delivery& other) {
      return other.mail == &mail && other.news == news;
    });
    if (delivery == deliveries->end())
      delivery =
          deliveries->insert(delivery, Delivery{.mail = &mail, .scope = scope, .news = news});
    delivery->receivers.push_back(name);
    delivery->addresses.push_back(address);
  }
}

DeliveryResult RunErrand(const NotifierConfig& config, const NotifyState& state,
                         const Delivery& delivery, int64_t now) {
  const ReceiverScope& scope = *delivery.scope;
  const Language language =
      delivery.mail != nullptr ? delivery.mail->language : delivery.hook->language;
  const MessageLines message_lines =
      delivery.is_test ? TestMessage(config.site, language)
                       : ComposeMessage(config.site, scope.state, delivery.news, language,
                                        scope.seen.logs, scope.seen.notes);
  if (delivery.mail != nullptr) {
    if (const auto* const refused = state.LoginWaits(LoginName(*delivery.mail), now)) {
      return {std::vector(delivery.addresses.size(), Refusal{refused->reason})};
    }
    MessageLines explained = message_lines;
    std::ranges::move(Meanings(scope.state, delivery.news, language),
                      std::back_inserter(explained));
    MailResult posted = PostMail(*delivery.mail, delivery.addresses,
                                 MailMessage(*delivery.mail, explained, now, RandomUuid()));
    DeliveryResult end{.refusals = {}, .login_refused = posted.login_refused};
    for (const std::string& address : delivery.addresses) {
      end.refusals.push_back(posted.failed[address]);
    }
    return end;
  }
  std::vector<std::string> addresses;
  for (const MailConfig& mail : config.mails) {
    addresses.insert(addresses.end(), mail.to.begin(), mail.to.end());
  }
  for (const std::string& text : ChatMessages(message_lines, language, addresses)) {
    if (const auto refusal = PostWebhook(*delivery.hook, text)) return {.refusals = {*refusal}};
  }
  return {.refusals = {Refusal()}};
}

// Addresses that failed for the same reason make one alarm.
void NoteErrand(const Delivery& delivery, const DeliveryResult& end, int64_t now,
                NotifyState* state) {
  if (end.login_refused) {
    state->RefuseLogin(LoginName(*delivery.mail), end.refusals.front().reason, now);
  } else if (delivery.mail != nullptr &&
             std::ranges::contains(end.refusals, "", &Refusal::reason)) {
    state->refused_logins.erase(LoginName(*delivery.mail));
  }
  std::map<std::string, std::string> names;  // by reason
  for (const auto& [receiver, refusal] : std::views::zip(delivery.receivers, end.refusals)) {
    // An address that has taken a report is not wrong.
    const bool may_pass =
        refusal.for_now || (refusal.unreached && state->receivers[receiver].weekly != 0);
    if (refusal.reason.empty()) {
      state->NoteDelivered(receiver, delivery.news, now);
    } else if (may_pass && !delivery.is_test && state->MayRetry(receiver, now)) {
      state->deferred[receiver] = refusal.reason;
    } else {
      std::string& name = names[refusal.reason];
      name += name.empty() ? receiver : ", " + receiver.substr(kMailPrefix.size());
    }
  }
  for (const auto& [reason, name] : names) {
    state->undelivered[name] = reason;
    if (!delivery.logs().empty()) state->undelivered_logs[name] = delivery.logs();
  }
}

// The errands with these `numbers` use one mail server and one login. With a password, the first
// goes alone, so that a wrong one is not tried once for each office.
void RunErrandsOfLogin(const std::vector<Delivery>& deliveries, const std::vector<size_t>& numbers,
                       const std::function<DeliveryResult(const Delivery&)>& run,
                       std::vector<DeliveryResult>* ends) {
  const int64_t last_begin_ms = MonoMs() + kMailsBeginWithinMs;
  std::atomic<size_t> next = 0;
  std::string refused;
  if (const Delivery& first = deliveries[numbers.front()]; !first.mail->user.empty()) {
    const DeliveryResult& end = (*ends)[numbers[next++]] = run(first);
    if (end.login_refused) refused = end.refusals.front().reason;
  }
  const auto work = [&] {
    for (size_t i = next++; i < numbers.size(); i = next++) {
      const Delivery& delivery = deliveries[numbers[i]];
      const Refusal why_not = MonoMs() < last_begin_ms
                                  ? Refusal{refused}
                                  : Refusal{Msg("the mail server is too slow").English(), true};
      (*ends)[numbers[i]] = why_not.reason.empty()
                                ? run(delivery)
                                : DeliveryResult{std::vector(delivery.addresses.size(), why_not)};
    }
  };
  std::vector<std::jthread> threads;
  while (threads.size() < std::min(numbers.size(), kMailsAtOnce)) threads.emplace_back(work);
}

// No server waits for another one.
std::vector<DeliveryResult> RunErrands(const NotifierConfig& config, const NotifyState& state,
                                       const std::vector<Delivery>& deliveries, int64_t now) {
  const auto run = [&](const Delivery& delivery) {
    return RunErrand(config, state, delivery, now);
  };
  std::vector<DeliveryResult> ends(deliveries.size());
  std::map<std::string, std::vector<size_t>> by_login;
  std::vector<std::jthread> threads;
  for (size_t i = 0; i < deliveries.size(); ++i) {
    if (deliveries[i].mail != nullptr) {
      by_login[LoginName(*deliveries[i].mail)].push_back(i);
    } else {
      threads.emplace_back([&, i] { ends[i] = run(deliveries[i]); });
    }
  }
  for (const auto& login : by_login) {
    threads.emplace_back(
        [&, numbers = login.second] { RunErrandsOfLogin(deliveries, numbers, run, &ends); });
  }
  threads.clear();
  return ends;
}

// Makes alarms of what the last run could not deliver.
void TakeUndelivered(NotifyState* state, Observation* seen) {
  for (const auto& [name, reason] : state->undelivered) {
    const AlarmNotice notice = UndeliveredNotice(name, reason);
    // Such a receiver gets no time for retries, or its alarm would end although nothing arrives.
    for (auto& [receiver, its] : state->receivers) {
      const bool by_mail = receiver.starts_with(kMailPrefix);
      if (name.contains(receiver.substr(by_mail ? kMailPrefix.size() : 0))) its.refused_since = 1;
    }
    const std::vector<std::string>& logs = state->undelivered_logs[name];
    if (logs.empty()) seen->alarms[name] = notice;
    for (const std::string& log : logs) {
      const std::string begin = log + ": ";
      AlarmNotice& of_log = seen->alarms[begin + name] = notice;
      of_log.log = log;
      of_log.text = {begin + notice.text.english, begin + notice.text.indonesian};
    }
  }
  state->undelivered.clear();
  state->deferred.clear();
  state->undelivered_logs.clear();
}

void TellReceivers(const NotifierConfig& config, const Observation& seen, bool is_test, int64_t now,
                   NotifyState* state) {
  std::set<std::string> names;
  std::vector<Delivery> deliveries;
  for (const MailConfig& mail : config.mails)
    AddMailErrands(mail, seen, now, state, &names, &deliveries);
  for (const WebhookConfig& hook : config.webhooks) {
    const std::string name = NewReceiverName("webhook " + hook.name, &names);
    const auto scope =
        std::make_shared<const ReceiverScope>(ScopeOfReceiver(hook.logs, *state, seen));
    News news = NewsInScope(*scope, name, now, state);
    if (news.empty()) continue;
    deliveries.push_back(
        {.hook = &hook, .scope = scope, .news = std::move(news), .receivers = {name}});
  }
  for (Delivery& delivery : deliveries) delivery.is_test = is_test;
  const std::vector<DeliveryResult> ends = RunErrands(config, *state, deliveries, now);
  for (size_t i = 0; i < deliveries.size(); ++i) NoteErrand(deliveries[i], ends[i], now, state);
  state->Tidy(names, now);
  // A refusal is forgotten with the news that it has kept back.
  for (auto& [name, receiver] : state->receivers) {
    const auto is_his = [&name](const Delivery& one) {
      return std::ranges::contains(one.receivers, name);
    };
    if (std::ranges::none_of(deliveries, is_his)) receiver.refused_since = 0;
  }
  std::erase_if(state->refused_logins, [&config](const auto& one) {
    return std::ranges::count(config.mails, one.first, LoginName) == 0;
  });
}

}  // namespace

void RunRound(const NotifierConfig& config, Observation seen, int64_t now, NotifyState* state) {
  TakeUndelivered(state, &seen);
  for (const Status& fault : config.faults) {
    const std::string text = fault.ToString();
    seen.alarms[AlarmKey("", "notify", text)] = {
        .severity = "critical",
        .id = "notify",
        .text = InBoth(fault.ToMsg()),
        .advice = InBoth(MsgPattern("correct the file, then: kembar-notify --test"))};
  }
  state->Remember(seen, now);
  TellReceivers(config, seen, false, now, state);
}

NotifyState RunTest(const NotifierConfig& config, int64_t now) {
  // The test message replaces the news, but only receivers with news get a delivery.
  NotifyState state;  // empty, so the weekly report is due for everybody
  TellReceivers(config, {}, true, now, &state);
  return state;
}

}  // namespace kembar::notify
