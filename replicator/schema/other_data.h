// SPDX-License-Identifier: Apache-2.0
// other_data.h — tells Kembar's own items from other data with a similar name.
//
// A program of the office may append "transaction/17" or "row/17" to a package, and that counts.
// So the beginning of a name does not say what an item is. Code that meets the items of packages
// asks here before it gives one a meaning.
//
// Pure.
#pragma once

#include <algorithm>
#include <string_view>

#include "replicator/schema/authors.h"
#include "replicator/schema/items.h"

namespace kembar {

// Whether the text has the form of TableName::Encoded.
inline bool HasFormOfTableName(std::string_view text) {
  const auto is_part = [](std::string_view part) {
    return !part.empty() && std::ranges::all_of(part, [](unsigned char c) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
             c == '_' || c == '-' || c == '%' || c >= 0x80;
    });
  };
  const size_t dot = text.find('.');
  return dot != text.npos && is_part(text.substr(0, dot)) && is_part(text.substr(dot + 1));
}

// Whether the name has the form "row/S.T/K". Such an item is a row in every package.
inline bool IsRowItem(std::string_view item) {
  if (!item.starts_with(kRowPrefix)) return false;
  item.remove_prefix(sizeof kRowPrefix - 1);
  const size_t slash = item.find('/');
  return slash != item.npos && HasFormOfTableName(item.substr(0, slash));
}

// Whether the table of authors leaves this name free. Then the item says nothing about a database,
// a directory or the log.
inline bool IsOtherData(std::string_view package, std::string_view item) {
  return &RuleOf(package, item) >= ItemRules().last(2).data();
}

}  // namespace kembar
