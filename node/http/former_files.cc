// SPDX-License-Identifier: Apache-2.0
#include "node/http/former_files.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "replicator/base/bytes.h"

namespace kembar {

std::vector<ShownFormerFile> ShowFormerFiles(const LogAccess& access, const PageWording& wording,
                                             const PackageHistory& history,
                                             const std::vector<ShownDocument>& documents) {
  constexpr MsgPattern kEnds[] = {MsgPattern("Replaced at {}"), MsgPattern("Deleted at {}"),
                                  MsgPattern("Left the package at {}")};
  std::vector<ShownFormerFile> shown;
  for (FormerFile file : history.former) {
    const auto now = std::ranges::find(documents, file.newest, &ShownDocument::index);
    ShownDocument named{{.item = file.item, .name = file.name}};
    if (now != documents.end()) named.unnamed = now->unnamed;
    // A reader who sees only some packages must not learn about a file that others share. For such
    // a file, only its end is kept.
    named.foreign =
        !access.reader.SeesAll() && (file.shared || (now != documents.end() && now->foreign));
    ShownFormerFile& one = shown.emplace_back();
    one.name = access.HidesNames() && named.unnamed == 0
                   ? wording.Say(MsgPattern("An earlier document"))
                   : wording.DocumentName(named);
    one.end =
        wording.Say(kEnds[static_cast<size_t>(file.end)], {wording.DatedTimestamp(file.ended_us)});
    if (file.back_us) {
      one.end = wording.Say(MsgPattern("{}, and came back at {}"),
                            {one.end, wording.DatedTimestamp(*file.back_us)});
    }
    if (named.foreign)
      file = {.item = "", .end = file.end, .ended_us = file.ended_us, .back_us = file.back_us};
    if (file.sha256 != Digest{}) {
      one.received = wording.DatedTimestamp(file.received_us);
      one.size = BytesText(file.size, wording.language);
      one.sha256 = ToHex(file.sha256);
    }
    // Only `one.name` may be shown, so the real names do not leave this function.
    file.item = file.name = "";
    one.file = std::move(file);
  }
  std::ranges::stable_sort(shown, std::greater<>(),
                           [](const auto& one) { return one.file.ended_us; });
  return shown;
}

std::string ReplacedSentence(const PageWording& wording,
                             const std::vector<ShownFormerFile>& files) {
  const auto is_replaced = [](const auto& one) {
    return one.file.end == FormerFile::End::kReplaced;
  };
  const auto last = std::ranges::find_if(files, is_replaced);
  if (last == files.end()) return {};
  return wording.Say(
      MsgPattern("A document was replaced {} {time|times}, last at {}."),
      {wording.Number(static_cast<uint64_t>(std::ranges::count_if(files, is_replaced))),
       wording.DatedTimestamp(last->file.ended_us)});
}

}  // namespace kembar
