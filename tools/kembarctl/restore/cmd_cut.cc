// SPDX-License-Identifier: Apache-2.0
// cmd_cut.cc — `cut list`: the recovery points at which rows and documents match.
#include "tools/kembarctl/base/commands.h"
#include "tools/restore/plan/cut.h"

namespace kembar::ctl {
namespace {

Result<Answer> RunCutList(Context* context, const uint64_t& last) {
  ASSIGN_OR_RETURN(const std::vector<restore::Cut> cuts,
                   last == 0
                       ? restore::FindCuts(context->handle, context->selected.source)
                       : restore::NewestCuts(context->handle, context->selected.source, last));
  common::Json list = common::ListOf(cuts, [](const restore::Cut& cut) -> common::Json {
    return {{"index", cut.boundary.index},
            {"time", JsonTime(cut.boundary.time_us)},
            {"lsn", capture::FormatLsn(cut.boundary.marker.lsn)},
            {"source", cut.boundary.source},
            {"whole", cut.missing_documents == 0},
            {"missing_documents", cut.missing_documents},
            {"missing", cut.example}};
  });
  return Answer{std::move(list),
                Rows("RECORD {index} | TIME {time:time} | COMPLETE {whole} | MISSING {missing}")};
}

}  // namespace

void AddCutCommands(CommandLine* line) {
  line->Add("cut", Msg("Recovery points to which rows and documents can be restored"));
  const auto last = std::make_shared<uint64_t>();
  line->Add("cut list",
            Msg("List the recovery points that --as-of cut checks for missing documents"),
            RunCutList, last)
      .Option("--last", last.get(), Msg("List this many of the newest recovery points instead"),
              {.min = 1, .max = 1'000})
      .Shared({"--source", "--at"});
}

}  // namespace kembar::ctl
