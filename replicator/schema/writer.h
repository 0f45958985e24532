// SPDX-License-Identifier: Apache-2.0
// writer.h — a source has one writer, as a log has one primary. This file has the items that say
// who that is, and the decision whether an agent may record (docs/reference/agent.md, "One
// writer").
//
// All items are in package "-", and are named "writer/SOURCE/WHAT". The writer appends its claim
// under the source's own name, after the source's last position. So the next append of any other
// agent fails, and that agent reads the claim before it tries again.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kembar {

enum class WriterItem : uint8_t {
  kClaim,     // by the writer: a WriterClaim
  kReply,     // by the writer: a WriterReply
  kQuestion,  // by another agent: is the writer alive?
  kFlush,     // by a person: record all that the source has accepted
  kStop,      // by a person: a WriterOrder
  kMove,      // by a person: a WriterOrder
  kFill,      // by a person: a FileFill
};
// The names of all these items of a source begin with this.
std::string WriterItemPrefix(std::string_view source);
std::string WriterItemName(std::string_view source, WriterItem what);
// The source about which `item` is this one of the items; empty: it is another item.
std::string SourceOfWriterItem(std::string_view item, WriterItem what);

// An agent that may not record says so in this item, again and again while it runs. The payload has
// its alarm (EncodeTrouble). SOURCE/AGENT follows, where AGENT has no slash.
inline constexpr char kRefusedPrefix[] = "writer/refused/";
inline constexpr int64_t kRefusedEveryUs = 20'000'000;
inline constexpr int64_t kRefusedLastsUs = 70'000'000;

// Where an agent runs, and what it reads.
struct WriterInstance {
  std::string host;     // the machine's name, for people
  std::string machine;  // lasts as long as the machine's installation; a clone may have it, too
  std::string system;   // lasts until the machine boots again; no clone has it
  std::string place;    // the path of the directory, or the address of the database
  std::string object;   // the directory's inode, or the start of the database's server
  std::string run;      // differs at each start of a capture
  int64_t pid = 0;
};

struct WriterClaim {
  std::string id;  // stays while the writer is the same one, and changes when the source moves
  WriterInstance instance = {};
  WriterInstance former = {};  // the writer before the last move
  // It reads what may be a bare mount point. The real directory will lack what it records there.
  bool astray = false;
  // Only in the claim that uses a plain move: the time of that order. Nobody has then compared the
  // place with the log, or accepted what it lacks.
  int64_t plain_move_us = 0;
};

struct WriterOrder {
  std::string of;         // the id of the claim that it is about; empty: there was no claim
  std::string host = {};  // only for a move: the only machine that may take the source; empty: any
  int64_t time_us = 0;    // when it was appended; it is not in the payload
  // Only for a move: the new place lacks the files that the initial sync had not sent.
  bool initial_sync_lost = false;
  // Its TakeoverNote says that it is no takeover. An order of an older release may be one.
  bool plain = false;
  // Only for the move of a takeover: the text with which it has marked its result.
  std::string mark = {};
};

// A takeover has let SPSE start before its old files were restored (docs/internals/recovery.md,
// "The fill"). It appends this before its move, and the fill appends it again at its end.
struct FileFill {
  std::string mark;  // as in the move
  std::string site;
  uint64_t restored = 0;                     // the files are those of this record
  uint64_t files = 0;                        // so many were left for the fill
  std::string owner = {}, usual_owner = {};  // of --owner, and as in FilesCopy
  int64_t begun_us = 0;
  bool ended = false;
  // These two are those of the record.
  uint64_t index = 0;
  int64_t time_us = 0;
};

// Each number is the index of the order or question that is answered.
struct WriterReply {
  uint64_t question = 0;
  uint64_t flush = 0;
  uint64_t left = 0;  // how much that flush has still to do; 0: it is done
  uint64_t stop = 0;

  bool operator==(const WriterReply&) const = default;
};

// The decoders never fail: what cannot be read is empty, and matches no agent.
std::string EncodeWriterClaim(const WriterClaim& claim);
WriterClaim DecodeWriterClaim(std::string_view payload);
std::string EncodeWriterOrder(const WriterOrder& order);
std::string EncodeFileFill(const FileFill& fill);
std::string EncodeWriterReply(const WriterReply& reply);

// What the log says about the writer of one source.
struct WriterItems {
  std::optional<WriterClaim> claim;
  std::optional<WriterOrder> move;
  std::optional<WriterOrder> stop;
  std::optional<FileFill> fill;
  WriterReply reply;
  // The indices of the newest ones; 0: there is none.
  uint64_t question_index = 0, flush_index = 0, stop_index = 0, reply_index = 0, move_index = 0;

  // Takes the newest version of an item that is not deleted.
  void Add(std::string_view item, std::string_view payload, uint64_t index, int64_t time_us);
  std::string id() const { return claim ? claim->id : ""; }
  bool IsStopped() const { return stop && stop->of == id(); }
  // A move that nobody has used ends after a week, so that it cannot admit a clone months later.
  bool IsMoving(int64_t now_us) const;
  // Null: no files are on their way. The move of a later takeover ends a fill too.
  const FileFill* OpenFill() const;
};

// How the directory or database compares with the end of the log.
enum class SourceTrace : uint8_t {
  kContinues,
  kOlder,  // it is an old copy
  kNone,   // nothing shows that the log came from it
};
// Whether the process that has made the claim still runs.
enum class Liveness : uint8_t { kUnknown, kAlive, kGone };

struct WriterApplicant {
  WriterInstance instance;
  SourceTrace trace = SourceTrace::kNone;
  bool confirmed = false;  // a person at this agent has said that it is the right one
  // The id of the claim under which this process has recorded, or was told to stop.
  std::optional<std::string> held = {};
  Liveness claimant = Liveness::kUnknown;
  std::string mark = {};  // that a takeover has left in its place
  bool bare = false;      // a folder that has none of the files of the log
};

enum class WriterDecision : uint8_t {
  kGoOn,      // it is the writer
  kTake,      // it becomes the writer, because a person has allowed that
  kAsk,       // it is the writer, unless the claimant is alive
  kRefuse,    // it is another agent
  kReplaced,  // it was the writer
  kStopped,   // it is the writer, and was told to stop
};
WriterDecision JudgeApplicant(const WriterItems& items, const WriterApplicant& applicant,
                              int64_t now_us);

// Whether both certainly read the same directory or database.
bool ReadSameObject(const WriterInstance& a, const WriterInstance& b);

}  // namespace kembar
