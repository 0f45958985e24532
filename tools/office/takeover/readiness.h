// SPDX-License-Identifier: Apache-2.0
// readiness.h — whether a takeover would work here, and what prepares it.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/common/json/json.h"
#include "tools/office/rebuild/preflight.h"

namespace kembar::office {

struct Readiness {
  common::Json json;  // null: the check was not due
  Msg text;
  bool ready = true;
  Msg lacks = {};  // the part of `text` that says why it is not ready
};
// `takeover --dry-run`. At a site that was set up to take over, the log gets the result.
Result<Readiness> CheckReadiness(const client::LogHandle& given,
                                 const common::TakeoverOptions& options);
// The same after a drill by root, if this site was set up to take over. It returns only what is
// wrong.
Msg CheckReadinessIfSetUp(const client::LogHandle& handle, const std::string& here,
                          const TlsFiles& tls);
// Writes the options that were typed into takeover.toml.
Status RememberOptions(const TakeoverSetting& setting);
// Asks a person at a terminal about a database or a folder that is in the way. Each answer goes
// into `setting` and takeover.toml, and `preflight` is made again. Without an answer, the agenda
// refuses. Only a person can know that nobody needs the data, so --yes does not agree to this.
Status AskAboutPlaces(TakeoverSetting* setting, Preflight* preflight);
// Records what this site lacks, in English, if the log says something else.
Status RecordReadiness(const client::LogHandle& handle, const std::string& site,
                       const std::vector<std::string>& lacks);

// Sets this server up to take over the office of `log`, if it has an agent. It changes PostgreSQL
// only if that has no databases yet. What it cannot do is left to the takeover.
void PrepareTakeover(const std::string& config_dir, const std::string& log,
                     client::Audience* audience);

}  // namespace kembar::office
