// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/recovery/recovery_text.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "replicator/base/escape.h"
#include "replicator/log/record.h"
#include "replicator/text/file_names.h"
#include "replicator/text/texts.h"

namespace kembar {
namespace {

// "a, b and 3 more". `names` are some of `count`.
Msg SomeOfMissing(std::vector<Msg> names, uint64_t count, size_t names_max,
                  std::string_view between = ", ") {
  names.resize(std::min(names.size(), names_max));
  Msg text = Msg::Join(names, between);
  if (count > names.size()) text += " " + Msg("and {} more", {CountMsg(count - names.size())});
  return text;
}

// The committee knows a file by its own name, and the IT staff by its path.
Msg MissingFileName(const MissingFiles& files, const std::string& path) {
  const std::string shown = ShownPath(path);
  const auto own = files.own_names.find(path);
  if (own == files.own_names.end() || ("/" + shown).ends_with("/" + own->second))
    return Msg::Plain(shown);
  return Msg::Plain(PlainLine(own->second) + " (" + shown + ")");
}

Msg MissingFilesMsg(const MissingFiles& files, size_t names_max) {
  std::vector<Msg> names;
  for (const std::string& path : files.paths) {
    if (names.size() < names_max) names.push_back(MissingFileName(files, path));
  }
  Msg text = names.empty() ? Msg("{} {file|files}", {CountMsg(files.count)})
                           : SomeOfMissing(names, files.count, names_max);
  if (files.overwritten == Overwritten::kNone) return text;
  const bool all = files.overwritten == Overwritten::kAll;
  return text + " (" + (all ? Msg("overwritten") : Msg("some were overwritten")) + ")";
}

// Whether the rows have a later recovery point than the files. Times are shown in whole seconds.
bool RowsAreAhead(const RecoveryAccount& account) {
  return account.rows_until_us / 1'000'000 > account.safe_until_us / 1'000'000;
}

Msg PointOfRowsMsg(const RecoveryAccount& account, int64_t now_us) {
  return Msg("The recovery point of the database rows is {}.",
             {TimestampMsg(account.rows_until_us, now_us)});
}

Msg PointOfAccountMsg(const RecoveryAccount& account, const RecoveryStyle& style) {
  const bool past = style.stage == RecoveryStage::kAfterTakeover;
  const Msg who =
      past ? TimestampMsg(style.taken_over_us, style.now_us) : Msg::Plain(SiteName(style.site));
  if (account.safe_until_us == 0) {
    const Msg unknown = past ? Msg("The recovery point of the takeover at {} is not known.", {who})
                             : Msg("The recovery point of {} is not known.", {who});
    return RowsAreAhead(account) ? unknown + " " + PointOfRowsMsg(account, style.now_us) : unknown;
  }
  const Msg all = TimestampMsg(account.safe_until_us, style.now_us);
  const Msg rows = TimestampMsg(account.rows_until_us, style.now_us);
  if (style.stage == RecoveryStage::kOutage) {
    return RowsAreAhead(account)
               ? Msg("Data up to {} is safe in {}, and the database up to {}.", {all, who, rows})
               : Msg("Data up to {} is safe in {}.", {all, who});
  }
  const Msg until = RowsAreAhead(account) ? Msg("{}, and the database up to {}", {all, rows}) : all;
  return past ? Msg("The takeover at {} restored all data up to {}.", {who, until})
              : Msg("{} gets all data up to {}.", {who, until});
}

Msg CountOfLackingMsg(size_t tenders, bool exact, bool past, bool has_earlier) {
  if (tenders == 0 && exact && has_earlier)
    return Msg("Apart from earlier gaps, no tender has lost a file.");
  if (tenders == 0 && exact)
    return past ? Msg("No tender lacked a file.") : Msg("No tender lacks a file.");
  if (tenders == 0) {
    return past ? Msg("It is not known how many tenders lacked files.")
                : Msg("It is not known how many tenders lack files.");
  }
  const Msg count = CountMsg(tenders);
  if (exact) {
    return past ? Msg("{} {tender|tenders} lacked files.", {count})
                : Msg("{} {tender lacks|tenders lack} files.", {count});
  }
  return past ? Msg("At least {} {tender|tenders} lacked files.", {count})
              : Msg("At least {} {tender lacks|tenders lack} files.", {count});
}

// Empty if the rows are not ahead: then all doubts are about work that "may be missing".
Msg ShortDoubtsMsg(const RecoveryAccount& account, int64_t now_us) {
  if (!RowsAreAhead(account)) return {};
  if (account.safe_until_us == 0) return Msg("Files of any age may be missing.");
  const Msg all = TimestampMsg(account.safe_until_us, now_us);
  if (account.proof == FileProof::kNone)
    return Msg("Not proven after {}: new and replaced files.", {all});
  const Msg uploads = account.proof == FileProof::kFull ? Msg("uploads outside packages")
                                                        : Msg("uploads that no row names");
  return account.hashed ? Msg("Not proven after {}: {}.", {all, uploads})
                        : Msg("Not proven after {}: replaced files, and {}.", {all, uploads});
}

// Empty: no file was overwritten.
Msg EarlierVersionsMsg(const RecoveryAccount& account) {
  const auto has_overwritten = [](const auto& one) {
    return one.second.overwritten != Overwritten::kNone;
  };
  return std::ranges::any_of(account.missing, has_overwritten)
             ? Msg("The log still has the earlier versions of the overwritten files.")
             : Msg();
}

Msg JoinNonEmpty(std::vector<Msg> parts, std::string_view between) {
  std::erase_if(parts, [](const Msg& one) { return one.empty(); });
  return parts.empty() ? Msg() : Msg::Join(parts, between);
}

Msg EarlierGapsMsg(const RecoveryAccount& account, const PackageLabels& labels, size_t names_max) {
  const std::vector<std::string> open(std::from_range, std::views::keys(account.earlier));
  const Msg named = Msg("{} {tender|tenders} already lacked files at the recovery point: {}.",
                        {CountMsg(open.size()), TendersMsg(open, labels, names_max)});
  uint64_t files = 0;
  for (const auto& [package, gaps] : account.accepted) files += gaps.count;
  const Msg accepted =
      Msg("{} earlier {gap was accepted, and is|gaps were accepted, and are} not counted.",
          {CountMsg(files)});
  return JoinNonEmpty({open.empty() ? Msg() : named, files == 0 ? Msg() : accepted}, " ");
}

Msg LackingListItem(const LackingTender& tender, bool past) {
  const PackageLabel& label = tender.label;
  if (label.package == kNoPackage) return Msg("Outside the packages") + ": " + tender.files + "\n";
  const std::string key = PlainLine(label.package);
  const Msg lack =
      past ? Msg("{} lacked {}", {key, tender.files}) : Msg("{} lacks {}", {key, tender.files});
  return label.code.empty() && label.title.empty() ? lack + "\n" : TenderListItem(label, lack);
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

std::vector<PackageLabel> ByDeadline(const std::vector<std::string>& packages,
                                     const PackageLabels& labels) {
  std::vector<PackageLabel> sorted;
  for (const std::string& package : std::set<std::string>(packages.begin(), packages.end()))
    sorted.push_back(LabelIn(labels, package));
  std::ranges::stable_sort(sorted, {}, [](const PackageLabel& one) {
    return one.deadline_us == 0 ? INT64_MAX : one.deadline_us;
  });
  return sorted;
}

Msg TendersMsg(const std::vector<std::string>& packages, const PackageLabels& labels,
               size_t tenders_max) {
  std::vector<Msg> names;
  for (const PackageLabel& label : ByDeadline(packages, labels)) names.push_back(TenderMsg(label));
  return SomeOfMissing(names, names.size(), tenders_max, "; ");
}

RecoveryText DescribeRecovery(const RecoveryAccount& account, const PackageLabels& labels,
                              const RecoveryStyle& style) {
  RecoveryText text;
  text.past = style.stage == RecoveryStage::kAfterTakeover;
  text.point = PointOfAccountMsg(account, style);
  if (account.safe_until_us != 0) {
    const Msg until = TimestampMsg(account.CompleteUntilUs(), style.now_us);
    text.later = text.past ? Msg("What the old server accepted after {} may be missing.", {until})
                           : Msg("What SPSE accepted after {} may be missing.", {until});
  }
  std::vector<PackageLabel> tenders = ByDeadline(account.Packages(), labels);
  text.earlier = EarlierGapsMsg(account, labels, style.earlier_max);
  text.count = CountOfLackingMsg(tenders.size(), account.proof == FileProof::kFull, text.past,
                                 !text.earlier.empty());
  if (const uint64_t lost = account.CountOf(kNoPackage); lost > 0)
    text.count +=
        " " + Msg("At least {} lost {file has|files have} no known tender.", {CountMsg(lost)});
  text.unlisted = tenders.size() - std::min(tenders.size(), style.tenders_max);
  tenders.resize(tenders.size() - text.unlisted);
  if (account.missing.contains(kNoPackage)) tenders.push_back({kNoPackage});
  for (const PackageLabel& label : tenders)
    text.list.push_back(
        {label, MissingFilesMsg(account.missing.at(label.package), style.files_max)});
  text.doubts =
      JoinNonEmpty({EarlierVersionsMsg(account), ShortDoubtsMsg(account, style.now_us)}, " ");
  return text;
}

Msg RecoveryLines(const RecoveryText& text, const Msg& lists_all) {
  Msg lines = JoinNonEmpty({text.point, JoinNonEmpty({text.later, text.count}, " ")}, "\n") + "\n";
  for (const LackingTender& tender : text.list) lines += LackingListItem(tender, text.past);
  if (text.unlisted > 0) {
    lines += Msg("{} {tender is|tenders are} not shown.", {CountMsg(text.unlisted)}) + " " +
             lists_all + "\n";
  }
  if (!text.earlier.empty()) lines += text.earlier + "\n";
  return text.doubts.empty() ? lines : lines + text.doubts + "\n";
}

std::vector<Msg> ProofSentences(const RecoveryAccount& account, bool one_package) {
  const Msg all = TimestampMsg(account.safe_until_us, 0);
  const Msg rows = TimestampMsg(account.rows_until_us, 0);
  std::vector<Msg> sentences;
  if (const Msg earlier = EarlierVersionsMsg(account); !earlier.empty())
    sentences.push_back(earlier);
  if (!RowsAreAhead(account)) return sentences;
  sentences.push_back(PointOfRowsMsg(account, 0));
  if (account.safe_until_us == 0) {
    sentences.push_back(Msg("Files of any age may be missing."));
    return sentences;
  }
  const bool had_gaps = !account.earlier.empty() || !account.accepted.empty();
  const bool lacks = !account.missing.empty() || (had_gaps && !one_package);
  if (account.proof == FileProof::kFull) {
    sentences.push_back(Msg(CompleteRestPattern(lacks, one_package), {rows}));
  } else if (account.proof == FileProof::kPartial && !one_package) {
    sentences.push_back(
        lacks ? Msg("All other files that are linked to a package's rows have arrived.")
              : Msg("All files that are linked to a package's rows have arrived."));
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

Msg AskBiddersMsg(const RecoveryAccount& account, int64_t now_us, bool rolled_back,
                  const PackageLabels& labels) {
  std::vector<Msg> sentences, names;
  std::vector<std::string> packages = account.PackagesToAsk();
  const bool outside_too = std::erase(packages, kNoPackage) > 0;
  // The list has the titles, and the tasks must fit one screen.
  for (const PackageLabel& label : ByDeadline(packages, labels))
    names.push_back(TenderWithKeyMsg({label.package, label.code}));
  if (!names.empty()) {
    sentences.push_back(Msg("Ask again for the files that are missing in {}.",
                            {SomeOfMissing(names, names.size(), kTendersListed)}));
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
