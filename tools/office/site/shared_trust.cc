// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/shared_trust.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "node/service/clock.h"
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

// Clocks differ. A name that is revoked until then can get no working certificate for that long.
constexpr int64_t kBroughtAheadMinutes = 10;
// Enough for several CAs, and for the serial numbers that repeat revoked names.
constexpr size_t kBroughtRevocationsMax = 5'000;

struct BroughtRevocations {
  std::string lines;
  Msg left_out;
};

BroughtRevocations SiftBrought(const std::string& brought) {
  constexpr size_t kNamedMax = 10;
  const int64_t latest_us = WallUs() + kBroughtAheadMinutes * 60'000'000;
  const Revocations all(brought, {});
  BroughtRevocations sifted;
  size_t taken = 0, omitted = 0;
  Msg named;
  for (const Revocation& one : all.list()) {
    const bool is_future = one.serial.empty() && one.issued_until_us > latest_us;
    if (!is_future && ++taken <= kBroughtRevocationsMax) {
      sifted.lines += one.Line() + "\n";
    } else if (++omitted <= kNamedMax) {
      named += Msg::Plain("\n  " + one.Line());
    }
  }
  if (omitted == 0) return sifted;
  sifted.left_out =
      Msg("Warning: revocations of the other site that are left out: {}. A join takes at most {}, "
          "and none with a time in the future, so compare the clocks. The first are:",
          {omitted, kBroughtRevocationsMax});
  sifted.left_out += named;
  return sifted;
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
  const std::vector<std::string> brought = LinesOfRevocations(SiftBrought(more).lines, institution);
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

Msg RevocationsLeftOut(const std::string& more) { return SiftBrought(more).left_out; }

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
