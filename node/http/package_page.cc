// SPDX-License-Identifier: Apache-2.0
// The page of one package: is it complete, what is missing, and where is each document stored?
#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "node/http/former_files.h"
#include "node/http/log_pages.h"
#include "node/http/takeover_news.h"
#include "replicator/base/cause.h"
#include "replicator/base/time.h"
#include "replicator/text/package_texts.h"

namespace kembar {
namespace {

constexpr size_t kDocumentsAtFirst = 8;  // the others are folded away
constexpr size_t kDocumentsShown = 1'000;
constexpr size_t kFlawsShown = 10;
constexpr size_t kDaysOfChangesShown = 60;

class PackagePage : HtmlPage {
 public:
  PackagePage(const LogAccess& access, const HttpQuery& query)
      : HtmlPage(query, access.node->wall_us), access_(access) {}

  Result<HttpAnswer> Write() {
    ASSIGN_OR_RETURN(tender_, access_.Tender(Asked("package")));
    ASSIGN_OR_RETURN(documents_, access_.DocumentsOf(tender_));
    ASSIGN_OR_RETURN(history_, HistoryOfPackage(*access_.context.store, access_.log(),
                                                access_.context.scope.as_of, tender_.package));
    tender_.last_time_us = history_.last_change_us;
    former_ = ShowFormerFiles(access_, *this, history_, documents_);
    takeover_ = TakeoverNews::Of(access_, tender_.package);
    // `whole_here` says that only a second site is lacking. A takeover may have lost a file.
    if (takeover_.MayLack(tender_)) tender_.whole_here = false;
    const PackageVerdict verdict = access_.Judge(tender_, SitesOfPackage(access_.context, tender_));
    Begin(TextIn(language, verdict.word), TitleOfPackage(tender_),
          Say(MsgPattern("As of {}, as {} sees it"),
              {DatedTimestamp(now_us), SiteName(access_.context.node)}),
          kSearchPackages, access_.log());
    Html("<nav>");
    Link("./", {{"log", access_.log()}}, "‹ " + access_.Office());
    Html("</nav>\n");
    VerdictSection(verdict);
    Facts();
    DocumentsSection();
    FormerSection();
    History();
    return End(NodeLine(*access_.node, *this), access_.reader.account);
  }

 private:
  void VerdictSection(const PackageVerdict& verdict) {
    Verdict(verdict);
    // The mapping has put its rows into other packages, so there is nothing more to say of this
    // one.
    if (tender_.regrouped) return EndSection();
    const UploadBacklog backlog = BacklogOf(Captures());
    // Uploads are merely queued, and nothing has failed. That is no reason to call anybody.
    const bool only_waits = IsBacklog(backlog.cause);
    if (tender_.arriving_documents > 0) Paragraph(TextIn(language, BacklogMsg(backlog)));
    if (tender_.deleted) {
      Paragraph(Say(MsgPattern("Kembar keeps what it held. The IT staff can bring it back.")));
    } else {
      Flaws();
      Paragraph(SiteName(TextIn(
          language, CaveatMsg(tender_.assignment, tender_.unchecked_documents,
                              tender_.awaits_initial_sync, tender_.unassigned_documents.size()))));
      Paragraph(Say(MsgPattern("Stored: {} and {}. The last change came at {}."),
                    {Documents(tender_.documents), Rows(tender_.items),
                     DatedTimestamp(tender_.last_time_us)}));
      Paragraph(ReplacedSentence(*this, former_));
    }
    Paragraph(takeover_.AboutPackage(*this, tender_, history_));
    // The package may be whole as far as it was recorded, while SPSE has gone on.
    if (access_.stale_us) {
      const LogVerdict log = VerdictOf(*access_.node, access_.log(), NodeAlarms(*access_.node));
      Paragraph(
          log.safe_until_us == 0 && takeover_.found
              ? Say(MsgPattern("SPSE may hold newer data than this page shows."))
          : log.safe_until_us == 0
              ? Say(MsgPattern("The initial sync is not proven yet, so SPSE may hold more of it."))
              : SafeUntilSentence(log, now_us, language) + " " +
                    Say(only_waits
                            ? MsgPattern(
                                  "Files that SPSE accepted later may still be on their way.")
                            : MsgPattern("What SPSE accepted later may be missing here.")));
    }
    Paragraph(access_.SilentSitesText(*this));
    const bool fine =
        tender_.state == PackageState::kComplete || tender_.state == PackageState::kArriving;
    if ((!fine || (access_.stale_us && !only_waits)) && !tender_.whole_here)
      Calls(access_.settings.calls);
    EndSection();
  }

