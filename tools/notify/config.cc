// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/config.h"

#include <strings.h>

#include <algorithm>
#include <array>
#include <sstream>

#include "node/service/config_file.h"
#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/limits.h"
#include "tools/notify/keys.h"

namespace kembar::notify {
namespace {

// An unknown key does not keep the known ones from being used. Returns whether there is one.
bool NoteUnknownKeys(const ConfigSection& section, NotifierSection kind, NotifierConfig* config) {
  std::vector<std::string_view> known;
  for (const NotifierKey& key : NotifierKeys()) {
    if (key.section == kind) known.push_back(key.name);
  }
  if (kind == NotifierSection::kTop) known.insert(known.end(), {"mail", "webhook"});
  const size_t before = config->faults.size();
  for (const auto& entry : section.Texts()) {
    const std::string& name = entry.first;
    if (std::ranges::count(known, name) > 0) continue;
    config->faults.push_back(
        section.Error(name, Msg("unknown key or section"), DidYouMean(name, known)));
  }
  return config->faults.size() > before;
}

// Reads a list of texts. One text counts as a list of one.
Status ReadList(const ConfigSection& section, const char* name, std::vector<std::string>* list) {
  std::string one;
  if (section.ReadKnown({{name, &one, kAnyText, ""}}).ok()) {
    if (!one.empty()) *list = {one};
    return {};
  }
  return section.ReadKnown({{name, list, kAnyText, ""}});
}

void ReadLanguage(const ConfigSection& section, Language* language, NotifierConfig* config) {
  const std::string word = section.Json("language");
  if (word == "\"en\"" || word == "\"id\"") {
    *language = word == "\"en\"" ? Language::kEnglish : Language::kIndonesian;
  } else if (!word.empty()) {
    config->faults.push_back(section.Error("language", Msg("must be \"en\" or \"id\"")));
  }
}

std::string Without(const std::string& text, const char* edges) {
  const size_t first = text.find_first_not_of(edges);
  if (first == std::string::npos) return {};
  return text.substr(first, text.find_last_not_of(edges) + 1 - first);
}

// The addresses in "a@x, Siti <b@x>". A comma between quotes belongs to a name.
std::vector<std::string> MailAddresses(const std::string& text) {
  std::vector<std::string> addresses;
  std::string part;
  bool quoted = false;
  for (const char c : text + ",") {
    if (c == '"') quoted = !quoted;
    if (quoted || (c != ',' && c != ';')) {
      part += c;
      continue;
    }
    if (const size_t open = part.rfind('<'); open != std::string::npos) part.erase(0, open);
    part = Without(part.substr(0, part.find_first_of(">(")), " <");
    if (!part.empty()) addresses.push_back(part);
    part.clear();
  }
  return addresses;
}

// False: the receiver must hear nothing, because he would hear of more logs than were meant.
bool ReadReceiverLogs(const ConfigSection& section, std::vector<std::string>* logs,
                      NotifierConfig* config) {
  if (section.Json("logs").empty()) return true;
  const auto is_name = [](const std::string& log) { return IsPlainName(log, kLogIdBytesMax); };
  if (ReadList(section, "logs", logs).ok() && !logs->empty() && std::ranges::all_of(*logs, is_name))
    return true;
  config->faults.push_back(
      section.Error("logs", Msg("is no list of logs, so this receiver gets no message"),
                    Msg("write e.g. logs = [\"tebo\"], or delete the whole section")));
  return false;
}

Status ReadSender(const ConfigSection& section, const std::string& file, MailConfig* mail) {
  std::string from;
  RETURN_IF_ERROR(section.ReadKnown({{"from", &from, kAnyText, "", "kembar@tebokab.go.id"},
                                     {"server", &mail->server, kAnyText, ""},
                                     {"user", &mail->user, kAnyText, ""},
                                     {"password", &mail->password, kAnyText, ""},
                                     {"authorities", &mail->authorities, kAnyText, ""}}));
  if (section.Json("verify").empty() || section.Json("verify") == Quoted("auto")) {
    mail->verify = !mail->IsLocalWithoutLogin() || !mail->authorities.empty();
  } else {
    RETURN_IF_ERROR(section.ReadKnown({{"verify", &mail->verify, kAnyText, ""}}));
  }
  const std::vector<std::string> senders = MailAddresses(from);
  if (senders.empty()) return section.Error("from", Msg("has no address"));
  mail->from = senders.back();
  if (const size_t open = from.rfind('<'); open != std::string::npos) {
    mail->from_name = Without(from.substr(0, open), " \"");
  }
  mail->authorities = BesideFile(mail->authorities, file);
  return {};
}

void NoteFaultsOfSender(const ConfigSection& section, const MailConfig& mail,
                        NotifierConfig* config) {
  if (mail.user.empty() != mail.password.empty()) {
    config->faults.push_back(section.Error(mail.user.empty() ? "user" : "password",
                                           Msg("is missing: a login needs user and password")));
  }
  if (!mail.verify && !mail.authorities.empty()) {
    config->faults.push_back(
        section.Error("authorities", Msg("is not used"), Msg("remove verify = false")));
  }
}

// The receivers of offices share one login, so that a new password is entered once.
bool SharesSender(const ConfigSection& section) {
  const auto has = [&section](const char* key) { return !section.Json(key).empty(); };
  return has("logs") &&
         std::ranges::none_of(
             std::array{"from", "server", "user", "password", "verify", "authorities"}, has);
}

// `sender` is this section, or the one whose sender it shares.
Status ReadMail(const ConfigSection& section, const ConfigSection& sender, const std::string& file,
                Language language, NotifierConfig* config) {
  MailConfig mail{.language = language};
  std::vector<std::string> to;
  RETURN_IF_ERROR(ReadSender(sender, file, &mail));
  RETURN_IF_ERROR(ReadList(section, "to", &to));
  ReadLanguage(section.Json("language").empty() ? sender : section, &mail.language, config);
  for (const std::string& text : to) {
    for (std::string& address : MailAddresses(text)) {
      if (std::ranges::count(mail.to, address) == 0) mail.to.push_back(std::move(address));
    }
  }
  if (&sender == &section) NoteFaultsOfSender(section, mail, config);
  if (mail.to.empty()) {
    config->faults.push_back(section.Error("to", Msg("has no address"),
                                           Msg("write e.g. to = [\"lpse@tebokab.go.id\"]")));
  } else if (ReadReceiverLogs(section, &mail.logs, config)) {
    config->mails.push_back(std::move(mail));
  }
  return {};
}

// False: one of them cannot be sent.
bool ReadHeaders(const nlohmann::json& table, WebhookConfig* hook) {
  constexpr size_t kHeaderNameBytesMax = 256;
  if (!table.is_object()) return false;
  for (const auto& [name, value] : table.items()) {
    const std::string text = value.is_string() ? Without(value.get<std::string>(), " ") : "";
    if (!IsPlainName(name, kHeaderNameBytesMax) || text.empty() || HasControlCharacter(text))
      return false;
    hook->headers[name] = text;
  }
  return true;
}

Status ReadWebhook(const ConfigSection& section, Language language, NotifierConfig* config) {
  WebhookConfig hook{.language = language};
  RETURN_IF_ERROR(section.ReadKnown({{"name", &hook.name, kAnyText, "", "Mattermost"},
                                     {"url", &hook.url, kAnyText, "", "https://…"},
                                     {"text_key", &hook.text_key, kNotEmpty, ""}}));
  ReadLanguage(section, &hook.language, config);
  if (const std::string fields = section.Json("fields"); !fields.empty()) hook.fields = fields;
  if (!hook.fields.starts_with('{')) {
    return section.Error("fields", Msg("must be a table"),
                         Msg("write e.g. fields = {chat_id = \"-100\"}"));
  }
  const std::string headers = section.Json("headers");
  if (!headers.empty() && !ReadHeaders(ParseJson(headers), &hook)) {
    // The error quotes nothing, because even a name may be a misplaced token.
    config->faults.push_back(section.Error(
        "headers", Msg("must be a table of HTTP header names, each with one line of text"),
        Msg("write e.g. headers = {Authorization = \"TOKEN\"}")));
  } else if (ReadReceiverLogs(section, &hook.logs, config)) {
    config->webhooks.push_back(std::move(hook));
  }
  return {};
}

// Even if the key is mistyped.
bool NamesLogs(const ConfigSection& section) {
  return std::ranges::any_of(section.Texts(), [](const auto& key) {
    return strncasecmp(key.first.c_str(), "log", 3) == 0 && key.first != "login";
  });
}

// In a file with the receivers of offices, an unknown key may be a mistyped `logs`. And the mistake
// in one office's section must not silence the others.
Status ReadReceivers(const ConfigFile& parsed, const std::string& file, Language language,
                     NotifierConfig* config) {
  const std::vector<ConfigSection>&mails = parsed.All("mail"), &hooks = parsed.All("webhook");
  const bool has_offices =
      std::ranges::any_of(mails, NamesLogs) || std::ranges::any_of(hooks, NamesLogs);
  // `has_offices`: some receivers are limited to their own logs. A section with an unknown key and
  // no `logs` is then skipped, because it would hear of all offices.
  const auto is_usable = [&](const ConfigSection& section, NotifierSection kind) {
    return !NoteUnknownKeys(section, kind, config) || !has_offices || !section.Json("logs").empty();
  };
  const auto go_on = [&](const Status& read) {
    if (has_offices && !read.ok()) config->faults.push_back(read);
    return has_offices ? Status() : read;
  };
  const auto own = std::ranges::find_if_not(mails, NamesLogs);
  for (const ConfigSection& section : mails) {
    if (!is_usable(section, NotifierSection::kMail)) continue;
    const ConfigSection& sender = own != mails.end() && SharesSender(section) ? *own : section;
    RETURN_IF_ERROR(go_on(ReadMail(section, sender, file, language, config)));
  }
  for (const ConfigSection& section : hooks) {
    if (!is_usable(section, NotifierSection::kWebhook)) continue;
    RETURN_IF_ERROR(go_on(ReadWebhook(section, language, config)));
  }
  return {};
}

Status ReadWatched(const ConfigSection& top, NotifierConfig* config) {
  std::vector<std::string> nodes;
  RETURN_IF_ERROR(top.ReadKnown({{"site", &config->site, kAnyText, ""},
                                 {"certificate", &config->certificate, kAnyText, ""},
                                 {"authorities", &config->authorities, kAnyText, ""}}));
  RETURN_IF_ERROR(ReadList(top, "nodes", &nodes));
  RETURN_IF_ERROR(ReadList(top, "logs", &config->logs));
  if (!nodes.empty()) config->nodes.clear();
  for (const std::string& text : nodes) {
    for (std::string& address : NodeAddresses(text)) config->nodes.push_back(std::move(address));
  }
  if (config->site.empty())
    return top.Error("site", Msg("is missing"), Msg("write e.g. site = \"tebo\""));
  if (config->nodes.empty()) {
    return top.Error("nodes", Msg("is missing"),
                     Msg("write e.g. nodes = \"10.1.0.5:7401,10.2.0.5:7401\""));
  }
  if (top.Json("logs") == "[]") {
    config->faults.push_back(
        top.Error("logs", Msg("is empty"), Msg("leave it out to watch all logs")));
  }
  return {};
}

}  // namespace

HostPort MailConfig::Address() const {
  constexpr uint16_t kPlainPort = 25;
  const Result<HostPort> parsed = ParseHostPort(server);
  return parsed.ok() ? *parsed : HostPort{server, kPlainPort};
}

bool MailConfig::IsLocalWithoutLogin() const { return user.empty() && IsLoopback(Address().host); }

std::vector<std::string> NodeAddresses(const std::string& text) {
  std::string spaced = text;
  std::ranges::replace(spaced, ',', ' ');
  std::istringstream words(spaced);
  std::vector<std::string> addresses;
  for (std::string word; words >> word;) addresses.push_back(word);
  return addresses;
}

Result<NotifierConfig> ParseConfig(std::string_view text, const std::string& file,
                                   NotifierConfig defaults, Language language) {
  ASSIGN_OR_RETURN(const ConfigFile parsed,
                   ConfigFile::Parse(text, file, {kTopOfFile, "[[mail]]", "[[webhook]]"}));
  NotifierConfig config = std::move(defaults);
  const ConfigSection top = parsed.One("");
  NoteUnknownKeys(top, NotifierSection::kTop, &config);
  ReadLanguage(top, &language, &config);
  RETURN_IF_ERROR(ReadWatched(top, &config));
  RETURN_IF_ERROR(ReadReceivers(parsed, file, language, &config));
  if (config.faults.empty() && config.mails.empty() && config.webhooks.empty()) {
    config.faults.emplace_back(Code::kInvalid, Msg("{}: nobody is notified", {file}),
                               Msg("add a section [[mail]] or [[webhook]]"));
  }
  return config;
}

}  // namespace kembar::notify
