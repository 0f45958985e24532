// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/proof.h"

#include <algorithm>

#include "replicator/base/cause.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

using PartsField = google::protobuf::RepeatedPtrField<v1::LogProof::Part>;

void PartsToProto(const std::vector<PartProof>& in, PartsField* out) {
  for (const PartProof& part : in) {
    v1::LogProof::Part* const to = out->Add();
    to->set_name(ReadableText(part.name));
    to->set_time_us(part.time_us);
    to->set_fresh(part.fresh);
    to->set_copied(part.copied);
    to->set_to_copy(part.to_copy);
    // Without a recovery point, the backlog is that of the initial sync, which has fields of its
    // own. Only one pair is set, so PartsFromProto takes the maximum.
    if (part.time_us == 0) {
      to->set_left_bytes(part.backlog.bytes);
      to->set_left_s(part.backlog.seconds);
    } else {
      to->set_backlog_bytes(part.backlog.bytes);
      to->set_backlog_s(part.backlog.seconds);
    }
    to->set_stalled(part.stalled);
    to->set_backlog_cause(std::string(CauseName(part.backlog.cause)));
    to->set_last_write_us(part.wrote.seen ? part.wrote.time_us : 0);
    to->set_no_write_since_us(part.wrote.seen ? 0 : part.wrote.time_us);
  }
}

std::vector<PartProof> PartsFromProto(const PartsField& in) {
  std::vector<PartProof> parts;
  for (const v1::LogProof::Part& part : in) {
    parts.push_back({part.name(), part.time_us(), part.fresh(), part.copied(), part.to_copy()});
    const uint64_t bytes = std::max(part.left_bytes(), part.backlog_bytes());
    parts.back().backlog = {bytes, std::max(part.left_s(), part.backlog_s()),
                            bytes != 0 && !part.stalled(), CauseNamed(part.backlog_cause())};
    parts.back().stalled = part.stalled();
    const bool seen = part.last_write_us() != 0;
    parts.back().wrote = {seen ? part.last_write_us() : part.no_write_since_us(), seen};
  }
  return parts;
}

}  // namespace

void ToProto(const LogProof& in, v1::LogProof* out) {
  PartsToProto(in.captures, out->mutable_captures());
  PartsToProto(in.standbys, out->mutable_standbys());
  for (const SiteProof& site : in.sites) {
    v1::LogProof::Site* const to = out->add_sites();
    to->set_name(site.name);
    to->set_until_us(site.until_us);
    to->set_missing_documents(site.missing_documents);
    to->set_fresh(site.fresh);
  }
  out->set_last_record_us(in.last_record_us);
}

LogProof FromProto(const v1::LogProof& in) {
  LogProof proof{.captures = PartsFromProto(in.captures()),
                 .standbys = PartsFromProto(in.standbys()),
                 .last_record_us = in.last_record_us()};
  for (const v1::LogProof::Site& site : in.sites()) {
    proof.sites.push_back({site.name(), site.until_us(), site.missing_documents(), site.fresh()});
  }
  return proof;
}

}  // namespace kembar
