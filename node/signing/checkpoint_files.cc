// SPDX-License-Identifier: Apache-2.0
#include "node/signing/checkpoint_files.h"

#include <sys/stat.h>

#include <cerrno>
#include <utility>

#include "node/service/files.h"
#include "node/service/log.h"
#include "node/service/random.h"
#include "replicator/base/decimal.h"
#include "replicator/checkpoints/kept_notes.h"

namespace kembar {
namespace {

constexpr char kPrivateKeysFile[] = "/private-keys";
// The names in the file of states. The id of a log follows each prefix.
constexpr char kOwnKeysName[] = "own-keys";
constexpr char kStateNames[] = "state/";
constexpr char kKeysNames[] = "keys/";
constexpr char kNoteNames[] = "note/";      // and then "/" and the note's size
constexpr char kWantedNames[] = "wanted/";  // these two go on with "/" and a site
constexpr char kHandedNames[] = "handed/";

std::string KeyLinesOf(const std::vector<NoteKey>& keys) {
  return FormatKeptCheckpoints({keys, {}});
}

std::vector<NoteKey> StoredKeys(const std::string& lines) {
  Result<std::vector<NoteKey>> keys = ParseNoteKeys(lines);
  if (keys.ok()) return *std::move(keys);
  LogError("checkpoint_keys_unreadable error=\"{}\"", keys.status().ToString());
  return {};
}

std::string NoteLinesOf(const std::vector<CheckpointNote>& notes) {
  std::string lines;
  for (const CheckpointNote& one : notes) lines += ChecksummedLine("note", FormatNote(one.note));
  return lines;
}

void AddStoredNote(std::string_view text, std::vector<CheckpointNote>* notes) {
  Result<CheckpointNote> note = ParseCheckpointNote(text);
  if (note.ok()) return notes->push_back(*std::move(note));
  LogError("checkpoint_unreadable error=\"{}\"", note.status().ToString());
}

Result<std::vector<CheckpointNote>> ReadStoredNotes(const std::string& path) {
  std::vector<CheckpointNote> notes;
  const auto add = [&notes](std::string_view, const std::string& text) {
    AddStoredNote(text, &notes);
  };
  RETURN_IF_ERROR(ReadChecksummedLines(path, add).status());
  return notes;
}

SiteKeys KeysOfSeeds(const std::string& name, const std::string& signing,
                     const std::string& cosigning, std::vector<NoteKey> old) {
  SiteKeys keys{NoteSigner(name, NoteKeyType::kSigning, signing),
                NoteSigner(name, NoteKeyType::kCosigning, cosigning), std::move(old)};
  for (const NoteKey& key : {keys.signing.key(), keys.cosigning.key()}) {
    std::erase(keys.all, key);
    keys.all.push_back(key);
  }
  return keys;
}

}  // namespace

CheckpointFiles::CheckpointFiles(const std::string& data_dir)
    : dir_(data_dir + "/checkpoints"), state_(dir_ + "/state") {}

Status CheckpointFiles::Load() {
  RETURN_IF_ERROR(DeleteUnfinishedFiles(dir_));
  ASSIGN_OR_RETURN(const size_t damaged, state_.Load());
  if (damaged > 0) LogWarning("checkpoint_lines_skipped dir=\"{}\" lines={}", dir_, damaged);
  return {};
}

// The node begins with an empty log and with new keys, so its last signature binds it no more.
// Of each state only the log's identity, the evidence of two histories, and the changes of the
// primary that nobody has ordered are kept.
Status CheckpointFiles::Inherit(const std::string& old_data_dir) {
  CheckpointFiles old(old_data_dir);
  RETURN_IF_ERROR(old.Load());
  for (const auto& [name, value] : old.state_.values()) state_.Set(name, value);
  for (const std::string& log : Logs()) {
    const LogSigner before = SignerOf(log);
    SigningState state;
    state.log_uuid = before.state().log_uuid;
    state.evidence = before.state().evidence;
    for (Contradiction& known : state.evidence) known.acknowledged = true;
    state.primaries.unordered = before.state().primaries.unordered;
    Put(log, LogSigner(std::move(state), before.keys()));
  }
  RETURN_IF_ERROR(Sync());
  for (const std::string& log : Logs()) {
    ASSIGN_OR_RETURN(std::vector<CheckpointNote> notes, old.OlderNotes(log));
    RETURN_IF_ERROR(AddOlderNotes(log, std::move(notes)));
    ASSIGN_OR_RETURN(const std::vector<CheckpointNote> handed, old.HandedNotes(log));
    RETURN_IF_ERROR(AddHandedNotes(log, handed));
  }
  return {};
}

std::optional<SiteKeys> CheckpointFiles::LoadKeys(const std::string& name) {
  std::map<std::string, std::string> lines;
  const Result<size_t> damaged = ReadChecksummedLines(
      dir_ + kPrivateKeysFile, [&lines](std::string_view what, std::string value) {
        lines[std::string(what)] = std::move(value);
      });
  if (damaged.ok() && *damaged == 0 && lines.empty()) return std::nullopt;
  if (lines["signing"].size() != kEd25519KeyBytes ||
      lines["cosigning"].size() != kEd25519KeyBytes || lines["name"].empty()) {
    LogError("signing_keys_lost file=\"{}{}\" error=\"{}\"", dir_, kPrivateKeysFile,
             damaged.ok() ? "it is damaged" : damaged.status().ToString());
    return std::nullopt;
  }
  // The public keys are kept even if the node has another name by now, because old notes need them.
  SiteKeys keys = KeysOfSeeds(lines["name"], lines["signing"], lines["cosigning"], OwnPublicKeys());
  state_.Set(kOwnKeysName, KeyLinesOf(keys.all));
  if (lines["name"] != name) return std::nullopt;
  return keys;
}

// The private keys come first: LoadKeys lists their public keys again, if a crash has lost them.
Result<SiteKeys> CheckpointFiles::MakeKeys(const std::string& name) {
  const std::string signing = RandomBytes(kEd25519KeyBytes);
  const std::string cosigning = RandomBytes(kEd25519KeyBytes);
  SiteKeys keys = KeysOfSeeds(name, signing, cosigning, OwnPublicKeys());
  RETURN_IF_ERROR(Sync());  // the old public keys
  RETURN_IF_ERROR(ReplaceChecksummedLines(
      dir_ + kPrivateKeysFile, ChecksummedLine("name", name) + ChecksummedLine("signing", signing) +
                                   ChecksummedLine("cosigning", cosigning)));
  state_.Set(kOwnKeysName, KeyLinesOf(keys.all));
  LogInfo("signing_keys_made signing={} cosigning={}", FormatNoteKey(keys.signing.key()),
          FormatNoteKey(keys.cosigning.key()));
  return keys;
}

std::vector<NoteKey> CheckpointFiles::OwnPublicKeys() const {
  return StoredKeys(state_.Get(kOwnKeysName));
}

std::vector<std::string> CheckpointFiles::NamesWith(const std::string& prefix) const {
  std::vector<std::string> names;
  auto next = state_.values().lower_bound(prefix);
  for (; next != state_.values().end() && next->first.starts_with(prefix); ++next) {
    names.push_back(next->first);
  }
  return names;
}

std::vector<std::string> CheckpointFiles::Logs() const {
  std::vector<std::string> logs = NamesWith(kStateNames);
  for (std::string& name : logs) name.erase(0, sizeof kStateNames - 1);
  return logs;
}

LogSigner CheckpointFiles::SignerOf(const std::string& log) const {
  const std::string bytes = state_.Get(kStateNames + log);
  Result<SigningState> state = bytes.empty() ? SigningState() : DecodeSigningState(bytes);
  if (!state.ok()) {
    LogError("checkpoint_state_lost log={} error=\"{}\"", log, state.status().ToString());
    state = SigningState();
  }
  return {*std::move(state), StoredKeys(state_.Get(kKeysNames + log))};
}

void CheckpointFiles::Put(const std::string& log, const LogSigner& signer) {
  state_.Set(kKeysNames + log, KeyLinesOf(signer.keys()));
  state_.Set(kStateNames + log, EncodeSigningState(signer.state()));
}

void CheckpointFiles::Keep(const std::string& log, const CheckpointNote& note) {
  state_.Set(kNoteNames + log + "/" + std::to_string(note.checkpoint.size), FormatNote(note.note));
}

void CheckpointFiles::AddKeys(const std::string& log, const std::vector<NoteKey>& keys) {
  const LogSigner known = SignerOf(log);
  Put(log, LogSigner(known.state(), StoredKeys(KeyLinesOf(known.keys()) + KeyLinesOf(keys))));
}

Status CheckpointFiles::Remove(const std::string& log) {
  for (const char* names : {kNoteNames, kWantedNames, kHandedNames}) {
    for (const std::string& name : NamesWith(names + log + "/")) state_.Set(name, {});
  }
  state_.Set(kStateNames + log, {});
  state_.Set(kKeysNames + log, {});
  for (const std::string& path : {NotesPath(log), HandedPath(log)}) {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT)
      return SystemError(Msg("delete {}", {path}));
  }
  return Sync();
}

