// SPDX-License-Identifier: Apache-2.0
// deletions.h — tells a person what a package has lost, and how to bring it back.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/common/json/json.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/base/context.h"
#include "tools/restore/changes/shared_changes.h"
#include "tools/restore/plan/earlier_rows.h"
#include "tools/restore/repair/deletion.h"

namespace kembar::ctl {

// Names the first of some rows and files, and counts the others.
std::string NamesOfItems(const std::vector<std::string>& items);

// One transaction that has deleted data of several packages, and the command that undoes it.
struct SharedUndo {
  changes::SharedChange change;
  std::string command;
};
// The result of changes::FindSharedChanges, with the commands. After a warning it is empty.
std::vector<SharedUndo> FindSharedUndos(const Context& context, const std::string& package,
                                        const std::set<uint64_t>& deletions);
common::Json SharedChangesJson(const std::vector<SharedUndo>& shared);
std::string SharedChangesText(const std::vector<SharedUndo>& shared);
// Fills in `shared_change` if packages are incomplete, and the log shows it within a few seconds.
void AddSharedChange(const client::LogHandle& handle, common::LogView* view);

// It is `standing` if nothing has replaced the deleted items; otherwise it was probably daily work.
struct ShownDeletion : restore::PackageDeletion {
  std::vector<SharedUndo> shared = {};

  common::Json Json() const;
  // Says when it was deleted, in one line.
  std::string Headline() const;
  // The last lines of an answer: the command that brings it back.
  std::string Advice() const;
  // The earlier deletions that the agent has not seen happen, each with its command.
  std::string UnseenText() const;
};
// A failure is only a warning, and gives nothing.
std::optional<ShownDeletion> FindShownDeletion(const Context& context, const std::string& package,
                                               const v1::AsOf& as_of);
// After a restore that wrote nothing: notes what was deleted in these packages, unless --as-of has
// chosen a restore target. False: it had nothing to say.
bool NoteDeletions(const Context& context, const std::vector<std::string>& packages);

// The result of restore::FindEarlierRows. A failure is only a warning, and gives nothing.
std::optional<restore::EarlierRows> FindEarlierRowsOrWarn(const Context& context,
                                                          const std::string& package,
                                                          const v1::AsOf& as_of);
common::Json EarlierJson(const std::optional<restore::EarlierRows>& earlier);
// The last lines of an answer, if there are such rows.
std::string EarlierAdvice(const std::optional<restore::EarlierRows>& earlier);

}  // namespace kembar::ctl
