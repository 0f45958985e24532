// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/writer.h"

#include <nlohmann/json.hpp>

#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/schema/items.h"
#include "replicator/schema/takeover_note.h"

namespace kembar {
namespace {

using WriterJson = nlohmann::ordered_json;

constexpr int64_t kMoveLastsUs = 7 * kDayUs;
constexpr std::string_view kWriterItemWords[] = {"claim", "reply", "question", "flush",
                                                 "stop",  "move",  "fill"};

WriterJson WriterInstanceJson(const WriterInstance& instance) {
  return {{"host", instance.host},   {"machine", instance.machine}, {"system", instance.system},
          {"place", instance.place}, {"object", instance.object},   {"run", instance.run},
          {"pid", instance.pid}};
}

WriterInstance WriterInstanceIn(const WriterJson& claim, const char* key) {
  const auto found = claim.find(key);
  if (found == claim.end()) return {};
  return {.host = TextAt(*found, "host"),
          .machine = TextAt(*found, "machine"),
          .system = TextAt(*found, "system"),
          .place = TextAt(*found, "place"),
          .object = TextAt(*found, "object"),
          .run = TextAt(*found, "run"),
          .pid = static_cast<int64_t>(NumberAt(*found, "pid"))};
}

FileFill FileFillIn(const WriterJson& json, uint64_t index, int64_t time_us) {
  const Result<int64_t> begun_us = ParseTime(TextAt(json, "begun"));
  return {.mark = TextAt(json, "mark"),
          .site = TextAt(json, "site"),
          .restored = NumberAt(json, "restored"),
          .files = NumberAt(json, "files"),
          .owner = TextAt(json, "owner"),
          .usual_owner = TextAt(json, "usual_owner"),
          .begun_us = begun_us.ok() ? *begun_us : time_us,
          .ended = json.contains("ended"),
          .index = index,
          .time_us = time_us};
}

// A clone of the machine has the same place. So has the bare mount point of a directory.
bool IsSamePlace(const WriterInstance& a, const WriterInstance& b) {
  return (a.machine == b.machine && a.place == b.place) || ReadSameObject(a, b);
}

// Whether a person's order to move the source means this agent. Another server may have the new
// one's host name; then only `mark`, which the takeover has left in its result, tells them apart. A
// disk that is not mounted hides that too (`bare`). Its agent must still tell of the missing files,
// unless it may be the old server's.
bool IsMeant(const WriterOrder& move, const WriterApplicant& applicant, bool in_old_place) {
  if (!move.host.empty() && move.host != applicant.instance.host) return false;
  return move.mark.empty() || move.mark == applicant.mark || (applicant.bare && !in_old_place);
}

}  // namespace

std::string WriterItemPrefix(std::string_view source) {
  return kWriterPrefix + std::string(source) + "/";
}

std::string WriterItemName(std::string_view source, WriterItem what) {
  return WriterItemPrefix(source).append(kWriterItemWords[static_cast<size_t>(what)]);
}

std::string SourceOfWriterItem(std::string_view item, WriterItem what) {
  if (!item.starts_with(kWriterPrefix) || item.starts_with(kRefusedPrefix)) return {};
  const std::string_view rest = item.substr(sizeof kWriterPrefix - 1);
  const std::string_view source = rest.substr(0, rest.rfind('/'));
  return std::string(item == WriterItemName(source, what) ? source : "");
}

std::string EncodeWriterClaim(const WriterClaim& claim) {
  WriterJson json = {{"id", claim.id}, {"seat", WriterInstanceJson(claim.instance)}};
  if (!claim.former.machine.empty()) json["former"] = WriterInstanceJson(claim.former);
  if (claim.astray) json["astray"] = true;
  if (claim.plain_move_us != 0) json["plain_move_us"] = claim.plain_move_us;
  return JsonLine(json);
}

WriterClaim DecodeWriterClaim(std::string_view payload) {
  const WriterJson json = ParseJson<WriterJson>(payload);
  return {TextAt(json, "id"), WriterInstanceIn(json, "seat"), WriterInstanceIn(json, "former"),
          json.contains("astray"), static_cast<int64_t>(NumberAt(json, "plain_move_us"))};
}

std::string EncodeWriterOrder(const WriterOrder& order) {
  WriterJson json = {{"of", order.of}, {"host", order.host}};
  if (order.initial_sync_lost) json["first_copy_lost"] = true;
  if (!order.mark.empty()) json["mark"] = order.mark;
  return JsonLine(json);
}

std::string EncodeFileFill(const FileFill& fill) {
  WriterJson json = {{"mark", fill.mark},         {"site", fill.site},
                     {"restored", fill.restored}, {"files", fill.files},
                     {"owner", fill.owner},       {"usual_owner", fill.usual_owner}};
  if (fill.ended) json.update({{"begun", JsonTime(fill.begun_us)}, {"ended", true}});
  return JsonLine(json);
}

std::string WithTakeoverNote(std::string_view order, const TakeoverNote& note) {
  auto json = ParseJson<WriterJson>(order);
  if (!note.site.empty()) json["site"] = note.site;
  if (note.site.empty()) json["plain"] = true;
  if (note.until_us) json["until"] = *note.until_us == 0 ? "" : JsonTime(*note.until_us);
  if (note.retires) json["retires"] = true;
  return JsonLine(json);
}

TakeoverNote TakeoverNoteIn(std::string_view order) {
  const auto json = ParseJson<WriterJson>(order);
  TakeoverNote note{TextAt(json, "site")};
  const Result<int64_t> until_us = ParseTime(TextAt(json, "until"));
  if (json.contains("until")) note.until_us = until_us.ok() ? *until_us : 0;
  note.retires = json.contains("retires");
  return note;
}

std::string EncodeWriterReply(const WriterReply& reply) {
  return JsonLine<WriterJson>({{"question", reply.question},
                               {"flush", reply.flush},
                               {"left", reply.left},
                               {"stop", reply.stop}});
}

void WriterItems::Add(std::string_view item, std::string_view payload, uint64_t index,
                      int64_t time_us) {
  const std::string_view word = item.substr(item.rfind('/') + 1);
  const auto is = [word](WriterItem what) {
    return word == kWriterItemWords[static_cast<size_t>(what)];
  };
  const WriterJson json = ParseJson<WriterJson>(payload);
  const WriterOrder order{
      TextAt(json, "of"),     TextAt(json, "host"), time_us, json.contains("first_copy_lost"),
      json.contains("plain"), TextAt(json, "mark")};
  if (is(WriterItem::kClaim)) {
    claim = DecodeWriterClaim(payload);
  } else if (is(WriterItem::kReply)) {
    reply = {NumberAt(json, "question"), NumberAt(json, "flush"), NumberAt(json, "left"),
             NumberAt(json, "stop")};
    reply_index = index;
  } else if (is(WriterItem::kQuestion)) {
    question_index = index;
  } else if (is(WriterItem::kFlush)) {
    flush_index = index;
  } else if (is(WriterItem::kStop)) {
    stop = order;
    stop_index = index;
  } else if (is(WriterItem::kMove)) {
    move = order;
    move_index = index;
  } else if (is(WriterItem::kFill)) {
    fill = FileFillIn(json, index, time_us);
  }
}

const FileFill* WriterItems::OpenFill() const {
  if (!fill || fill->ended || fill->restored == 0) return nullptr;
  const bool is_replaced =
      move && move_index > fill->index && !move->mark.empty() && move->mark != fill->mark;
  return is_replaced ? nullptr : &*fill;
}

bool WriterItems::IsMoving(int64_t now_us) const {
  return move && move->of == id() && now_us - move->time_us < kMoveLastsUs;
}

bool ReadSameObject(const WriterInstance& a, const WriterInstance& b) {
  return !a.system.empty() && a.system == b.system && a.object == b.object;
}

WriterDecision JudgeApplicant(const WriterItems& items, const WriterApplicant& applicant,
                              int64_t now_us) {
  const WriterInstance& instance = applicant.instance;
  // A process that has given way never comes back. Otherwise an old agent that nobody has stopped
  // would take the source at the next move, before the new one can.
  if (items.claim && applicant.held && *applicant.held != items.id())
    return WriterDecision::kReplaced;
  const bool same_place = !items.claim || IsSamePlace(items.claim->instance, instance);
  const bool allowed = applicant.confirmed ||
                       (items.IsMoving(now_us) && IsMeant(*items.move, applicant, same_place));
  if (items.IsStopped()) {
    if (applicant.held) return WriterDecision::kStopped;
    if (allowed) return WriterDecision::kTake;
    return same_place ? WriterDecision::kStopped : WriterDecision::kRefuse;
  }
  // The writer does not use up a move, unless it needs one.
  const WriterDecision as_writer = allowed && applicant.trace != SourceTrace::kContinues
                                       ? WriterDecision::kTake
                                       : WriterDecision::kGoOn;
  if (!items.claim) return allowed ? WriterDecision::kTake : WriterDecision::kGoOn;
  const WriterClaim& claim = *items.claim;
  if (claim.instance.run == instance.run || ReadSameObject(claim.instance, instance))
    return as_writer;
  const WriterDecision as_other = allowed ? WriterDecision::kTake : WriterDecision::kRefuse;
  if (!same_place) {
    if (allowed) return WriterDecision::kTake;
    if (IsSamePlace(claim.former, instance)) return WriterDecision::kReplaced;
    if (applicant.trace != SourceTrace::kContinues) return WriterDecision::kRefuse;
  }
  // An old copy must not continue the log. But after a claim on a bare mount point (`astray`), the
  // real disk looks like an old copy too.
  if (applicant.trace == SourceTrace::kOlder && !claim.astray) return as_other;
  // It is the writer after a reboot, or a clone of it. Only the claimant's liveness tells which.
  if (as_writer == WriterDecision::kTake || applicant.claimant == Liveness::kGone) return as_writer;
  return applicant.claimant == Liveness::kAlive ? as_other : WriterDecision::kAsk;
}

}  // namespace kembar
