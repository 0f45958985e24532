// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/this_server.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <filesystem>

#include "node/transfer/transfer.h"
#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"

namespace kembar::office {

Result<std::string> OutputOf(const Program& program) {
  ASSIGN_OR_RETURN(const ProgramEnd ended, RunProgram(program));
  if (ended.failure.empty()) return ended.output;
  std::string text = ended.failure + "\n" + ended.output + ended.errors;
  absl::StripTrailingAsciiWhitespace(&text);
  return Status(Code::kIo,
                Msg("{}: {}", {program.argv.front(), text.substr(text.rfind('\n') + 1)}));
}

bool HasSystemd() {
  std::error_code error;
  return std::filesystem::exists("/run/systemd/system", error);
}

int DaemonProcess(const std::string& program, const std::string& config) {
  for (const common::RunningDaemon& one : common::RunningDaemons(program)) {
    if (std::error_code error; std::filesystem::equivalent(one.config, config, error))
      return one.process;
  }
  return 0;
}

bool DaemonRunsIn(const std::string& program, const std::string& dir) {
  return std::ranges::any_of(
      common::RunningDaemons(program), [&dir](const common::RunningDaemon& one) {
        std::error_code error;
        return std::filesystem::equivalent(
            std::filesystem::path(one.Sees(one.config)).parent_path(), dir, error);
      });
}

Result<std::string> FetchPage(const std::string& address, const std::string& path) {
  constexpr long kPatienceS = 10;
  ASSIGN_OR_RETURN(const HostPort where, ParseHostPort(address));
  // A daemon that listens on all addresses is asked on loopback.
  CurlTransfer transfer(
      "http://" + JoinHostPort(IsWildcard(where.host) ? "localhost" : where.host, where.port) +
          path,
      "http");
  transfer.Set(CURLOPT_PROXY, "");
  transfer.Set(CURLOPT_TIMEOUT, kPatienceS);
  std::string page;
  transfer.KeepAnswer(&page, size_t{16} << 20);
  if (transfer.Run() == CURLE_OK) return page;
  return Status(Code::kUnavailable, Msg("{} is not responding: {}", {address, transfer.Failure()}));
}

}  // namespace kembar::office
