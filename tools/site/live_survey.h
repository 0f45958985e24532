// SPDX-License-Identifier: Apache-2.0
// live_survey.h — answers the questions of tools/propose from a database and a directory in use.
//
// It only reads. Each statement is a transaction of its own, so it holds back no vacuum, and its
// only lock is that of a SELECT. Of each table it reads at most a few hundred pages for the sample.
// It never waits long for a lock, so nothing can queue behind it.
//
// Thread-safety: as Survey.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "tools/propose/survey.h"
#include "tools/settings/application.h"

namespace kembar::admin {

// Without a directory there are no files. If `only` is set, the other tables get no sample.
Result<std::unique_ptr<propose::Survey>> OpenSurvey(
    const Application& application, const std::optional<std::vector<TableName>>& only = {});

}  // namespace kembar::admin
