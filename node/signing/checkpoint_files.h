// SPDX-License-Identifier: Apache-2.0
// checkpoint_files.h — the folder DATA/checkpoints: a node's private keys, and for each log the
// state of its signatures, the public keys and the kept notes (docs/internals/formats.md).
//
// A *note* is a signed checkpoint (replicator/log/note.h). A change of the state, the public keys
// or the new notes is durable only after Sync.
//
// The state and the new notes of all logs are in one file, so that a hub syncs once for all of
// them. Older notes move into one file for each log.
//
// Thread-safety: one thread at a time, except for OlderNotes and HandedNotes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/signing/checksummed_lines.h"
#include "replicator/checkpoints/handover.h"
#include "replicator/checkpoints/signer.h"

namespace kembar {

class CheckpointFiles {
 public:
  explicit CheckpointFiles(const std::string& data_dir);

  // Reads the folder, which may be missing. It changes nothing, except that it deletes unfinished
  // files. What is damaged is logged and left out.
  Status Load();
  // Takes the public keys, the notes and the evidence of a directory that --rebuild has set aside.
  Status Inherit(const std::string& old_data_dir);
  // Makes all changes durable.
  Status Sync() { return state_.Sync(); }

  // The present keys. Nothing: there are none with this name, or their file is damaged.
  std::optional<SiteKeys> LoadKeys(const std::string& name);
  // Makes new keys, durably. The old private keys are gone then, and their public keys stay.
  Result<SiteKeys> MakeKeys(const std::string& name);
  std::vector<NoteKey> OwnPublicKeys() const;

  std::vector<std::string> Logs() const;  // those that have a state
  LogSigner SignerOf(const std::string& log) const;
  void Put(const std::string& log, const LogSigner& signer);
  void Keep(const std::string& log, const CheckpointNote& note);
  void AddKeys(const std::string& log, const std::vector<NoteKey>& keys);
  Status Remove(const std::string& log);

  std::vector<CheckpointNote> NewNotes(const std::string& log) const;
  Result<std::vector<CheckpointNote>> OlderNotes(const std::string& log) const;
  // Makes the new notes older ones, and thins them. `site` is this node's name.
  Status AgeNotes(const std::string& log, const std::string& site, int64_t now_s);
  // Adds notes to the older ones, durably.
  Status AddOlderNotes(const std::string& log, std::vector<CheckpointNote> notes);

  // A site hands over its old notes and keys to a node that lacks them. They are kept apart from
  // all that. WantedFrom is the size from which notes are still wanted of that site; 0: all have
  // come.
  uint64_t WantedFrom(const std::string& log, const std::string& site) const;
  std::map<std::string, std::vector<NoteKey>> HandedKeys(const std::string& log) const;  // by site
  void PutHandover(const std::string& log, const std::string& site, const Handover& handover);
  Result<std::vector<CheckpointNote>> HandedNotes(const std::string& log) const;
  Status AddHandedNotes(const std::string& log,
                        const std::vector<CheckpointNote>& notes);  // durably

 private:
  std::string HandedPath(const std::string& log) const;
  std::string NotesPath(const std::string& log) const;
  std::vector<std::string> NamesWith(const std::string& prefix) const;

  const std::string dir_;
  ChecksummedMap state_;
};

// Gives a stopped node the keys and notes of a file LOG.checkpoints. It may be repeated. kInvalid
// or kCorrupt: the text is malformed, or a signature is wrong; then nothing is written.
Status RestoreCheckpoints(const std::string& data_dir, const std::string& log,
                          std::string_view text);

}  // namespace kembar
