// SPDX-License-Identifier: Apache-2.0
// wal_use.h — how much disk space the WAL of this server's PostgreSQL uses, and what keeps it.
// It changes nothing.
//
// Thread-safety: any thread. It briefly runs as the user postgres.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/service/disk.h"
#include "replicator/base/status.h"
#include "tools/common/disk_space/wal_files.h"

namespace kembar::office {

struct WalUse {
  struct Slot {
    std::string name;
    uint64_t bytes = 0;
    bool is_ours = false, is_active = false;
  };

  std::string dir = {};
  std::string place = {};  // as in postgres_command.h
  std::string site = {};   // this server's, if its node stores its data on the same disk
  FileSystemSpace disk = {};
  common::WalFiles files = {};
  Status asked = {};  // why the server did not tell the following
  bool archiving_fails = false;
  std::vector<Slot> slots = {};
};

// Unset: Kembar is not installed here, or this server has no PostgreSQL that can be found.
Result<std::optional<WalUse>> MeasureWalUse();

// `place` is as in postgres_command.h. Pure.
Msg WhatSlotKeeps(const WalUse::Slot& slot, const std::string& place);
// Sentences about what keeps the WAL, and what to do. Empty: nothing is wrong with it. Pure.
std::vector<Msg> ExplainWalUse(const WalUse& wal);

}  // namespace kembar::office
