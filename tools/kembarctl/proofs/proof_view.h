// SPDX-License-Identifier: Apache-2.0
// proof_view.h — what `verify-proof` shows of a proof that holds (docs/auditor/proof.md).
//
// Thread-safety: as in format.h.
#pragma once

#include <string>

#include "replicator/base/digest.h"
#include "replicator/proof/verify.h"
#include "tools/kembarctl/terminal/layout.h"

namespace kembar::ctl {

common::Json ProofJson(const proof::Verified& verified);
// Returns the "file" of the answer: where `proof`, a result of ProofJson, has this content.
common::Json FileInProof(const common::Json& proof, const std::string& name, const Digest& sha256);
// Takes the result of ProofJson, with or without "file".
std::string ProofText(const common::Json& proof);

}  // namespace kembar::ctl