std::string CheckpointFiles::NotesPath(const std::string& log) const {
  return dir_ + "/" + log + ".notes";
}

std::vector<CheckpointNote> CheckpointFiles::NewNotes(const std::string& log) const {
  std::vector<CheckpointNote> notes;
  for (const std::string& name : NamesWith(kNoteNames + log + "/")) {
    AddStoredNote(state_.Get(name), &notes);
  }
  return notes;
}

Result<std::vector<CheckpointNote>> CheckpointFiles::OlderNotes(const std::string& log) const {
  return ReadStoredNotes(NotesPath(log));
}

// The first call of each day thins the whole file. The others only add to it.
Status CheckpointFiles::AgeNotes(const std::string& log, const std::string& site, int64_t now_s) {
  constexpr int64_t kSecondsOfDay = 86'400;
  std::vector<CheckpointNote> notes = NewNotes(log);
  if (notes.empty()) return {};
  const std::string path = NotesPath(log);
  struct stat file {};
  const bool whole =
      ::stat(path.c_str(), &file) == 0 && file.st_mtime / kSecondsOfDay != now_s / kSecondsOfDay;
  if (whole) {
    ASSIGN_OR_RETURN(const std::vector<CheckpointNote> older, OlderNotes(log));
    notes.insert(notes.begin(), older.begin(), older.end());
  }
  ThinNotes(site, now_s, &notes);
  RETURN_IF_ERROR(
      (whole ? ReplaceChecksummedLines : AppendChecksummedLines)(path, NoteLinesOf(notes)));
  for (const std::string& name : NamesWith(kNoteNames + log + "/")) state_.Set(name, {});
  return {};
}

