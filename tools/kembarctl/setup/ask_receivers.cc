// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/setup/ask_receivers.h"

#include <absl/strings/ascii.h>

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "node/service/host.h"
#include "node/service/program.h"
#include "node/service/users.h"
#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"

namespace kembar::ctl {
namespace {

// A script may not know the first question. Whoever answers it is a person, who may have to ask a
// colleague.
constexpr client::Millis kReceiversWait = std::chrono::minutes(1);
constexpr client::Millis kMailDetailsWait = std::chrono::minutes(10);
constexpr int kMailAttempts = 5;

Status CheckTypedAddresses(const std::string& typed) {
  const std::optional<std::string> wrong = office::WrongMailAddress({.to = {typed}});
  if (!wrong) return {};
  return {Code::kInvalid, Msg("{} is not an email address", {Quoted(*wrong)}),
          Msg("separate several addresses with commas")};
}

Status CheckTypedMailServer(const std::string& typed) {
  if (office::IsMailServer(typed)) return {};
  return {Code::kInvalid, Msg("{} is not HOST:PORT", {Quoted(typed)})};
}

// An empty answer keeps `value`. Returns false if there is no valid answer.
bool AskUntilValid(const Terminal& terminal, const Msg& question, client::Millis wait,
                   Status (*check)(const std::string&), std::string* value) {
  for (int attempt = 0; attempt < kMailAttempts; ++attempt) {
    const Result<std::string> typed =
        terminal.Ask(question, *value, attempt == 0 ? wait : kMailDetailsWait);
    if (!typed.ok() || typed->empty() || *typed == "-") return false;
    const Status valid = check(*typed);
    if (valid.ok()) {
      *value = *typed;
      return true;
    }
    PrintError(valid);
  }
  return false;
}

// On an installed server it runs as the service does, which shows that this can read its files.
std::vector<std::string> TestMailArguments(const std::string& dir, const std::string& notifier) {
  if (dir == common::kConfigDir && ServiceUser())
    return {"runuser", "-u", kServiceUserName, "--", notifier, "--test"};
  return {notifier, "--config", dir + "/notify.toml", "--test"};
}

// The notifier itself says what it has sent, or why it could not.
bool SendTestMail(const std::string& dir) {
  Note(Msg("Sending a test email."));
  const Result<pid_t> notifier =
      StartProgram({.argv = TestMailArguments(dir, InstalledProgram("kembar-notify"))});
  if (!notifier.ok()) PrintError(notifier.status());
  return notifier.ok() && WaitForProgram(*notifier).empty();
}

bool WantsAnotherTestMail(const Terminal& terminal) {
  const auto check = [](const std::string& typed) -> Status {
    const std::string word = absl::AsciiStrToLower(typed);
    if (word == "yes" || word == "ya" || word == "no" || word == "tidak") return {};
    return {Code::kInvalid, Msg("{} is neither yes nor no", {Quoted(typed)})};
  };
  std::string answer;
  AskUntilValid(terminal, Msg("Correct your answers and test again? Type yes, or Enter to skip"),
                kMailDetailsWait, check, &answer);
  absl::AsciiStrToLower(&answer);
  return answer == "yes" || answer == "ya";
}

void ShowHowToTestMail(const std::string& dir) {
  std::vector<std::string> words = TestMailArguments(dir, "kembar-notify");
  for (std::string& word : words) word = ShellWord(word);
  Note(
      Msg("Warning: no test email has reached all receivers. Check {}, where you can also enter a "
          "login for the mail server. Then type:",
          {dir + "/notify.toml"}));
  NoteText("  " + Join(words, " "));
}

}  // namespace

void AskForReceivers(const Terminal& terminal, const office::NewSite& given,
                     const v1::Site& other) {
  office::NewSite site = given;
  const std::string file = site.dir + "/notify.toml";
  if (std::error_code error; !terminal.CanAsk() || std::filesystem::exists(file, error)) return;
  Note(Msg("Kembar sends this site's alarms by email. Who should get them?"));
  std::string addresses;
  if (!AskUntilValid(terminal, Msg("Email addresses, separated by commas, or Enter to skip"),
                     kReceiversWait, CheckTypedAddresses, &addresses)) {
    return Note(
        Msg("Nobody gets this site's alarms yet. kembarctl status shows how to add receivers."));
  }
  do {
    site.mail.to = {addresses};
    const bool has_server =
        AskUntilValid(terminal, Msg("Mail server (HOST:PORT)"), kMailDetailsWait,
                      CheckTypedMailServer, &site.mail.server);
    if (const Status written = office::WriteReceivers(site, other, site.dir); !written.ok())
      return PrintError(written);
    Note(Msg("The receivers are saved in {}.", {file}));
    if (!has_server) break;
    if (SendTestMail(site.dir))
      return Note(Msg("Ask them whether it has arrived. A later mail server may still reject it."));
  } while (WantsAnotherTestMail(terminal) &&
           AskUntilValid(terminal, Msg("Email addresses"), kMailDetailsWait, CheckTypedAddresses,
                         &addresses));
  ShowHowToTestMail(site.dir);
}

}  // namespace kembar::ctl
