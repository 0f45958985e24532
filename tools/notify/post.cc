// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/post.h"

#include <netdb.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <nlohmann/json.hpp>

#include "node/transfer/transfer.h"
#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"

namespace kembar::notify {
namespace {

constexpr long kConnectS = 20;
constexpr long kTransferS = 40;
constexpr size_t kReasonBytesMax = 200;

void SetPatience(Transfer* transfer) {
  transfer->Set(CURLOPT_CONNECTTIMEOUT, kConnectS);
  transfer->Set(CURLOPT_TIMEOUT, kTransferS);
}

// The talk with a mail server. libcurl says only whether any recipient was taken, so the server's
// answers are read here.
struct MailTalk {
  std::string_view unsent;
  std::vector<std::string> refusals = {};  // one for each recipient so far; empty: it was taken
  bool asks_recipient = false;
  std::string last_refusal = {};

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
    } else if (type == CURLINFO_HEADER_IN && (line.starts_with('4') || line.starts_with('5'))) {
      const size_t end = std::min(line.find_first_of("\r\n"), kReasonBytesMax);
      talk.last_refusal =
          Msg("the mail server says: {}", {PlainLine(line.substr(0, end))}).English();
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

std::string MailFailure(CURLcode code, const Transfer& transfer, const MailTalk& talk) {
  if (code == CURLE_PEER_FAILED_VERIFICATION) {
    return Msg("{}; name the authority of the mail server with authorities = \"FILE\"",
               {transfer.Failure()})
        .English();
  }
  if (code == CURLE_USE_SSL_FAILED) {
    return Msg("the mail server offers no encryption, which verify = true asks for").English();
  }
  return talk.last_refusal.empty() ? transfer.Failure()
                                   : transfer.Failure() + "; " + talk.last_refusal;
}

}  // namespace

std::map<std::string, std::string> PostMail(const Mail& mail, const std::vector<std::string>& to,
                                            const std::string& message) {
  constexpr uint16_t kPlainPort = 25, kEncryptedPort = 465;
  const Result<HostPort> parsed = ParseHostPort(mail.server);
  const HostPort server = parsed.ok() ? *parsed : HostPort{mail.server, kPlainPort};
  MailTalk talk{.unsent = message};  // it outlives the transfer, which still talks when it ends
  Transfer transfer((server.port == kEncryptedPort ? "smtps://" : "smtp://") +
                        JoinHostPort(server.host, server.port) + "/" + GreetingName(),
                    "smtp,smtps");
  SetPatience(&transfer);
  transfer.Set(CURLOPT_PROXY, "");
  // Without a password, a server on this machine needs no encryption.
  const bool needs_tls = mail.verify && (!mail.user.empty() || !IsLoopback(server.host));
  transfer.Set(CURLOPT_USE_SSL, static_cast<long>(needs_tls ? CURLUSESSL_ALL : CURLUSESSL_TRY));
  transfer.Set(CURLOPT_SSL_VERIFYPEER, mail.verify ? 1L : 0L);
  transfer.Set(CURLOPT_SSL_VERIFYHOST, mail.verify ? 2L : 0L);
  if (mail.verify) transfer.Trust(mail.authorities);
  if (!mail.user.empty()) {
    transfer.Set(CURLOPT_USERNAME, mail.user.c_str());
    transfer.Set(CURLOPT_PASSWORD, mail.password.c_str());
    transfer.Set(CURLOPT_LOGIN_OPTIONS, "AUTH=CRAM-MD5;AUTH=PLAIN;AUTH=LOGIN");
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
  std::map<std::string, std::string> failed;
  for (size_t i = 0; i < to.size(); ++i) {
    if (i < talk.refusals.size() && !talk.refusals[i].empty()) {
      failed[to[i]] = talk.refusals[i];
    } else if (code != CURLE_OK) {
      failed[to[i]] = MailFailure(code, transfer, talk);
    }
  }
  return failed;
}

Status PostWebhook(const Webhook& hook, const std::string& text) {
  nlohmann::json json = nlohmann::json::parse(hook.fields, nullptr, false);
  if (!json.is_object()) return {Code::kInvalid, Msg("its fields cannot be written as JSON")};
  json["text"] = text;
  const std::string body = json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  Transfer transfer(hook.url, "http,https");
  SetPatience(&transfer);
  transfer.Trust("");
  transfer.Set(CURLOPT_USERAGENT, "kembar-notify/" KEMBAR_VERSION);
  transfer.SetList(CURLOPT_HTTPHEADER, {"Content-Type: application/json", "Expect:"});
  transfer.Set(CURLOPT_POSTFIELDS, body.c_str());
  if (transfer.Run() != CURLE_OK) return {Code::kUnavailable, Msg::Plain(transfer.Failure())};
  const long answer = transfer.StatusCode();
  if (answer / 100 == 2) return {};
  return {Code::kUnavailable,
          Msg("it answers with HTTP status {}{}",
              {answer, answer / 100 == 3 ? Msg(", which leads to another address") : Msg()})};
}

}  // namespace kembar::notify
