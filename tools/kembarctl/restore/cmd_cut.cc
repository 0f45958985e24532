// SPDX-License-Identifier: Apache-2.0
// cmd_cut.cc — `cut list`: the recovery points at which rows and documents match.
#include "tools/kembarctl/base/commands.h"
#include "tools/restore/plan/cut.h"

namespace kembar::ctl {
namespace {

struct CutList {
  std::vector<restore::Cut> cuts;

  common::Json Json() const {
    return common::ListOf(cuts, [](const restore::Cut& cut) -> common::Json {
      return {{"index", cut.boundary.index},
              {"time", JsonTime(cut.boundary.time_us)},
              {"lsn", capture::FormatLsn(cut.boundary.marker.lsn)},
              {"source", cut.boundary.source},
              {"whole", cut.missing_documents == 0},
              {"missing_documents", cut.missing_documents},
              {"missing", cut.example}};
    });
  }
  std::string Text() const {
    return SayTable("RECORD {index} | TIME {time:time} | COMPLETE {whole} | MISSING {missing}",
                    cuts, [](const restore::Cut& cut) {
                      return Columns(cut.boundary.index, cut.boundary.time_us,
                                     cut.missing_documents == 0, cut.example);
                    });
  }
};

Result<CutList> RunCutList(Context* context, const uint64_t& last) {
  const std::string& source = context->selected.source;
  ASSIGN_OR_RETURN(std::vector<restore::Cut> cuts,
                   last == 0 ? restore::FindCuts(context->handle, source)
                             : restore::NewestCuts(context->handle, source, last));
  return CutList{std::move(cuts)};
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
