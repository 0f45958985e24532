// SPDX-License-Identifier: Apache-2.0
#include "node/watch/data_directory.h"

#include <cstdlib>
#include <filesystem>
#include <utility>

#include "node/service/log.h"
#include "replicator/log/control.h"
#include "replicator/log/items.h"

namespace kembar {
namespace {

// Whether the path now leads to another disk, which does not have the directory.
bool IsHiddenByOtherDisk(std::filesystem::path dir, uint64_t device) {
  std::error_code error;
  while (dir.has_relative_path() && !std::filesystem::exists(dir, error) && !error)
    dir = dir.parent_path();
  const DirectoryId nearest = IdOfDirectory(dir.string());
  return nearest && nearest->first != device;
}

}  // namespace

DataDirectory::DataDirectory(std::string dir, std::string node)
    : dir_(std::move(dir)),
      node_(std::move(node)),
      new_uuid_(IsOnEmptyMountPoint(dir_) ? NewStandInUuid() : ""),
      opened_(IdOfDirectory(dir_)) {}

void DataDirectory::Opened(const std::string& uuid) {
  ExitIfCovered();
  uuid_ = uuid;
  opened_ = IdOfDirectory(dir_);
  if (uuid == new_uuid_) LogInfo("store_begun_in_empty_folder dir=\"{}\"", dir_);
}

bool DataDirectory::ReplacesAnother(const LogStore& store, const std::string& log,
                                    const EpochHistory& history) const {
  if (!IsStandIn(uuid_)) return false;
  const MutexLock lock(&mutex_);
  Search& search = searches_[log];
  for (; !search.ended && search.epochs < history.entries().size(); ++search.epochs) {
    // The record may not be written yet. The next call tries again.
    const Result<Record> first =
        ReadRecord(store, log, history.entries()[search.epochs].first_index);
    if (!first.ok()) break;
    const Result<ControlState> control = DecodeControl(first->payload);
    const Member* const self = control.ok() ? control->config.Find(node_) : nullptr;
    if (self == nullptr || self->directory == 0) continue;
    search.ended = true;
    search.replaces = self->directory != DirectoryOf(uuid_);
  }
  return search.replaces;
}

void DataDirectory::ExitIfCovered() const {
  const DirectoryId now = IdOfDirectory(dir_);
  if (!opened_ || now == opened_ || (!now && !IsHiddenByOtherDisk(dir_, opened_->first))) return;
  LogCritical("data_directory_replaced dir=\"{}\": start kembard again to use it", dir_);
  std::_Exit(EXIT_FAILURE);
}

}  // namespace kembar
