// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/recovery_text.h"

#include <algorithm>
#include <string>

#include "replicator/base/join.h"
#include "replicator/log/record.h"
#include "replicator/text/file_names.h"
#include "replicator/text/texts.h"

namespace kembar {
namespace {

constexpr size_t kMissingNamesShown = 20;

// "a, b and 3 more". `names` are some of `count`.
Msg SomeOfMissing(std::vector<std::string> names, uint64_t count, size_t names_max) {
  names.resize(std::min(names.size(), names_max));
  Msg text = Msg::Plain(Join(names, ", "));
  if (count > names.size()) text += " " + Msg("and {} more", {CountMsg(count - names.size())});
  return text;
}

Msg FateOfFiles(const MissingFiles& files) {
  const Msg count = CountMsg(files.count);
  switch (files.overwritten) {
    case Overwritten::kAll: return Msg("{} {file was|files were} overwritten", {count});
    case Overwritten::kSome:
      return Msg("{} {file was|files were} overwritten or did not arrive intact", {count});
    case Overwritten::kNone: break;
  }
  return Msg("{} {file|files} did not arrive intact", {count});
}

Msg MissingSentence(const std::string& package, const MissingFiles& files) {
  const Msg what = package == kNoPackage ? Msg("Outside the packages, {}", {FateOfFiles(files)})
                                         : Msg("In {}, {}", {package, FateOfFiles(files)});
  if (files.paths.empty()) return what + ".";
  const Msg names =
      SomeOfMissing({files.paths.begin(), files.paths.end()}, files.count, kMissingNamesShown);
  return what + ": " + WithShownPaths(names) + ".";
}

std::vector<Msg> MissingSentences(const RecoveryAccount& account, size_t packages_max) {
  std::vector<Msg> sentences;
  std::vector<std::string> further;
  size_t seen = 0;
  for (const auto& [package, files] : account.missing) {
    if (package == kNoPackage || ++seen <= packages_max) {
      sentences.push_back(MissingSentence(package, files));
    } else {
      further.push_back(package);
    }
  }
  if (further.empty()) return sentences;
  sentences.push_back(Msg("These packages are affected too: {}.",
                          {SomeOfMissing(further, further.size(), 10 * packages_max)}));
  return sentences;
}

MsgPattern CompleteRestPattern(bool lacks, bool one_package) {
  if (one_package) {
    return lacks ? MsgPattern("The takeover restored everything else of this package up to {}.")
                 : MsgPattern("The takeover restored all data of this package up to {}.");
  }
  return lacks ? MsgPattern("Everything else in the packages is complete up to {}.")
               : MsgPattern("The packages are complete up to {}, with their files.");
}

}  // namespace

std::vector<Msg> RecoverySentences(const RecoveryAccount& account, const RecoveryStyle& style) {
  const Msg all = TimestampMsg(account.safe_until_us, style.now_us);
  const Msg rows = TimestampMsg(account.rows_until_us, style.now_us);
  const bool rows_are_ahead = account.rows_until_us / 1'000'000 > account.safe_until_us / 1'000'000;
  std::vector<Msg> sentences;
  if (rows_are_ahead)
    sentences.push_back(Msg("The recovery point of the database rows is {}.", {rows}));
  for (const Msg& one : MissingSentences(account, style.packages_max))
    sentences.push_back(style.as_list ? "- " + one : one);
  const auto has_overwritten = [](const auto& one) {
    return one.second.overwritten != Overwritten::kNone;
  };
  if (std::ranges::any_of(account.missing, has_overwritten))
    sentences.push_back(Msg("The log still has the earlier versions of the overwritten files."));
  if (!rows_are_ahead) return sentences;
  if (account.safe_until_us == 0) {
    sentences.push_back(Msg("Files of any age may be missing."));
    return sentences;
  }
  if (account.proof == FileProof::kFull) {
    sentences.push_back(
        Msg(CompleteRestPattern(!account.missing.empty(), style.one_package), {rows}));
  } else if (account.proof == FileProof::kPartial && !style.one_package) {
    sentences.push_back(
        account.missing.empty()
            ? Msg("All files that are linked to a package's rows have arrived.")
            : Msg("All other files that are linked to a package's rows have arrived."));
  }
  sentences.push_back(
      account.proof == FileProof::kNone
          ? Msg("Files that were uploaded after {} may be missing. Kembar cannot list them all.",
                {all})
          : Msg("Uploads after {} that are not linked to a package's rows may be missing.", {all}));
  if (account.proof == FileProof::kNone || !account.hashed) {
    sentences.push_back(Msg(
        "A file that was extended or replaced after {} may be its older version, because no hash "
        "proves its content.",
        {all}));
  }
  return sentences;
}

Msg LateAccountMsg(const std::string& command) {
  return Msg("It is not known yet which files are missing. To find out: {}", {command});
}

Msg AskBiddersMsg(const RecoveryAccount& account, int64_t now_us, bool rolled_back) {
  std::vector<Msg> sentences;
  std::vector<std::string> packages = account.PackagesToAsk();
  const bool outside_too = std::erase(packages, kNoPackage) > 0;
  if (!packages.empty()) {
    sentences.push_back(Msg("Ask again for the files that are missing in {}.",
                            {SomeOfMissing(packages, packages.size(), kMissingNamesShown)}));
  }
  if (outside_too)
    sentences.push_back(Msg("Ask again for the files that are missing outside the packages."));
  // A recovery point is a lower bound, so some later bids have usually arrived.
  if (const int64_t until_us = account.CompleteUntilUs(); until_us != 0) {
    const Msg until = TimestampMsg(until_us, now_us);
    sentences.push_back(
        rolled_back && until_us == account.rows_until_us
            ? Msg("Ask the bidders to send again what they sent after {}.", {until})
            : Msg("Ask the bidders to check what they sent after {}, and to resend only what is "
                  "missing.",
                  {until}));
  }
  return Msg::Join(sentences, " ");
}

}  // namespace kembar
