// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/evidence/proof.h"

#include <algorithm>

#include "replicator/base/cause.h"

namespace kembar {

// Each folder's estimate already reflects its share of the link.
UploadBacklog BacklogOf(const std::vector<PartProof>& captures) {
  UploadBacklog all;
  bool explained = true, timed = true;
  for (const PartProof& capture : captures) {
    const UploadBacklog& one = capture.backlog;
    explained = explained && (capture.fresh || IsBacklog(one.cause));
    if (one.bytes == 0) continue;
    timed = timed && one.seconds != 0;
    all = {all.bytes + one.bytes, std::max(all.seconds, one.seconds), all.moving || one.moving,
           std::max(all.cause, one.cause)};
  }
  if (!timed) all.seconds = 0;
  if (!explained) all.cause = Cause::kNone;
  return all;
}

}  // namespace kembar
