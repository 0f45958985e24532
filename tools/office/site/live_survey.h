// SPDX-License-Identifier: Apache-2.0
// live_survey.h — implements propose::Survey for a live database and directory.
//
// It only reads. Each statement is a transaction of its own, so it holds back no vacuum, and its
// only lock is that of a SELECT. Of each table it reads at most a few hundred pages for the sample.
// It never waits long for a lock, so nothing can queue behind it.
//
// Thread-safety: as Survey.
#pragma once

#include <memory>
#include <vector>

#include "tools/common/settings/application.h"
#include "tools/office/propose/survey.h"

namespace kembar::office {

// Without a directory there are no files. `named` are the tables of a mapping: they are listed also
// if they only hold a part of the rows of a table from which they inherit.
Result<std::unique_ptr<propose::Survey>> OpenSurvey(const common::Application& application,
                                                    const std::vector<TableName>& named = {});

}  // namespace kembar::office
