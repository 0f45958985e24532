// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/own_uploads.h"

#include <filesystem>

#include "replicator/schema/items.h"
#include "tools/settings/application.h"
#include "tools/target/uploads_mark.h"

namespace kembar::admin {

Status TakeNewestCanary(restore::LogReader* log, std::vector<documents::PlacedDocument>* files) {
  for (documents::PlacedDocument& placed : *files) {
    if (placed.document.path != kCanaryFile) continue;
    ASSIGN_OR_RETURN(const auto newest, log->Get(placed.package, DocumentItem(kCanaryFile), {}));
    if (!newest) continue;
    const Result<Document> canary = DecodeDocument(newest->payload);
    if (canary.ok() && canary->path == kCanaryFile)
      placed = {placed.package, newest->index, *canary, newest->time_us};
  }
  return {};
}

void MarkUploadsAgain(const client::LogHandle& handle, const std::string& dir) {
  const Result<Application> installed = CompleteApplication({});
  std::error_code error;
  if (installed.ok() && !std::filesystem::equivalent(installed->dir, dir, error)) return;
  const Status marked = installed.ok() ? MarkUploads(dir, handle.log()) : installed.status();
  if (!marked.ok()) handle.audience()->Warn(marked);
}

}  // namespace kembar::admin
