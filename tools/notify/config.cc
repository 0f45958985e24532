// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/config.h"

#include <algorithm>
#include <sstream>

#include "node/service/config_file.h"
#include "replicator/base/config_text.h"

namespace kembar::notify {
namespace {

// An unknown key does not keep the known ones from being used.
void NoteUnknownKeys(const ConfigSection& section, const std::vector<std::string_view>& known,
                     Config* config) {
  for (const auto& entry : section.Texts()) {
    const std::string& name = entry.first;
    if (std::ranges::count(known, name) > 0) continue;
    config->faults.push_back(
        section.Error(name, Msg("unknown key or section"), DidYouMean(name, known)));
  }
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

void ReadLanguage(const ConfigSection& section, Language* language, Config* config) {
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

Status ReadMail(const ConfigSection& section, const std::string& file, Language language,
                Config* config) {
  NoteUnknownKeys(section,
                  {"from", "to", "server", "user", "password", "verify", "authorities", "language"},
                  config);
  Mail mail{.language = language};
  std::string from;
  std::vector<std::string> to;
  RETURN_IF_ERROR(section.ReadKnown({{"from", &from, kAnyText, "", "kembar@tebokab.go.id"},
                                     {"server", &mail.server, kAnyText, ""},
                                     {"user", &mail.user, kAnyText, ""},
                                     {"password", &mail.password, kAnyText, ""},
                                     {"verify", &mail.verify, kAnyText, ""},
                                     {"authorities", &mail.authorities, kAnyText, ""}}));
  RETURN_IF_ERROR(ReadList(section, "to", &to));
  ReadLanguage(section, &mail.language, config);
  const std::vector<std::string> senders = MailAddresses(from);
  if (senders.empty()) return section.Error("from", Msg("has no address"));
  mail.from = senders.back();
  if (const size_t open = from.rfind('<'); open != std::string::npos) {
    mail.from_name = Without(from.substr(0, open), " \"");
  }
  mail.authorities = BesideFile(mail.authorities, file);
  for (const std::string& text : to) {
    for (std::string& address : MailAddresses(text)) {
      if (std::ranges::count(mail.to, address) == 0) mail.to.push_back(std::move(address));
    }
  }
  if (mail.user.empty() != mail.password.empty()) {
    config->faults.push_back(section.Error(mail.user.empty() ? "user" : "password",
                                           Msg("is missing: a login needs user and password")));
  }
  if (!mail.verify && !mail.authorities.empty()) {
    config->faults.push_back(
        section.Error("authorities", Msg("is not used"), Msg("add verify = true")));
  }
  if (section.Json("verify").empty()) {
    config->warnings.push_back(
        section.Error("verify",
                      Msg("is missing, so the mail server's certificate is not checked, and a "
                          "password may be sent in clear"),
                      Msg("add verify = true")));
  }
  if (mail.to.empty()) {
    config->faults.push_back(section.Error("to", Msg("has no address"),
                                           Msg("write e.g. to = [\"lpse@tebokab.go.id\"]")));
  } else {
    config->mails.push_back(std::move(mail));
  }
  return {};
}

Status ReadWebhook(const ConfigSection& section, Language language, Config* config) {
  NoteUnknownKeys(section, {"name", "url", "fields", "language"}, config);
  Webhook hook{.language = language};
  RETURN_IF_ERROR(section.ReadKnown({{"name", &hook.name, kAnyText, "", "Mattermost"},
                                     {"url", &hook.url, kAnyText, "", "https://…"}}));
  ReadLanguage(section, &hook.language, config);
  if (const std::string fields = section.Json("fields"); !fields.empty()) hook.fields = fields;
  if (!hook.fields.starts_with('{')) {
    return section.Error("fields", Msg("must be a table"),
                         Msg("write e.g. fields = {chat_id = \"-100\"}"));
  }
  config->webhooks.push_back(std::move(hook));
  return {};
}

Status ReadWatched(const ConfigSection& top, Config* config) {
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

std::vector<std::string> NodeAddresses(const std::string& text) {
  std::string spaced = text;
  std::ranges::replace(spaced, ',', ' ');
  std::istringstream words(spaced);
  std::vector<std::string> addresses;
  for (std::string word; words >> word;) addresses.push_back(word);
  return addresses;
}

Result<Config> ParseConfig(std::string_view text, const std::string& file, Config defaults,
                           Language language) {
  ASSIGN_OR_RETURN(const ConfigFile parsed,
                   ConfigFile::Parse(text, file, {kTopOfFile, "[[mail]]", "[[webhook]]"}));
  Config config = std::move(defaults);
  const ConfigSection top = parsed.One("");
  NoteUnknownKeys(
      top, {"site", "nodes", "logs", "certificate", "authorities", "language", "mail", "webhook"},
      &config);
  ReadLanguage(top, &language, &config);
  RETURN_IF_ERROR(ReadWatched(top, &config));
  for (const ConfigSection& section : parsed.All("mail")) {
    RETURN_IF_ERROR(ReadMail(section, file, language, &config));
  }
  for (const ConfigSection& section : parsed.All("webhook")) {
    RETURN_IF_ERROR(ReadWebhook(section, language, &config));
  }
  if (config.faults.empty() && config.mails.empty() && config.webhooks.empty()) {
    config.faults.emplace_back(Code::kInvalid, Msg("{}: nobody is notified", {file}),
                               Msg("add a section [[mail]] or [[webhook]]"));
  }
  return config;
}

}  // namespace kembar::notify
