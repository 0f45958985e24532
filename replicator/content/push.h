// SPDX-License-Identifier: Apache-2.0
// push.h — a pending push of chunks (Ensure): what each mirror still lacks. A part of exchange.cc.
//
// Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <span>
#include <string>

#include "replicator/base/msg.h"
#include "replicator/content/message.h"

namespace kembar::blob {

struct PushTarget {
  std::deque<Digest> todo;   // not yet offered
  std::set<Digest> offered;  // offered, and not yet held
  int64_t progress_us = 0;
  std::string no_space = {};  // why the mirror has refused chunks of this log; empty: it has not

  bool done() const { return todo.empty() && offered.empty(); }

  // Says how many of `all` chunks the mirror lacks, and why if that is known.
  Msg Lacks(const std::string& name, size_t all, bool linked, bool disk_full) const {
    Msg lacks = Msg("node {} lacks {} of {} chunks", {name, todo.size() + offered.size(), all});
    if (!linked) return Msg("{} and is not linked", {lacks});
    if (!no_space.empty())
      return Msg("{} and has no disk space for them: {}", {lacks, Msg::Finished(no_space)});
    if (!disk_full) return lacks;
    return Msg("{} and refuses contents of documents, because its disk is nearly full", {lacks});
  }
};

struct Push {
  std::string log;
  std::deque<Digest> digests;
  std::map<std::string, PushTarget> mirrors;
  size_t need = 0;
  bool urgent = false;
  UploadClaim claim;

  // Takes each digest once, in their order.
  void SetDigests(std::span<const Digest> all) {
    std::set<Digest> seen;
    for (const Digest& digest : all) {
      if (seen.insert(digest).second) digests.push_back(digest);
    }
  }

  void NoteRefusal(const std::string& mirror, const DiskFull& refusal) {
    const auto target = mirrors.find(mirror);
    if (refusal.log == log && target != mirrors.end()) target->second.no_space = refusal.why;
  }

  // Whether it cannot succeed until somebody frees disk space.
  bool LacksSpace() const {
    size_t full = 0;
    for (const auto& [name, target] : mirrors) {
      if (!target.done() && !target.no_space.empty()) ++full;
    }
    return full > 0 && mirrors.size() - full < need;
  }
};

}  // namespace kembar::blob
