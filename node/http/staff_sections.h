// SPDX-License-Identifier: Apache-2.0
// staff_sections.h — the parts of the status page that the IT staff acts on.
//
// Thread-safety: a page belongs to one thread.
#pragma once

#include <string>

#include "node/http/log_pages.h"
#include "replicator/health/diagnosis/situation.h"
#include "replicator/text/package_label.h"

namespace kembar {

// The next steps, chosen as `kembarctl status` chooses them, and then each alarm with its inner
// names. The steps come first, so that no list of alarms pushes them off the screen. Without
// alarms, this adds nothing. It is not for the committee.
void NextStepsSection(const SituationFacts& facts, HtmlPage* page,
                      const PackageLabels& labels = {});

// The last drill and audit, SPSE's last writes, and the disk of this site. `access` may be null.
void ChecksSection(const NodeSnapshot& node, const std::string& log, const LogAccess* access,
                   bool with_disk, HtmlPage* page);

// When each source was last heard.
void SourcesSection(const NodeSnapshot& node, const std::string& log, HtmlPage* page);

}  // namespace kembar
