// SPDX-License-Identifier: Apache-2.0
#include "tools/site/protect.h"

#include <unistd.h>

#include <filesystem>

#include "node/service/host.h"
#include "tools/documents/tree.h"
#include "tools/postgres/connection.h"
#include "tools/site/first_copy.h"
#include "tools/site/local_postgres.h"
#include "tools/site/mappings.h"
#include "tools/status/log_view.h"

namespace kembar::admin {
namespace {

Result<CopyAmount> MeasureCopy(const Protection& protection) {
  CopyAmount amount;
  if (protection.postgres) {
    amount.rows = protection.postgres->rows;
    // A table that was never vacuumed has no size in the statistics.
    amount.row_bytes = std::max(protection.postgres->bytes, 100 * amount.rows);
  }
  if (protection.recorded.documents.empty()) return amount;
  ASSIGN_OR_RETURN(const documents::Tree tree,
                   documents::Tree::Open(protection.recorded.documents));
  for (const auto& [path, facts] : tree.Scan("", {}).files) {
    ++amount.files;
    amount.file_bytes += facts.size;
  }
  return amount;
}

Status StartAgent() {
  RETURN_IF_ERROR(RunToEnd({"systemctl", "enable", "kembar-agent"}));
  // A restart would interrupt a copy that is running.
  return RunToEnd({"systemctl", "start", "kembar-agent"})
      .Prepend(Msg("the agent has not started"))
      .WithHint(Msg("kembarctl doctor"));
}

}  // namespace

Status CanProtect() {
  if (::geteuid() != 0)
    return {Code::kDenied, Msg("only root can do this"), Msg("sudo kembarctl protect")};
  if (!InstalledProgram("kembar-agent").starts_with('/')) {
    return {Code::kNotFound, Msg("kembar-agent is not installed on this server"),
            Msg("install its package")};
  }
  if (HasSystemd()) return {};
  return {Code::kPrecondition, Msg("systemd does not run on this server"),
          Msg("type what kembarctl doctor says, and start kembar-agent yourself")};
}

Result<bool> LogHasSources(const client::LogHandle& handle) {
  RETURN_IF_ERROR(handle.Open());
  return !MakeLogView(handle.cluster()->nodes(), handle.log()).sources.empty();
}

Result<Recorded> KeepAgentFile(const AgentFile& file, const Recorded& given) {
  std::map<std::string, std::string> dsn = postgres::KeywordsOf(file.dsn);
  const auto differs = [](const std::string& wanted, const std::string& has) {
    return !wanted.empty() && wanted != (has.empty() ? kNothingOfIt : has);
  };
  if (differs(given.database, dsn["dbname"]) || differs(given.documents, file.documents)) {
    return Status(Code::kExists, Msg("{} names another database or folder", {AgentFilePath()}),
                  Msg("edit that file, or type kembarctl protect without options"));
  }
  dsn.emplace("host", kSocketDir);
  dsn.emplace("port", kUsualPostgresPort);
  dsn.emplace("user", kServiceUserName);
  std::error_code error;
  const bool usual = std::filesystem::equivalent(dsn["host"], SocketDirOf(dsn["port"]), error) &&
                     dsn["user"] == kServiceUserName;
  return Recorded{usual ? dsn["dbname"] : "", file.documents, dsn["port"]};
}

Status Protect(const Protection& protection, Audience* audience) {
  const Recorded& recorded = protection.recorded;
  if (protection.writes_agent_file) RETURN_IF_ERROR(ChangeRecorded(kConfigDir, recorded));
  if (protection.postgres) {
    RETURN_IF_ERROR(FollowPlan({recorded.database, recorded.port}, *protection.postgres,
                               protection.plan, audience));
  }
  if (protection.proposes_mapping) ProposeForAgent(AgentFilePath(), audience);
  ASSIGN_OR_RETURN(const CopyAmount amount, MeasureCopy(protection));
  RETURN_IF_ERROR(StartAgent());
  ASSIGN_OR_RETURN(const AgentFile file, ReadAgentFile(AgentFilePath()));
  if (file.http.empty()) {
    return Status(Code::kPrecondition,
                  Msg("the agent runs, but it cannot be asked for its progress"),
                  Msg("set http in {}, or see kembarctl status", {AgentFilePath()}));
  }
  audience->Note(Msg("The agent runs. It goes on with the first copy if you press Ctrl-C."));
  return WatchFirstCopy(file.http, amount, audience).status();
}

}  // namespace kembar::admin
