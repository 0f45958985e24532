// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/log_description.h"

#include "replicator/base/utf8.h"

namespace kembar {

void DescribeLog(const LogFacts& in, v1::LogStatus* out) {
  out->set_quarantines(in.quarantines);
  out->set_stored_bytes(in.space.bytes);
  out->set_quota_bytes(in.space.quota_bytes);
  out->set_begun_us(in.drills.log_begun_us);
  if (in.drills.last.time_us != 0) out->set_drill(EncodeDrill(in.drills.last));
  for (const ArchiveReport& one : in.archives) out->add_archives(EncodeArchiveReport(one));
  for (const SourceSeen& source : in.sources) {
    v1::SourceStatus* to = out->add_sources();
    to->set_source(ReadableText(source.source));
    to->set_last_index(source.index);
    to->set_last_time_us(source.time_us);
    to->set_retired(source.retired);
    to->set_place(source.place);
    to->set_silent_ms(source.silent_ms);
    for (const Alarm& alarm : source.alarms) to->add_troubles(ReadableText(AlarmText(alarm)));
  }
  out->set_home_site(ReadableText(in.office.original_site));
  out->set_application_site(ReadableText(in.office.application));
  out->set_takeover_after_incident(in.office.after_incident);
  out->set_uncounted(in.uncounted);
  if (!in.packages) return;
  v1::PackageTotals* totals = out->mutable_packages();
  totals->set_complete(in.packages->complete);
  totals->set_incomplete(in.packages->incomplete);
  totals->set_at_risk(in.packages->at_risk);
  totals->set_unproven(in.packages->unproven);
  totals->set_arriving(in.packages->arriving);
  totals->set_outdated(in.packages->outdated);
}

}  // namespace kembar
