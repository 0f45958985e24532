// SPDX-License-Identifier: Apache-2.0
// errno_cause.h — what an error number says about the server.
//
// Pure.
#pragma once

#include <cerrno>

#include "replicator/base/cause.h"

namespace kembar {

inline Cause CauseOfErrno(int error) {
  switch (error) {
    case ENOSPC:
    case EDQUOT: return Cause::kNoSpace;
    case EIO:
    case EROFS:
    case ESHUTDOWN:
    case EUCLEAN:  // ext4 and XFS say this and the next of damaged metadata
    case EBADMSG:
    case ENOMEDIUM:
    case ESTALE:  // a file server has lost the folder
    case EREMOTEIO: return Cause::kDiskError;
    case EMFILE:
    case ENFILE: return Cause::kTooManyFiles;
    default: return Cause::kNone;
  }
}

}  // namespace kembar