  void Flaws() {
    const auto is_lack = [](const NeededDocument& one) { return one.lacks(); };
    const auto lacks = static_cast<size_t>(std::ranges::count_if(documents_, is_lack));
    if (lacks == 0) return;
    Html("<ol>");
    // DocumentsOf has put the lacking documents first.
    for (size_t i = 0; i < std::min(lacks, kFlawsShown); ++i) {
      Html("<li>{}", {FlawSentence(documents_[i])});
    }
    Html("</ol>\n");
    const auto is_lost = [this](const NeededDocument& one) {
      return one.lacks() &&
             (one.flaw != Flaw::kNotWhole || SitesOfDocument(access_.context, one).empty());
    };
    if (std::ranges::none_of(documents_, is_lost)) {
      return Paragraph(Say(
          MsgPattern("The other site has these files, and this site fetches them from there.")));
    }
    Paragraph(
        std::ranges::any_of(Captures(), &PartProof::stalled)
            ? Say(MsgPattern("SPSE may still have these files, because not all of its uploads are "
                             "copied. Ask the IT staff first."))
            : Say(MsgPattern("If the IT staff cannot bring a file back, ask whoever uploaded it to "
                             "upload it again in SPSE.")));
  }

  const std::vector<PartProof>& Captures() const {
    return access_.node->logs.at(access_.log()).proof.captures;
  }

  std::string Rows(uint64_t count) const {
    return Count(count, MsgPattern("{row|rows} of the database"));
  }

  void Facts() {
    const std::pair<MsgPattern, std::string> facts[] = {
        {MsgPattern("Tender code"), tender_.codes.empty() ? "" : tender_.Code()},
        {MsgPattern("Package code"), tender_.package},
        {MsgPattern("Work unit"), UnitsText(tender_)},
        {MsgPattern("Value"), Rupiah(tender_.value)},
        {MsgPattern("Stage"), StageText(tender_, now_us)}};
    Html("<div class=facts><dl>");
    for (const auto& [name, value] : facts) {
      if (!value.empty()) Html("<div><dt>{}<dd>{}</div>", {Say(name), value});
    }
    Html("</dl><a class=button href=\"{}\">{}</a></div>\n",
         {Url("report", {{"log", access_.log()}, {"package", tender_.package}}),
          Say(MsgPattern("Print the statement"))});
  }

  void DocumentsSection() {
    if (documents_.empty()) {
      Section(MsgPattern("Documents"));
      Paragraph(Say(MsgPattern("This package has no documents.")));
      return EndSection();
    }
    Section(MsgPattern("Documents"), Say(kNamesAreHidden));
    const auto shown = std::span(documents_).first(std::min(documents_.size(), kDocumentsShown));
    const auto first = shown.first(std::min(shown.size(), kDocumentsAtFirst));
    Table(first);
    if (shown.size() > first.size()) {
      BeginDetails(Count(shown.size() - first.size(), MsgPattern("more {document|documents}")));
      Table(shown.subspan(first.size()));
      EndDetails();
    }
    if (documents_.size() > shown.size()) {
      Paragraph(Say(MsgPattern("The statement lists all {}."), {Documents(documents_.size())}));
    }
    if (!shown.empty()) {
      Paragraph(Say(
          MsgPattern("\"Received\" is when Kembar first stored the file. SPSE accepted it earlier, "
                     "so this time does not show that a bid was late.")));
    }
    EndSection();
    Hashes(shown);
  }

