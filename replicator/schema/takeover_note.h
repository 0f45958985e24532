// SPDX-License-Identifier: Apache-2.0
// takeover_note.h — what a takeover adds to its order to move a source (writer.h). Agents ignore
// it. The committee's page shows it, and `source leave --due` reads it.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kembar {

struct TakeoverNote {
  std::string site;  // the one that takes over; empty: the order is not that of a takeover
  // The recovery point. 0: it is not known. Unset: nothing is lost.
  std::optional<int64_t> until_us = {};
  bool retires = false;  // a person has agreed that the old server runs `source leave` by itself
};
// `order` is a result of EncodeWriterOrder.
std::string WithTakeoverNote(std::string_view order, const TakeoverNote& note);
// Accepts any bytes.
TakeoverNote TakeoverNoteIn(std::string_view order);

}  // namespace kembar
