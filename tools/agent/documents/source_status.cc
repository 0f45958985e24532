// SPDX-License-Identifier: Apache-2.0
// source_status.cc — the methods of DocumentsSource that need no running capture; see source.h.
#include "tools/agent/documents/source.h"

#include <utility>

#include "node/service/clock.h"

namespace kembar::documents {

DocumentsSource::DocumentsSource(files::SourceOptions options, std::vector<std::string> nodes,
                                 std::string log, mapping::Mapping mapping)
    : options_(std::move(options)),
      nodes_(std::move(nodes)),
      log_(std::move(log)),
      mapping_(std::move(mapping)),
      shown_{.source = options_.Source(), .started_us = WallUs()} {}

SourceStatus DocumentsSource::status() const {
  const std::lock_guard lock(mutex_);
  SourceStatus status = shown_;
  // Run's thread may hang, as on a file server that is gone.
  status.backlog = status.backlog.Aged((MonoNs() - status.measured_ns) / kMsNs, /*flows=*/true);
  if (const Status silence = folder_watch_.Silence(MonoMs()); !silence.ok()) {
    status.trouble = silence.ToString();
    status.trouble_cause = silence.cause();
  }
  return status;
}

}  // namespace kembar::documents
