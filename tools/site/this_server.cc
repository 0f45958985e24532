// SPDX-License-Identifier: Apache-2.0
#include "tools/site/this_server.h"

#include <absl/strings/ascii.h>
#include <libpq-fe.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>
#include <sstream>

#include "node/service/config_file.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/program.h"
#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"

namespace kembar::ctl {
namespace {

// Connects to a daemon. Each later read or write waits for at most ten seconds.
Fd DialDaemon(const HostPort& address) {
  addrinfo wanted = {};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const char* const host = IsWildcard(address.host) ? nullptr : address.host.c_str();  // loopback
  if (::getaddrinfo(host, std::to_string(address.port).c_str(), &wanted, &found) != 0) return Fd();
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, ::freeaddrinfo);
  const timeval patience = {.tv_sec = 10, .tv_usec = 0};
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    Fd socket(::socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const auto limit = [&](int option) {
      return ::setsockopt(socket.get(), SOL_SOCKET, option, &patience, sizeof patience) == 0;
    };
    if (limit(SO_RCVTIMEO) && limit(SO_SNDTIMEO) &&
        ::connect(socket.get(), one->ai_addr, one->ai_addrlen) == 0) {
      return socket;
    }
  }
  return Fd();
}

}  // namespace

Result<std::string> OutputOf(const Program& program) {
  ASSIGN_OR_RETURN(const ProgramEnd ended, RunProgram(program));
  if (ended.failure.empty()) return ended.output;
  std::string text = ended.failure + "\n" + ended.output + ended.errors;
  absl::StripTrailingAsciiWhitespace(&text);
  return Status(Code::kIo, program.words.front() + ": " + text.substr(text.rfind('\n') + 1));
}

bool HasSystemd() {
  std::error_code error;
  return std::filesystem::exists("/run/systemd/system", error);
}

std::optional<std::string> ConfigOfDaemon(const std::vector<std::string>& words,
                                          const std::string& program) {
  if (words.empty() || std::filesystem::path(words.front()).filename() != program) return {};
  constexpr std::string_view kJoined = "--config=";
  std::optional<std::string> config;
  for (size_t i = 1; i < words.size(); ++i) {
    if (words[i] == "--check" || words[i] == "--print-config" || words[i] == "--guard") return {};
    if (words[i - 1] == "--config") config = words[i];
    if (words[i].starts_with(kJoined)) config = words[i].substr(kJoined.size());
  }
  return config;
}

int DaemonProcess(const std::string& program, const std::string& config) {
  std::error_code error;
  for (const auto& process : std::filesystem::directory_iterator("/proc", error)) {
    std::istringstream line(ContentOrNothing(process.path() / "cmdline"));
    std::vector<std::string> words;
    for (std::string word; std::getline(line, word, '\0');) words.push_back(word);
    const std::optional<std::string> its = ConfigOfDaemon(words, program);
    // An absolute path replaces what stands before it.
    int id = 0;
    if (its && std::filesystem::equivalent(process.path() / "cwd" / *its, config, error) &&
        ReadNumber(process.path().filename().string(), &id)) {
      return id;
    }
  }
  return 0;
}

std::map<std::string, std::string> KeywordsOf(const std::string& dsn) {
  std::map<std::string, std::string> keywords;
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(dsn.c_str(), nullptr), PQconninfoFree);
  for (const PQconninfoOption* one = options.get(); one != nullptr && one->keyword != nullptr;
       ++one) {
    if (one->val != nullptr) keywords[one->keyword] = one->val;
  }
  return keywords;
}

Result<AgentFile> ReadAgentFile(const std::string& file) {
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  ASSIGN_OR_RETURN(const ConfigFile config,
                   ConfigFile::Parse(text, file,
                                     {"[agent]", "[tls]", "[postgres]", "[documents]", "[sink]",
                                      "[documents_sink]"}));
  return AgentFile{.text = text,
                   .http = config.One("agent").Texts()["http"],
                   .dsn = config.One("postgres").Texts()["dsn"],
                   .documents = config.One("documents").Texts()["dir"],
                   .mapping = config.One("postgres").Texts()["mapping"],
                   .documents_mapping = config.One("documents").Texts()["mapping"]};
}

Result<std::string> FetchPage(const std::string& address, const std::string& path) {
  ASSIGN_OR_RETURN(const HostPort where, ParseHostPort(address));
  Status silent(Code::kUnavailable, address + " does not answer");
  const Fd socket = DialDaemon(where);
  const std::string request =
      "GET " + path + " HTTP/1.1\r\nHost: " + address + "\r\nConnection: close\r\n\r\n";
  if (::send(socket.get(), request.data(), request.size(), MSG_NOSIGNAL) != std::ssize(request)) {
    return silent;
  }
  constexpr size_t kPageBytesMax = size_t{16} << 20;
  std::string answer;
  std::array<char, 16'384> buffer{};
  while (true) {
    const ssize_t got = ::read(socket.get(), buffer.data(), buffer.size());
    if (got < 0 || answer.size() > kPageBytesMax) return silent;
    if (got == 0) break;
    answer.append(buffer.data(), static_cast<size_t>(got));
  }
  constexpr std::string_view kEndOfHead = "\r\n\r\n";
  const size_t head = answer.find(kEndOfHead);
  if (head == answer.npos) return silent;
  return answer.substr(head + kEndOfHead.size());
}

}  // namespace kembar::ctl
