// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/own_uploads.h"

#include <filesystem>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/common/settings/application.h"
#include "tools/common/target/uploads_mark.h"

namespace kembar::ctl {

Status RestoreNewestCanary(history::LogReader* log, client::Fetcher* fetcher,
                           const std::string& dir, const restore::RestoreRules& rules) {
  ASSIGN_OR_RETURN(const auto newest, log->Get(kNoPackage, DocumentItem(kCanaryFile), {}));
  if (!newest) return {};
  ASSIGN_OR_RETURN(const Document canary, DecodeDocument(newest->payload));
  if (canary.path != kCanaryFile) return {};
  const files::PlacedDocument placed{kNoPackage, newest->index, canary, newest->time_us};
  restore::RestoreRules only_if_older = rules;
  only_if_older.overwrite = false;
  return restore::RestoreDocuments(fetcher, {placed}, dir, only_if_older, [](uint64_t, uint64_t) {})
      .status();
}

void MarkUploadsAgain(const client::LogHandle& handle, const std::string& dir) {
  const Result<common::Application> installed = common::CompleteApplication({});
  std::error_code error;
  if (installed.ok() && !std::filesystem::equivalent(installed->dir, dir, error)) return;
  const Status marked =
      installed.ok() ? common::MarkUploads(dir, handle.log()) : installed.status();
  if (!marked.ok()) handle.audience()->Warn(marked);
}

}  // namespace kembar::ctl
