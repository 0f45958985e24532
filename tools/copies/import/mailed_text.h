// SPDX-License-Identifier: Apache-2.0
// mailed_text.h — reads a proof, public keys and a password as mail programs, Notepad and people
// leave them: with a byte order mark, with any line ends, and with blanks around the
// lines.
//
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/log/note.h"

namespace kembar::import {

// Returns the bytes that Kembar wrote, if nothing but their form has changed. This needs no trust,
// because the signature is checked on the result.
Result<std::string> ProofAsWritten(std::string_view bytes);

// A key may have blanks in it, and may be broken into up to four lines. Its id catches every wrong
// character. kInvalid names the line.
Result<std::vector<NoteKey>> ReadTypedKeys(std::string_view bytes);

// The first line that is not blank, without the blanks at its ends.
Result<std::string> FirstTypedLine(std::string_view bytes);

}  // namespace kembar::import
