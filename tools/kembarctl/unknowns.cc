// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/unknowns.h"

#include "tools/kembarctl/commands.h"
#include "tools/write_rows/migration.h"

namespace kembar::admin {

Status WarnOfUnknowns(restore::LogReader* log, const restore::Boundary& boundary, Json* json) {
  ASSIGN_OR_RETURN(const restore::Captured captured, restore::ReadCaptured(log, boundary));
  ASSIGN_OR_RETURN(const restore::Unknowns unknowns, restore::FindUnknowns(log, captured));
  (*json)["unknown_values"] = restore::ColumnNames(unknowns.values);
  (*json)["whole_as_of"] = OrNull(unknowns.whole_at != 0, unknowns.whole_at);
  (*json)["fitted_by_name"] = ListOf(unknowns.by_name, &TableName::Display);
  const Layout warnings =
      Stack({If("fitted_by_name", Line("warning: the columns of {fitted_by_name} are matched by "
                                       "name, because the log does not know their identity")),
             If("unknown_values", Line("warning: SPSE was changing its tables, so these values may "
                                       "be old or empty: {unknown_values}")),
             If("whole_as_of", Line("A restore with --as-of {whole_as_of:plain} has the last whole "
                                    "moment, but leaves out all later data."))});
  NoteText(warnings(*json));
  return {};
}

}  // namespace kembar::admin
