// SPDX-License-Identifier: Apache-2.0
// cause.h — why something has failed, as data. A Status and an alarm carry it beside their
// sentence, so that no decision has to read the text.
//
// Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace kembar {

enum class Cause : uint8_t {
  kNone,            // not known
  kWrongUsage,      // the command line is wrong
  kNoFormatNumber,  // a database has data, but no format
  kNoHeader,        // a table to import has no header
  // The server.
  kNoSpace,       // a disk or a quota is full
  kDiskError,     // a disk answers with I/O errors, or has become read-only
  kClockWrong,    // the clock contradicts a certificate, or the clock of another site
  kNoInodes,      // a disk has free bytes, but no file can be made on it
  kMountSilent,   // a folder does not respond, or its file server has lost it
  kTooManyFiles,  // a program, or the whole system, may open no more files
  // Kembar's services, and the link between them.
  kDamagedLog,          // the store of the log is damaged
  kServiceDown,         // kembard or kembar-agent is not running
  kCertificateExpired,  // a certificate of this server has expired, or will soon
  kMisfit,              // this end does not accept the certificate of the other
  kVersionsDiffer,      // two programs have no protocol in common
  kNodeUnreachable,     // a node does not respond
  kNameUnresolved,      // the resolver gives no address for a host name
  kNoRoute,             // the kernel or a router knows no way to an address
  kNotKembar,           // another program answers there, or a firewall that inspects TLS
  kRefusedThere,        // a node with a valid certificate hangs up when it has seen this end's
  // PostgreSQL.
  kServerDown,         // it does not run, or is starting or stopping
  kServerUnreachable,  // its host does not respond
  kServerFull,         // all of max_connections are in use
  kLoginRefused,       // it runs, and refuses the login. An empty server does that, too
  kPasswordWanted,     // the same, because it asks for a password or has refused one
  kNoDatabase,         // it runs, and lacks the recorded database or all of its tables
  kAccessLacking,      // it has the data, but the agent lacks a role, a right or a setting
  // The uploads.
  kFolderGone,       // the folder is missing, or a link has taken its place
  kFilesUnreadable,  // the agent may not read them
  kDeletionsHeld,    // so many files are missing that the agent does not record it unasked
  kSymbolicLink,     // the agent does not follow one
  kFileChanging,     // a file changes before it has been read
  kFileTooLarge,     // for a document
  kPathTooLong,      // or it has too many folders
  kPathTaken,        // another captured folder has a different file under the same path
  kWatchFails,       // inotify refuses a folder, and not because of its limit
  // Data that is not in SPSE.
  kClone,  // it is from a copy of SPSE's server, and there was no takeover
  // Nothing has failed. Files are arriving, as fast as one of these allows.
  kBacklog,      // the link, or the application that still writes them
  kUploadLimit,  // upload_limit of the agent
  kLinkLimit,    // link_limit of the primary site
};

constexpr bool IsBacklog(Cause cause) {
  return cause == Cause::kBacklog || cause == Cause::kUploadLimit || cause == Cause::kLinkLimit;
}

// Whether nothing has answered at a node's address.
constexpr bool IsUnreachable(Cause cause) {
  return cause == Cause::kNodeUnreachable || cause == Cause::kNameUnresolved ||
         cause == Cause::kNoRoute;
}

// The name by which programs and records tell each other of a cause; empty for kNone.
std::string_view CauseName(Cause cause);
// kNone for a name that this version does not know.
Cause CauseNamed(std::string_view name);

}  // namespace kembar
