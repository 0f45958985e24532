// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/replaced_files.h"

#include <algorithm>

#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"
#include "replicator/plan/shortfall.h"
#include "replicator/schema/percent.h"
#include "tools/plan/package_history.h"
#include "tools/settings/application.h"
#include "tools/terminal/layout.h"

namespace kembar::admin {

Json ReplacedFilesJson(const Context& context, const std::string& package, const v1::AsOf& as_of,
                       const std::string& dir,
                       const std::function<bool(const std::string& path)>& is_foreign) {
  const auto history = ReadPackageHistory(context.handle, package, as_of);
  if (!history.ok()) {
    Note(Msg("warning: {}", {history.status().what()}));
    return {};
  }
  std::string rest = " --to " + (dir.empty() ? "DIR" : ShellWord(dir));
  if (!context.handle.options().log.empty()) rest += " --log " + ShellWord(context.handle.log());
  const std::string program =
      ApplicationCommand("").starts_with("sudo") ? "sudo kembarctl " : "kembarctl ";
  std::vector<ReplacedFile> files = ReplacedFiles(*history);
  std::erase_if(files, [&](const ReplacedFile& one) { return is_foreign(one.document.path); });
  return ListOf(files, [&](const ReplacedFile& one) -> Json {
    const std::string path = EncodePath(one.document.path);
    const Spoiled way{Spoiled::Kind::kReplaced, package, {path}, one.index};
    return {{"path", path},
            {"as_of", one.index},
            {"time", JsonTime(one.received_us)},
            {"bytes", one.document.size},
            {"sha256", ToHex(one.document.sha256)},
            {"command", program + way.Command() + rest}};
  });
}

std::string ReplacedFilesText(const Json& files) {
  constexpr size_t kShown = 10;
  if (files.empty()) return {};
  std::string text = "\n" +
                     Say("Files of this package were replaced, and the log has their earlier "
                         "versions. Each command below overwrites the present file. To look first, "
                         "name another folder after --to.") +
                     "\n";
  for (size_t i = 0; i < std::min(files.size(), kShown); ++i) {
    text += Line("{path}, received at {time:time}, {bytes:bytes}:")(files[i]);
    text += "  " + Printable(files[i]["command"].get<std::string>()) + "\n";
  }
  if (files.size() <= kShown) return text;
  return text +
         Say("With --output json, this command lists all {} versions.", {CountMsg(files.size())}) +
         "\n";
}

}  // namespace kembar::admin