Status CheckpointFiles::AddOlderNotes(const std::string& log, std::vector<CheckpointNote> notes) {
  if (notes.empty()) return {};
  ASSIGN_OR_RETURN(const std::vector<CheckpointNote> older, OlderNotes(log));
  notes.insert(notes.begin(), older.begin(), older.end());
  SortNotes(&notes);
  return ReplaceChecksummedLines(NotesPath(log), NoteLinesOf(notes));
}

std::string CheckpointFiles::HandedPath(const std::string& log) const {
  return dir_ + "/" + log + ".handed";
}

uint64_t CheckpointFiles::WantedFrom(const std::string& log, const std::string& site) const {
  uint64_t size = 0;
  return ReadNumber(state_.Get(kWantedNames + log + "/" + site), &size) ? size : 1;
}

std::map<std::string, std::vector<NoteKey>> CheckpointFiles::HandedKeys(
    const std::string& log) const {
  std::map<std::string, std::vector<NoteKey>> keys;
  const std::string prefix = kHandedNames + log + "/";
  for (const std::string& name : NamesWith(prefix)) {
    keys[name.substr(prefix.size())] = StoredKeys(state_.Get(name));
  }
  return keys;
}

void CheckpointFiles::PutHandover(const std::string& log, const std::string& site,
                                  const Handover& handover) {
  state_.Set(kHandedNames + log + "/" + site, KeyLinesOf(handover.keys));
  state_.Set(kWantedNames + log + "/" + site, std::to_string(handover.wants_from));
}

Result<std::vector<CheckpointNote>> CheckpointFiles::HandedNotes(const std::string& log) const {
  return ReadStoredNotes(HandedPath(log));
}

Status CheckpointFiles::AddHandedNotes(const std::string& log,
                                       const std::vector<CheckpointNote>& notes) {
  return notes.empty() ? Status() : AppendChecksummedLines(HandedPath(log), NoteLinesOf(notes));
}

Status RestoreCheckpoints(const std::string& data_dir, const std::string& log,
                          std::string_view text) {
  ASSIGN_OR_RETURN(KeptCheckpoints kept, ParseKeptCheckpoints(text));
  for (const CheckpointNote& one : kept.notes) {
    const Msg which = Msg("the checkpoint of record {}", {one.checkpoint.size});
    const Result<std::vector<GoodSignature>> good = VerifyNote(one.note, kept.keys);
    if (!good.ok() || good->size() != one.note.signatures.size()) {
      return {Code::kCorrupt, Msg("{} has a wrong signature, or one of an unknown key", {which})};
    }
  }
  std::erase_if(kept.notes, [](const CheckpointNote& one) { return !IsCosigned(one.note); });
  CheckpointFiles files(data_dir);
  RETURN_IF_ERROR(files.Load());
  files.AddKeys(log, kept.keys);
  RETURN_IF_ERROR(files.Sync());
  return files.AddOlderNotes(log, std::move(kept.notes));
}

}  // namespace kembar
