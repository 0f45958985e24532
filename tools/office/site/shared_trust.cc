// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/shared_trust.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "node/service/files.h"
#include "proto/wire/identity.h"
#include "proto/wire/revocations.h"
#include "tools/common/settings/site_edits.h"

namespace kembar::office {
namespace {

std::vector<std::string> LinesOfRevocations(const std::string& pem,
                                            const std::string& institution) {
  const Revocations revocations(pem, {institution});
  std::vector<std::string> lines;
  for (const Revocation& one : revocations.list()) {
    if (one.IsOf(institution)) lines.push_back(one.Line() + "\n");
  }
  return lines;
}

// Those in `dir` that are valid by `ca_bundle`.
Result<std::vector<std::string>> ValidCertificatesIn(const std::string& dir,
                                                     const std::string& ca_bundle) {
  std::vector<std::string> found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(dir, error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().extension() != ".pem" && at->path().extension() != ".crt") continue;
    std::string text = ContentOrNothing(at->path());
    if (kembar::Identify(text, ca_bundle).ok()) found.push_back(std::move(text));
  }
  if (error) return FileError(Msg("cannot use {}", {dir}), error);
  return found;
}

}  // namespace

std::string RevocationLinesOf(const std::string& pem, const std::string& institution) {
  return absl::StrJoin(LinesOfRevocations(pem, institution), "");
}

Result<std::string> WithRevocations(std::string pem, const std::string& more,
                                    const std::string& institution, const std::string& dir) {
  const std::vector<std::string> brought = LinesOfRevocations(more, institution);
  if (brought.empty()) return pem;
  const std::vector<std::string> known = LinesOfRevocations(pem, institution);
  const std::string cas = absl::StrJoin(common::CaCertificatesOf(pem, institution), "");
  ASSIGN_OR_RETURN(const std::vector<std::string> own,
                   ValidCertificatesIn(dir, cas + absl::StrJoin(known, "")));
  if (!pem.ends_with('\n')) pem += '\n';
  for (const std::string& line : brought) {
    const auto stays_valid = [&](const std::string& certificate) {
      return kembar::Identify(certificate, cas + line).ok();
    };
    if (std::ranges::count(known, line) == 0 && std::ranges::all_of(own, stays_valid)) pem += line;
  }
  return pem;
}

std::string WithoutDistrustedCas(const std::string& brought, const std::string& institution,
                                 const std::string& pem) {
  const std::vector<TrustedCa> trusted = ListCas(pem);
  const Revocations lines(pem, {});
  const auto is_distrusted = [&](const TrustedCa& ca) {
    return lines.distrusted().contains(ca.key_id) &&
           std::ranges::count(trusted, ca.key_id, &TrustedCa::key_id) == 0;
  };
  std::string kept;
  for (const std::string& one : common::CaCertificatesOf(brought, institution)) {
    if (std::ranges::none_of(ListCas(one), is_distrusted)) kept += one;
  }
  return kept;
}

}  // namespace kembar::office
