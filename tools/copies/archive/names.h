// SPDX-License-Identifier: Apache-2.0
// names.h — the names of an archive's objects, and the order of its steps
// (docs/internals/formats.md).
//
// An archive grows in steps. A step is two objects: a pack with records and chunks, and a head that
// describes the pack. The name of a head says which step came before it, and only the owner of the
// archive's key can make such a name. So a listing is enough to drop what others have added, and to
// put the steps in order.
//
// The names of format 2 have no slash, because MinIO lists nothing in a folder once somebody has
// added an object with the folder's name. A step has the format of its parent, so the programs that
// began an archive of format 1 still read all of it.
//
// Pure.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/copies/archive/key.h"

namespace kembar::archive {

// The format of each first step that is written now.
inline constexpr uint8_t kArchiveFormat = 2;
inline constexpr std::array<uint8_t, 2> kArchiveFormats = {2, 1};
// `parent`, `content` and `id` are 32 hexadecimal digits each.
inline constexpr size_t kIdDigits = 32;

struct StepName {
  std::string folder;   // the result of LogFolder
  uint64_t number = 0;  // from 1 on; one more than that of the parent
  std::string parent;   // the id of the step before; zeros for step 1
  std::string content;  // stands for the bytes of the head
  std::string id;       // stands for all of the above

  uint8_t format() const { return folder.ends_with('/') ? 1 : 2; }
  bool operator==(const StepName&) const = default;
};

// The names of all objects of this format begin with this.
std::string TopFolder(uint8_t format = kArchiveFormat);
// Those of this log begin with this. It does not reveal the log's name.
std::string LogFolder(const ArchiveKey& key, const std::string& log,
                      uint8_t format = kArchiveFormat);
// Both take the result of LogFolder.
std::string HeadsFolder(const std::string& folder);
std::string PacksFolder(const std::string& folder);
// Names the step with this encoded head. `parent` is null for the first step.
StepName NameStep(const ArchiveKey& key, const std::string& folder, const StepName* parent,
                  std::string_view head);
// Whether these are the bytes for which NameStep has made this name.
bool IsHeadOf(const ArchiveKey& key, const StepName& step, std::string_view head);

std::string HeadObject(const StepName& step);
// Nobody without the key can tell the name of the head from that of its pack.
std::string PackObject(const ArchiveKey& key, const StepName& step);
// The reverse of HeadObject. Takes any text. Nothing: the name was not made with this key.
std::optional<StepName> ParseHeadObject(const ArchiveKey& key, std::string_view object);

// The steps that lead to one step, the oldest first.
struct StepChain {
  std::vector<StepName> steps;
  // The number of the first step whose head is missing; 0: none is. Below a missing head, the chain
  // goes on with the newest end that is older.
  uint64_t first_missing = 0;
};

// The steps of one log. They branch where two runs have continued the same step.
class StepTree {
 public:
  void Add(const StepName& step) { steps_.emplace(step.id, step); }

  const std::map<std::string, StepName>& by_id() const { return steps_; }
  // Null: it is the first step, or the head of its parent is missing.
  const StepName* ParentOf(const StepName& step) const;
  // The steps that no other step continues, the highest number first.
  std::vector<StepName> Ends() const;
  StepChain ChainTo(const StepName& end) const;

 private:
  std::map<std::string, StepName> steps_;
};

}  // namespace kembar::archive
