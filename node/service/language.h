// SPDX-License-Identifier: Apache-2.0
// language.h — the language of the user who runs this program, and times as he reads them.
//
// Thread-safety: any thread, while no thread changes the environment.
#pragma once

#include <cstdint>

#include "replicator/text/texts.h"

namespace kembar {

// Returns Indonesian if KEMBAR_LANG, LC_ALL, LC_MESSAGES or LANG begins with "id"; else English.
Language ReaderLanguage();

// "17 Dec 2026 13:56:04 WIB", or only "13:56:04 WIB" for a time of today.
Msg TimestampMsg(int64_t time_us);

// The error of CLI11, which reads the command line. It has only English sentences.
Msg ParserMsg(std::string_view english);

}  // namespace kembar