  // A phone shows where a document is stored only if something is wrong with it.
  void Table(std::span<const ShownDocument> documents) {
    BeginTable({MsgPattern("Document"), MsgPattern("Received"), MsgPattern("#Size"),
                MsgPattern("Stored in")});
    for (const ShownDocument& document : documents) {
      const std::vector<std::string> sites = SitesOfDocument(access_.context, document);
      const bool known = document.received_us != 0;
      const bool fine = !IsLack(document.flaw) && (sites.size() > 1 || tender_.whole_here);
      Html(
          "<tr><td>{}<td data-name=\"{}\" class=\"w dim\">{}<td class=\"n dim\">{}<td "
          "class=\"w{}\">",
          {DocumentName(document), Say(MsgPattern("Received")),
           known ? DatedTimestamp(document.received_us) : "",
           known ? BytesText(document.size, language) : "", fine ? " wide" : ""});
      if (document.arriving && access_.IsPrimarySilent()) {
        State(Severity::kWarning, Say(MsgPattern("Not arrived")));
      } else if (document.arriving) {
        Arriving(WhereText(document, sites));
      } else {
        State(fine ? Severity::kOk : Severity::kWarning, WhereText(document, sites));
      }
    }
    Html("</table>\n");
  }

  void Hashes(std::span<const ShownDocument> documents) {
    const auto known = [](const ShownDocument& one) { return one.received_us != 0; };
    if (std::ranges::none_of(documents, known)) return;
    BeginDetails(Say(MsgPattern("Fingerprints of the documents")));
    Paragraph(Say(
        MsgPattern("SHA-256 is the fingerprint of a file's content. This page shows no content.")));
    for (const ShownDocument& document : documents) {
      if (!known(document)) continue;
      Html("<p>{}<small><code>{}</code></small></p>\n",
           {DocumentName(document), ToHex(document.sha256)});
    }
    EndDetails();
  }

  void FormerSection() {
    if (former_.empty()) return;
    BeginDetails(Count(former_.size(), MsgPattern("earlier {version|versions} of documents")));
    for (const auto& one : std::span(former_).first(std::min(former_.size(), kDocumentsShown))) {
      Html("<p>{}<small>{}</small><small>{}</small><small><code>{}</code></small></p>\n",
           {one.name,
            one.received.empty() ? ""
                                 : Say(MsgPattern("Received at {}, {}"), {one.received, one.size}),
            one.end, one.sha256});
    }
    if (former_.size() > kDocumentsShown)
      Paragraph(Say(MsgPattern("The statement lists all {}."), {Number(former_.size())}));
    EndDetails();
  }

  // Rows are not shown: a bid's price is secret, and so is the number of bids.
  void History() {
    struct DayOfChanges {
      int64_t last_us = 0;
      uint64_t changes = 0;
    };
    std::map<std::string, DayOfChanges, std::greater<>> days;
    uint64_t changes = 0;
    for (const auto& [index, record] : history_.records) {
      if (record.rewrite) continue;
      DayOfChanges& day = days[FormatTime(record.time_us, "%F")];
      day = {std::max(day.last_us, record.time_us), day.changes + 1};
      ++changes;
    }
    const auto counted = [this](uint64_t n) { return Count(n, MsgPattern("{change|changes}")); };
    Html("<details><summary>{}</summary><table class=pairs>",
         {Say(MsgPattern("History: {}"), {counted(changes)})});
    size_t shown = 0;
    for (const auto& [date, day] : days) {
      if (++shown > kDaysOfChangesShown) break;
      Html("<tr><td>{}<td class=n>{}",
           {Say(MsgPattern("Until {}"), {DatedTimestamp(day.last_us)}), counted(day.changes)});
    }
    Html("</table></details>\n");
  }

  const LogAccess& access_;
  TenderInfo tender_;
  std::vector<ShownDocument> documents_;
  PackageHistory history_;
  std::vector<ShownFormerFile> former_;
  TakeoverNews takeover_;
};

}  // namespace

HttpAnswer RenderPackage(const NodeSnapshot& snapshot, const HttpQuery& query,
                         const PackageReader& packages) {
  const Result<LogAccess> access = LogAccess::Open(snapshot, packages, Parameter(query, "log"));
  Result<HttpAnswer> page = access.ok() ? PackagePage(*access, query).Write() : access.status();
  return page.ok() ? *std::move(page) : RenderFailure(query, page.status(), packages.account);
}

}  // namespace kembar
