// SPDX-License-Identifier: Apache-2.0
// survey.h — collects the facts from which replicator/health/space/space_plan.h decides whether a
// copy fits. It changes nothing.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/health/space/space_plan.h"
#include "tools/common/client/cluster.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::common {

class SpaceSurvey {
 public:
  // Takes the free space of the log's members from `cluster`, which was refreshed, and must outlive
  // this.
  static Result<SpaceSurvey> Begin(client::Cluster* cluster, const std::string& log);

  // Whether the log lacks the initial sync of this source. A source without a name, such as
  // "postgres/", stands for any of its kind.
  bool LacksInitialSync(const std::string& source) const;

  // `wal_dir` is a directory on the disk of the server's WAL.
  Status AddPostgres(postgres::Connection* connection, const std::string& wal_dir);
  Status AddDatabase(postgres::Connection* connection, const PostgresConfig& config);
  Status AddUploads(const files::SourceOptions& options);

  const SpaceFacts& facts() const { return facts_; }
  uint64_t directories() const { return directories_; }  // of the uploads

 private:
  SpaceSurvey(client::Cluster* cluster, const client::NodeView* reader, const v1::LogStatus* log)
      : cluster_(cluster), reader_(reader), log_(log) {}

  client::Cluster* cluster_;
  const client::NodeView* reader_;
  const v1::LogStatus* log_;
  SpaceFacts facts_;
  uint64_t directories_ = 0;
};

}  // namespace kembar::common
