// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/own_uploads.h"

#include <filesystem>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/common/settings/application.h"
#include "tools/common/target/uploads_mark.h"

namespace kembar::admin {

Status RestoreNewestCanary(restore::LogReader* log, documents::Fetcher* fetcher,
                           const std::string& dir, const documents::RestoreRules& rules) {
  ASSIGN_OR_RETURN(const auto newest, log->Get(kNoPackage, DocumentItem(kCanaryFile), {}));
  if (!newest) return {};
  ASSIGN_OR_RETURN(const Document canary, DecodeDocument(newest->payload));
  if (canary.path != kCanaryFile) return {};
  const documents::PlacedDocument placed{kNoPackage, newest->index, canary, newest->time_us};
  documents::RestoreRules only_if_older = rules;
  only_if_older.overwrite = false;
  return documents::RestoreDocuments(fetcher, {placed}, dir, only_if_older,
                                     [](uint64_t, uint64_t) {})
      .status();
}

void MarkUploadsAgain(const client::LogHandle& handle, const std::string& dir) {
  const Result<Application> installed = CompleteApplication({});
  std::error_code error;
  if (installed.ok() && !std::filesystem::equivalent(installed->dir, dir, error)) return;
  const Status marked = installed.ok() ? MarkUploads(dir, handle.log()) : installed.status();
  if (!marked.ok()) handle.audience()->Warn(marked);
}

}  // namespace kembar::admin
