// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/base/next_step.h"

#include "replicator/base/escape.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {

std::string CommandForLog(const Context& context, const std::string& arguments) {
  const std::string& log = context.handle.options().log;
  return "kembarctl " + arguments + (log.empty() ? "" : " --log " + ShellWord(log));
}

std::string NextStatusText(const Context& context) {
  return NextText(Say(Msg::Plain(CommandForLog(context, "status"))));
}

}  // namespace kembar::ctl
