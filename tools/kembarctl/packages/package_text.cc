// SPDX-License-Identifier: Apache-2.0
// package_text.cc — the answer of `package show` as people read it.
#include <set>
#include <vector>

#include "node/service/reader_clock.h"
#include "replicator/base/bytes.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "replicator/text/file_names.h"
#include "replicator/text/package_texts.h"
#include "tools/kembarctl/packages/shown_package.h"
#include "tools/kembarctl/terminal/format.h"
#include "tools/kembarctl/terminal/lines.h"

namespace kembar::ctl {
namespace {

std::string MissingFileAdvice(const std::string& file, const UploadsState& uploads) {
  if (uploads.unrecorded) {
    return NextText(
        Say("do not ask for a new upload yet. SPSE may have {} in a folder that "
            "Kembar does not record. See: {}",
            {file, "kembarctl status"}));
  }
  return NextText(uploads.stopped
                      ? Say("do not ask for a new upload yet. SPSE may have {}, because "
                            "not all of its uploads are copied. See: {}",
                            {file, "kembarctl status"})
                      : Say("ask the committee to upload {} again in SPSE.", {file}));
}

// The title and the work unit are those of the time that was asked for.
std::string TenderBlock(const v1::Package& package) {
  PackageLabel label = LabelIn(LabelSource::Ask({package.package()}), package.package());
  label.title = package.title();
  label.unit = package.unit();
  std::vector<Msg> facts;
  if (!package.value().empty()) facts.push_back(RupiahMsg(package.value()));
  return "\n" + Say(TenderWithFactsItem(label, facts)) + "\n";
}

std::string FlawLines(const ShownPackage& shown) {
  std::string lines;
  for (const NeededDocument& one : shown.needed) {
    if (IsLack(one.flaw)) lines += Printable(TextIn(ReaderLanguage(), FlawMsg(one))) + "\n";
  }
  const auto& unassigned = shown.package.unassigned_documents();
  if (unassigned.empty() && shown.package.assignment() != v1::ASSIGNMENT_NONE) return lines;
  for (const std::string& item : unassigned)
    lines += Say("No rule assigns the file {}.", {Printable(PercentToBytes(ParseItem(item).key))}) +
             "\n";
  return lines +
         Say("To add the missing rules, type on SPSE's server: sudo kembarctl mapping check "
             "/etc/kembar/spse-mapping.toml") +
         "\n";
}

std::string NameOfDocument(const PackageItem& one) {
  return one.name.empty() ? ShownPath(one.item.substr(one.item.rfind('/') + 1)) : one.name;
}

std::string DocumentsTable(const std::vector<const PackageItem*>& documents) {
  return SayTable(
      "DOCUMENT {name} | RECEIVED {time:time} | SIZE {bytes:bytes} | SHA-256 {digest:extra} | "
      "STORED IN {sites}",
      documents, [](const PackageItem* one) {
        const std::string sites =
            one->stored_in->empty() ? Say("nowhere") : JoinSiteNames(*one->stored_in);
        const auto& content = one->content();
        if (!content) return Columns(NameOfDocument(*one), "-", "-", "-", sites);
        return Columns(NameOfDocument(*one), content->time_us, content->bytes,
                       content->sha256.substr(0, 12), sites);
      });
}

std::string FormerDocumentsText(const ShownPackage& shown) {
  ReplacedVersions replaced = shown.replaced;
  if (replaced && shown.fitting) {
    std::set<std::string> damaged;  // for these, only the version that fits the row is offered
    for (const FittingVersion& one : *shown.fitting)
      damaged.insert(one.earlier.files.begin(), one.earlier.files.end());
    std::erase_if(*replaced, [&damaged](const ReplacedVersion& one) {
      return damaged.contains(EncodePath(one.file.document.path));
    });
  }
  return EarlierFilesText(shown.fitting) + ReplacedFilesText(replaced) +
         RemovedDocumentsText(shown.removed, shown.deletion ? &*shown.deletion : nullptr);
}

std::string TextWithoutPayloads(const ShownPackage& shown) {
  StoredDocuments stored;
  std::string heading;
  for (const PackageAtSite& site : shown.sites) {
    if (site.error.empty()) stored.sites.push_back(site.name);
    if (!site.error.empty()) heading += SayLine("{name}: {error}", site.name, site.error);
  }
  heading += TenderBlock(shown.package);
  std::vector<const PackageItem*> documents;
  std::string nowhere;
  for (const PackageItem& one : shown.items) {
    if (!one.stored_in) continue;
    documents.push_back(&one);
    stored.Add(one.flaw.value_or(Flaw::kNone), one.stored_in->size());
    if (one.stored_in->empty() && IsDocument(one.item)) nowhere = Printable(NameOfDocument(one));
  }
  std::string text = Say(VerdictWithCount(shown.standing, stored, shown.Caveat(), ReaderNowUs()));
  if (shown.standing.regrouped) return text + "\n" + heading;
  const std::optional<ShownDeletion>& deletion = shown.deletion;
  if (deletion && deletion->whole)
    return deletion->Headline() + heading + deletion->UnseenText() + deletion->Advice();
  const UploadBacklog& backlog = shown.uploads.backlog;
  const bool waits = shown.standing.arriving_documents != 0 && backlog.bytes != 0;
  if (waits) text += "\n" + Say(BacklogMsg(backlog));
  text += "\n" + FlawLines(shown) +
          SayLine("{rows} {row|rows} of the database {is|are} stored.", shown.package.items()) +
          heading + DocumentsTable(documents) + FormerDocumentsText(shown);
  if (deletion) {
    text += deletion->UnseenText() + "\n";
    if (deletion->standing) return deletion->Headline() + text + deletion->Advice();
    text += deletion->Headline() + deletion->Advice();
  }
  if (shown.earlier) return text + "\n" + EarlierAdvice(shown.earlier);
  if (!nowhere.empty()) return text + "\n" + MissingFileAdvice(nowhere, shown.uploads);
  const Msg advice = BacklogAdvice(backlog);
  return waits && !advice.empty() ? text + "\n" + NextText(Say(advice) + ".") : text;
}

}  // namespace

std::string ShownPackage::Text() const {
  std::string text = TextWithoutPayloads(*this);
  for (const PackageItem& one : items) {
    if (one.payload && !one.payload->empty() && IsUtf8(*one.payload))
      text += SayLine("\n{item}:\n{payload}", one.item, *one.payload);
  }
  return text;
}

}  // namespace kembar::ctl
