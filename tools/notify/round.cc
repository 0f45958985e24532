// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/round.h"

#include <algorithm>
#include <future>
#include <iterator>

#include "node/service/random.h"
#include "replicator/base/digest.h"
#include "tools/notify/letter.h"
#include "tools/notify/post.h"

namespace kembar::notify {
namespace {

// The same news for one webhook, or for some addresses of one section [[mail]].
struct Errand {
  const Mail* mail = nullptr;
  const Webhook* hook = nullptr;
  News news;
  std::vector<std::string> receivers = {};  // their names in the memory
  std::vector<std::string> addresses = {};  // of a mail: one for each receiver
};

struct ErrandEnd {
  std::vector<std::string> reasons;  // for each receiver, why it was not reached; empty: it was
  bool login_refused = false;
};

// Four digits notice a corrected password, and are too few to give it away.
std::string LoginName(const Mail& mail) {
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
void AddMailErrands(const Mail& mail, const Seen& seen, int64_t now, Memory* memory,
                    std::set<std::string>* names, std::vector<Errand>* errands) {
  std::string together;
  for (const std::string& address : mail.to) together += (together.empty() ? "" : ", ") + address;
  const auto shared = memory->receivers.find(std::string(kMailPrefix) + together);
  for (const std::string& address : mail.to) {
    const std::string name = NewReceiverName(std::string(kMailPrefix) + address, names);
    if (shared != memory->receivers.end()) memory->receivers.try_emplace(name, shared->second);
    const News news = memory->NewsFor(name, seen, now);
    if (news.empty()) continue;
    auto errand = std::ranges::find_if(
        *errands, [&](const Errand& other) { return other.mail == &mail && other.news == news; });
    if (errand == errands->end())
      errand = errands->insert(errand, Errand{.mail = &mail, .news = news});
    errand->receivers.push_back(name);
    errand->addresses.push_back(address);
  }
}

ErrandEnd RunErrand(const Config& config, const Memory& memory, const Seen& seen,
                    const Errand& errand, int64_t now) {
  const Language language = errand.mail != nullptr ? errand.mail->language : errand.hook->language;
  const Letter letter =
      WriteLetter(config.site, memory, errand.news, language, seen.logs, seen.notes);
  if (errand.mail != nullptr) {
    if (const auto* const refused = memory.LoginWaits(LoginName(*errand.mail), now)) {
      return {std::vector(errand.addresses.size(), refused->reason)};
    }
    Letter explained = letter;
    std::ranges::move(Meanings(memory, errand.news, language), std::back_inserter(explained));
    Posted posted = PostMail(*errand.mail, errand.addresses,
                             MailMessage(*errand.mail, explained, now, RandomUuid()));
    ErrandEnd end{.reasons = {}, .login_refused = posted.login_refused};
    for (const std::string& address : errand.addresses) {
      end.reasons.push_back(posted.failed[address]);
    }
    return end;
  }
  std::vector<std::string> addresses;
  for (const Mail& mail : config.mails) {
    addresses.insert(addresses.end(), mail.to.begin(), mail.to.end());
  }
  for (const std::string& text : ChatMessages(letter, language, addresses)) {
    const Status posted = PostWebhook(*errand.hook, text);
    if (!posted.ok()) return {.reasons = {posted.message()}};
  }
  return {.reasons = {std::string()}};
}

// Addresses that failed for the same reason make one alarm.
void NoteErrand(const Errand& errand, const ErrandEnd& end, int64_t now, Memory* memory) {
  const std::vector<std::string>& reasons = end.reasons;
  if (end.login_refused) {
    memory->RefuseLogin(LoginName(*errand.mail), reasons.front(), now);
  } else if (errand.mail != nullptr && std::ranges::count(reasons, "") != 0) {
    memory->refused_logins.erase(LoginName(*errand.mail));
  }
  std::map<std::string, std::string> names;  // by reason
  for (size_t i = 0; i < reasons.size(); ++i) {
    const std::string& receiver = errand.receivers[i];
    if (reasons[i].empty()) {
      memory->Told(receiver, errand.news, now);
      continue;
    }
    std::string& name = names[reasons[i]];
    name += name.empty() ? receiver : ", " + receiver.substr(kMailPrefix.size());
  }
  for (const auto& [reason, name] : names) memory->undelivered[name] = reason;
}

}  // namespace

void RunRound(const Config& config, Seen seen, int64_t now, Memory* memory) {
  for (const auto& [name, reason] : memory->undelivered) {
    seen.alarms[name] = UndeliveredNotice(name, reason);
  }
  memory->undelivered.clear();
  for (const Status& fault : config.faults) {
    const std::string text = fault.ToString();
    seen.alarms[AlarmKey("", "notify", text)] = {
        .severity = "critical",
        .id = "notify",
        .text = InBoth(fault.Told()),
        .advice = InBoth(Words("correct the file, then: kembar-notify --test"))};
  }
  memory->Remember(seen, now);

  std::set<std::string> names;
  std::vector<Errand> errands;
  for (const Mail& mail : config.mails) AddMailErrands(mail, seen, now, memory, &names, &errands);
  for (const Webhook& hook : config.webhooks) {
    const std::string name = NewReceiverName("webhook " + hook.name, &names);
    News news = memory->NewsFor(name, seen, now);
    if (news.empty()) continue;
    errands.push_back({.hook = &hook, .news = std::move(news), .receivers = {name}});
  }
  std::vector<std::future<ErrandEnd>> running;
  running.reserve(errands.size());
  for (const Errand& errand : errands) {
    running.push_back(std::async(std::launch::async, RunErrand, std::cref(config),
                                 std::cref(*memory), std::cref(seen), std::cref(errand), now));
  }
  for (const auto& one : running) one.wait();  // they read the memory
  for (size_t i = 0; i < errands.size(); ++i) NoteErrand(errands[i], running[i].get(), now, memory);
  memory->Tidy(names, now);
  std::erase_if(memory->refused_logins, [&config](const auto& one) {
    return std::ranges::count(config.mails, one.first, LoginName) == 0;
  });
}

}  // namespace kembar::notify
