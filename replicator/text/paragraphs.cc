// SPDX-License-Identifier: Apache-2.0
#include "replicator/text/paragraphs.h"

#include <string>
#include <utility>

namespace kembar {

// A value that has a line break is not a part of the layout, so it stays as it is.
Msg IndentedAfterFirstLine(const Msg& message, size_t indent) {
  if (message.kind() == Msg::Kind::kSequence) {
    std::vector<Msg> parts = message.values();
    for (Msg& part : parts) part = IndentedAfterFirstLine(part, indent);
    return {Msg::Kind::kSequence, "", std::move(parts)};
  }
  if (message.kind() != Msg::Kind::kLayout) return message;
  std::string layout;
  for (const char c : message.text()) layout.append(1, c).append(c == '\n' ? indent : 0, ' ');
  return {Msg::Kind::kLayout, std::move(layout)};
}

Msg Paragraphs(const std::vector<Msg>& parts) {
  std::vector<Msg> whole;
  for (const Msg& part : parts) {
    const std::string text = part.English();
    if (!text.empty()) whole.push_back(text.ends_with('\n') ? part : part + "\n");
  }
  return Msg::Join(whole, "\n");
}

Msg ListItem(std::string_view marker, const Msg& item) {
  return marker + IndentedAfterFirstLine(item, marker.size()) + "\n";
}

Msg NumberedList(const std::vector<Msg>& items) {
  Msg text;
  for (size_t i = 0; i < items.size(); ++i)
    text += ListItem(std::to_string(i + 1) + ". ", items[i]);
  return text;
}

}  // namespace kembar
