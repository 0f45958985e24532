// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/cause.h"

#include <utility>

namespace kembar {
namespace {

// The log stores these names, so they never change.
constexpr std::pair<Cause, std::string_view> kCauseNames[] = {
    {Cause::kWrongUsage, "wrong-usage"},
    {Cause::kNoFormatNumber, "no-format-number"},
    {Cause::kNoHeader, "no-header"},
    {Cause::kNoSpace, "no-space"},
    {Cause::kDiskError, "disk-error"},
    {Cause::kClockWrong, "clock-wrong"},
    {Cause::kNoInodes, "no-inodes"},
    {Cause::kMountSilent, "folder-not-responding"},
    {Cause::kTooManyFiles, "too-many-open-files"},
    {Cause::kDamagedLog, "damaged-log"},
    {Cause::kServiceDown, "service-down"},
    {Cause::kCertificateExpired, "certificate-expired"},
    {Cause::kMisfit, "certificate-not-accepted"},
    {Cause::kVersionsDiffer, "versions-differ"},
    {Cause::kNodeUnreachable, "node-unreachable"},
    {Cause::kNameUnresolved, "name-not-resolved"},
    {Cause::kNoRoute, "no-route"},
    {Cause::kNotKembar, "not-kembar"},
    {Cause::kRefusedThere, "own-certificate-refused"},
    {Cause::kServerDown, "postgres-down"},
    {Cause::kServerUnreachable, "postgres-unreachable"},
    {Cause::kServerFull, "postgres-full"},
    {Cause::kLoginRefused, "login-refused"},
    {Cause::kPasswordWanted, "password-wanted"},
    {Cause::kNoDatabase, "no-database"},
    {Cause::kAccessLacking, "access-lacking"},
    {Cause::kFolderGone, "folder-gone"},
    {Cause::kFilesUnreadable, "files-unreadable"},
    {Cause::kDeletionsHeld, "deletions-held"},
    {Cause::kSymbolicLink, "symbolic-link"},
    {Cause::kFileChanging, "file-changing"},
    {Cause::kFileTooLarge, "file-too-large"},
    {Cause::kPathTooLong, "path-too-long"},
    {Cause::kPathTaken, "path-taken"},
    {Cause::kWatchFails, "watch-fails"},
    {Cause::kClone, "clone"},
    {Cause::kBacklog, "backlog"},
    {Cause::kUploadLimit, "upload-limit"},
    {Cause::kLinkLimit, "link-limit"},
};

}  // namespace

std::string_view CauseName(Cause cause) {
  for (const auto& [known, name] : kCauseNames) {
    if (known == cause) return name;
  }
  return {};
}

Cause CauseNamed(std::string_view name) {
  for (const auto& [cause, known] : kCauseNames) {
    if (known == name) return cause;
  }
  return Cause::kNone;
}

}  // namespace kembar
