// SPDX-License-Identifier: Apache-2.0
#include "tools/site/this_server.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <sstream>

#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/program.h"
#include "node/transfer/transfer.h"
#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"

namespace kembar::admin {

Result<std::string> OutputOf(const Program& program) {
  ASSIGN_OR_RETURN(const ProgramEnd ended, RunProgram(program));
  if (ended.failure.empty()) return ended.output;
  std::string text = ended.failure + "\n" + ended.output + ended.errors;
  absl::StripTrailingAsciiWhitespace(&text);
  return Status(Code::kIo,
                Msg("{}: {}", {program.words.front(), text.substr(text.rfind('\n') + 1)}));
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
    if (words[i] == "--check" || words[i] == "--print-config" || words[i] == "--guard" ||
        words[i].starts_with("--removal"))
      return {};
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

Result<std::string> FetchPage(const std::string& address, const std::string& path) {
  constexpr long kPatienceS = 10;
  ASSIGN_OR_RETURN(const HostPort where, ParseHostPort(address));
  // A daemon that listens on all addresses is asked on loopback.
  Transfer transfer(
      "http://" + JoinHostPort(IsWildcard(where.host) ? "localhost" : where.host, where.port) +
          path,
      "http");
  transfer.Set(CURLOPT_PROXY, "");
  transfer.Set(CURLOPT_TIMEOUT, kPatienceS);
  std::string page;
  transfer.KeepAnswer(&page, size_t{16} << 20);
  if (transfer.Run() == CURLE_OK) return page;
  return Status(Code::kUnavailable, Msg("{} does not answer", {address}));
}

}  // namespace kembar::admin
