// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/post.h"

#include <netdb.h>
#include <strings.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>

#include "node/transfer/transfer.h"
#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/base/json.h"

namespace kembar::notify {
namespace {

constexpr long kConnectS = 20;
constexpr long kTransferS = 40;
constexpr size_t kReasonBytesMax = 200;

void SetPatience(CurlTransfer* transfer) {
  transfer->Set(CURLOPT_CONNECTTIMEOUT, kConnectS);
  transfer->Set(CURLOPT_TIMEOUT, kTransferS);
}

// The talk with a mail server. libcurl says only whether any recipient was taken, so the server's
// answers are read here.
struct MailTalk {
  std::string_view unsent;
  std::vector<Refusal> refusals = {};  // one for each recipient so far; no reason: it was taken
  bool asks_recipient = false;
  Refusal last_refusal = {};
  bool continues = false;  // that refusal has a further line
  bool logs_in = false;    // it has begun a login

  static size_t Read(char* buffer, size_t size, size_t count, void* self) {
    MailTalk& talk = *static_cast<MailTalk*>(self);
    const size_t copied = talk.unsent.copy(buffer, size * count);
    talk.unsent.remove_prefix(copied);
    return copied;
  }

  static int Hear(CURL*, curl_infotype type, char* data, size_t size, void* self) {
    MailTalk& talk = *static_cast<MailTalk*>(self);
    const std::string_view line(data, size);
    if (type == CURLINFO_HEADER_OUT) {
      talk.asks_recipient = line.starts_with("RCPT TO:");
      if (talk.asks_recipient) talk.refusals.emplace_back();
      talk.logs_in = talk.logs_in || line.starts_with("AUTH ");
    } else if (type == CURLINFO_HEADER_IN && (line.starts_with('4') || line.starts_with('5'))) {
      constexpr size_t kCodeBytes = 3, kRefusalBytesMax = 1'000;
      const std::string text =
          PlainLine(line.substr(0, std::min(line.find_first_of("\r\n"), kRefusalBytesMax)));
      if (!talk.continues) {
        talk.last_refusal = {Msg("the mail server says: {}", {text}).English(),
                             line.starts_with('4')};
      } else if (text.size() > kCodeBytes && talk.last_refusal.reason.size() < kRefusalBytesMax) {
        talk.last_refusal.reason += " " + text.substr(kCodeBytes + 1);
      }
      talk.continues = text.size() > kCodeBytes && text[kCodeBytes] == '-';
      if (talk.asks_recipient) talk.refusals.back() = talk.last_refusal;
    }
    return 0;
  }
};

// The name with which this machine greets a mail server. Many refuse a name without a domain.
std::string GreetingName() {
  std::array<char, 256> name{};
  addrinfo wanted{};
  wanted.ai_flags = AI_CANONNAME;
  addrinfo* found = nullptr;
  std::string full;
  if (gethostname(name.data(), name.size() - 1) == 0) full = name.data();
  if (full.find('.') == std::string::npos &&
      getaddrinfo(name.data(), nullptr, &wanted, &found) == 0) {
    if (found->ai_canonname != nullptr) full = found->ai_canonname;
    freeaddrinfo(found);
  }
  return full.find('.') != std::string::npos ? full : "%5B127.0.0.1%5D";
}

std::string MailFailure(CURLcode code, const CurlTransfer& transfer, const MailTalk& talk,
                        const MailConfig& mail) {
  if (code == CURLE_PEER_FAILED_VERIFICATION && mail.IsLocalWithoutLogin() &&
      mail.authorities.empty()) {
    return Msg("{}; for a mail server on this machine, write verify = \"auto\"",
               {transfer.Failure()})
        .English();
  }
  if (code == CURLE_PEER_FAILED_VERIFICATION) {
    return Msg("{}; name the CA of the mail server with authorities = \"FILE\"",
               {transfer.Failure()})
        .English();
  }
  if (code == CURLE_USE_SSL_FAILED) {
    return Msg("the mail server offers no encryption; write verify = false to send the mail and "
               "the password in clear")
        .English();
  }
  if (code == CURLE_LOGIN_DENIED && !talk.logs_in) {
    return Msg("the mail server offers none of the logins PLAIN, LOGIN and CRAM-MD5").English();
  }
  const std::string& refusal = talk.last_refusal.reason;
  return refusal.empty() ? transfer.Failure() : transfer.Failure() + "; " + refusal;
}

bool IsFailedConnection(CURLcode code) {
  return code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT ||
         code == CURLE_SEND_ERROR || code == CURLE_RECV_ERROR || code == CURLE_GOT_NOTHING;
}

struct MailWay {
  HostPort server;
  bool needs_tls = false;
  const char* logins = "";  // libcurl takes the first that it likes, and never tries a second one
};

// Returns nothing if `may_decline` is set, and the server cannot go this way. It has then got
// neither the password nor the message.
std::optional<MailResult> PostMailBy(const MailWay& way, bool may_decline, const MailConfig& mail,
                                     const std::vector<std::string>& to,
                                     const std::string& message) {
  constexpr uint16_t kEncryptedPort = 465;
  const HostPort& server = way.server;
  MailTalk talk{.unsent = message};  // it outlives the transfer, which still talks when it ends
  CurlTransfer transfer((server.port == kEncryptedPort ? "smtps://" : "smtp://") +
                            JoinHostPort(server.host, server.port) + "/" + GreetingName(),
                        "smtp,smtps");
  SetPatience(&transfer);
  transfer.Set(CURLOPT_PROXY, "");
  transfer.Set(CURLOPT_USE_SSL, static_cast<long>(way.needs_tls ? CURLUSESSL_ALL : CURLUSESSL_TRY));
  transfer.Set(CURLOPT_SSL_VERIFYPEER, mail.verify ? 1L : 0L);
  transfer.Set(CURLOPT_SSL_VERIFYHOST, mail.verify ? 2L : 0L);
  if (mail.verify) transfer.Trust(mail.authorities);
  if (!mail.user.empty()) {
    transfer.Set(CURLOPT_USERNAME, mail.user.c_str());
    transfer.Set(CURLOPT_PASSWORD, mail.password.c_str());
    transfer.Set(CURLOPT_LOGIN_OPTIONS, way.logins);
    transfer.Set(CURLOPT_SASL_IR, 1L);
  }
  transfer.Set(CURLOPT_MAIL_FROM, mail.from.c_str());
  transfer.SetList(CURLOPT_MAIL_RCPT, to);
  transfer.Set(CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L);
  transfer.Set(CURLOPT_UPLOAD, 1L);
  transfer.Set(CURLOPT_READFUNCTION, &MailTalk::Read);
  transfer.Set(CURLOPT_READDATA, &talk);
  transfer.Set(CURLOPT_DEBUGFUNCTION, &MailTalk::Hear);
  transfer.Set(CURLOPT_DEBUGDATA, &talk);
  transfer.Set(CURLOPT_VERBOSE, 1L);
  const CURLcode code = transfer.Run();
  const bool denied = code == CURLE_LOGIN_DENIED;
  if (may_decline && !talk.logs_in && (denied || code == CURLE_USE_SSL_FAILED)) return std::nullopt;
  const bool for_now = talk.last_refusal.for_now, refused = !talk.last_refusal.reason.empty();
  MailResult posted{.failed = {}, .login_refused = denied && talk.logs_in && refused && !for_now};
  for (size_t i = 0; i < to.size(); ++i) {
    if (i < talk.refusals.size() && !talk.refusals[i].reason.empty()) {
      posted.failed[to[i]] = talk.refusals[i];
    } else if (code != CURLE_OK) {
      posted.failed[to[i]] = {MailFailure(code, transfer, talk, mail), for_now,
                              !refused && IsFailedConnection(code)};
    }
  }
  return posted;
}

// Telegram says "description", Fonnte "reason", and most others "message" or "error".
std::string ReasonInJson(const nlohmann::json& json) {
  const auto error = json.find("error");
  for (const nlohmann::json* object : {&json, error == json.end() ? &json : &*error}) {
    for (const char* name : {"description", "reason", "message", "error"}) {
      const auto found = object->find(name);
      if (found == object->end() || !found->is_string()) continue;
      if (auto text = found->get<std::string>(); !text.empty()) return text;
    }
  }
  return {};
}

// Gateways for WhatsApp answer with status 200 even if they refuse a message.
bool IsRefusalInJson(const nlohmann::json& json) {
  return std::ranges::any_of(std::array{"status", "success", "ok"}, [&json](const char* name) {
    return json.contains(name) && json.at(name) == false;
  });
}

// A server may repeat the address or a header. Short parts, such as "api", are no secret.
std::string WithoutSecretsOf(const WebhookConfig& hook, std::string text) {
  constexpr size_t kSecretBytesMin = 6;
  std::vector<std::string> secrets;
  const auto add_parts = [&secrets](const std::string& whole, const char* separators) {
    for (size_t at = 0; at < whole.size();) {
      const size_t end = std::min(whole.find_first_of(separators, at), whole.size());
      if (end - at >= kSecretBytesMin) secrets.push_back(whole.substr(at, end - at));
      at = end + 1;
    }
  };
  const std::string& url = hook.url;
  const size_t path = url.find_first_of("/?", url.find("//") + 2);
  if (path != std::string::npos && path + 1 < url.size()) secrets.push_back(url.substr(path));
  add_parts(url, "/?&=:@#");
  for (const auto& [name, value] : hook.headers) {
    secrets.push_back(value.substr(value.rfind(' ') + 1));  // without a word such as "Bearer"
    add_parts(value, "/?&=:@# .,;+\"\\");
  }
  std::ranges::sort(secrets, std::greater(), &std::string::size);
  for (const std::string& secret : secrets) {
    for (size_t at = 0; (at = text.find(secret, at)) != std::string::npos; at += 3) {
      text.replace(at, secret.size(), "...");
    }
  }
  return text;
}

}  // namespace

// Many servers offer CRAM-MD5 although they cannot check it. So it is used only where the password
// would cross a network in clear, or where the server offers nothing else.
MailResult PostMail(const MailConfig& mail, const std::vector<std::string>& to,
                    const std::string& message) {
  const HostPort server = mail.Address();
  const bool here = IsLoopback(server.host);
  const bool needs_tls = mail.verify && !mail.IsLocalWithoutLogin();
  std::optional<MailResult> posted;
  if (!mail.user.empty()) {
    posted =
        PostMailBy({server, needs_tls || !here, "AUTH=PLAIN;AUTH=LOGIN"}, true, mail, to, message);
  }
  if (!posted) {
    posted = PostMailBy({server, needs_tls, "AUTH=CRAM-MD5;AUTH=PLAIN;AUTH=LOGIN"}, false, mail, to,
                        message);
  }
  return posted.value_or(MailResult());
}

std::string WebhookReason(const std::string& body, const WebhookConfig& hook) {
  std::string reason = ReasonInJson(ParseJson(body));
  const size_t first = body.find_first_not_of(" \t\r\n");
  if (reason.empty() && first != std::string::npos && body[first] != '<') reason = body;
  // Of a page, only the title is worth a line.
  constexpr std::string_view kTitle = "<title>";
  if (const size_t title = body.find(kTitle); reason.empty() && title != std::string::npos) {
    reason = body.substr(title + kTitle.size());
    reason.resize(std::min(reason.size(), reason.find('<')));
  }
  std::istringstream words(WithoutSecretsOf(hook, reason));
  std::string line;
  for (std::string word; words >> word;) line += (line.empty() ? "" : " ") + word;
  return PlainLine(line.substr(0, kReasonBytesMax));
}

std::optional<Refusal> PostWebhook(const WebhookConfig& hook, const std::string& text) {
  nlohmann::json json = ParseJson(hook.fields);
  if (!json.is_object()) return Refusal{Msg("its fields cannot be written as JSON").English()};
  json[hook.text_key] = text;
  const std::string body = JsonLine(json);
  std::string reply;
  CurlTransfer transfer(hook.url, "http,https");
  SetPatience(&transfer);
  transfer.Trust("");
  transfer.Set(CURLOPT_USERAGENT, "kembar-notify/" KEMBAR_VERSION);
  std::vector<std::string> headers = {"Content-Type: application/json", "Expect:"};
  for (const auto& [name, value] : hook.headers) {
    (strcasecmp(name.c_str(), "Content-Type") == 0 ? headers.front() : headers.emplace_back()) =
        name + ": " + value;
  }
  transfer.SetList(CURLOPT_HTTPHEADER, headers);
  transfer.Set(CURLOPT_POSTFIELDS, body.c_str());
  constexpr size_t kAnswerBytesMax = size_t{64} << 10;
  transfer.KeepAnswer(&reply, kAnswerBytesMax);
  if (const CURLcode code = transfer.Run(); code != CURLE_OK && !transfer.answer_too_long())
    return Refusal{.reason = transfer.Failure(), .unreached = IsFailedConnection(code)};
  const long answer = transfer.StatusCode();
  if (answer / 100 == 2 && !IsRefusalInJson(ParseJson(reply))) return std::nullopt;
  const std::string reason = WebhookReason(reply, hook);
  Msg more = reason.empty() ? Msg() : Msg::Plain(": " + reason);
  if (answer / 100 == 2) return Refusal{Msg("it refuses the message{}", {more}).English()};
  if (answer / 100 == 3) more = Msg(", which leads to another address");
  const bool for_now = answer == 408 || answer == 429 || answer / 100 == 5;
  return Refusal{Msg("it answers with HTTP status {}{}", {answer, more}).English(), for_now};
}

}  // namespace kembar::notify
