// SPDX-License-Identifier: Apache-2.0
#include "tools/office/leftovers/rehearsal_state.h"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <filesystem>

#include "node/service/files.h"
#include "replicator/base/json.h"
#include "tools/common/client/deadline.h"
#include "tools/common/json/json.h"

namespace kembar::office {
namespace {

constexpr int kRehearsalFormat = 1;

std::string RehearsalLockPath(const std::string& config_dir) {
  return config_dir + "/rehearsal.lock";
}

template <class State, class Each>
void ForEachRehearsalField(State* s, const Each& each) {
  each("log", s->log);
  each("token", s->token);
  each("index", s->index);
  each("begun_us", s->begun_us);
  each("database", s->database);
  each("system", s->system);
  each("oid", s->oid);
  each("earlier_oid", s->earlier_oid);
  each("earlier_needs_consent", s->earlier_needs_consent);
  each("roles", s->roles);
  each("dir", s->dir);
  each("dir_is_default", s->dir_is_default);
  each("made", s->made);
  each("marked", s->marked);
  each("bytes", s->bytes);
  each("files", s->files);
  each("filled_us", s->filled_us);
}

template <class Fixed, class Each>
void ForEachFixedField(Fixed* f, const Each& each) {
  each("path", f->path);
  each("inode", f->inode);
  each("user", f->user);
  each("group", f->group);
  each("mode", f->mode);
}

std::optional<RehearsalState> DecodeRehearsalState(const std::string& text) try {
  const auto from = [](const common::Json& object) {
    return [&object](const char* name, auto& field) { object.at(name).get_to(field); };
  };
  const common::Json json = ParseJson<common::Json>(text, kOwnJson);
  RehearsalState state;
  ForEachRehearsalField(&state, from(json));
  for (const common::Json& one : json.at("fixed"))
    ForEachFixedField(&state.fixed.emplace_back(), from(one));
  const bool is_token = !state.token.empty() &&
                        state.token.find_first_not_of("0123456789abcdef_") == std::string::npos;
  if (json.at("format") != kRehearsalFormat || !is_token) return std::nullopt;
  return state;
} catch (const common::Json::exception&) {
  return std::nullopt;
}

}  // namespace

std::string RehearsalStatePath(const std::string& config_dir) {
  return config_dir + "/rehearsal.state";
}

Result<std::optional<RehearsalState>> ReadRehearsalState(const std::string& config_dir) {
  const std::string path = RehearsalStatePath(config_dir);
  if (std::error_code error; !std::filesystem::exists(path, error))
    return std::optional<RehearsalState>();
  ASSIGN_OR_RETURN(const std::string text, ReadFile(path));
  std::optional<RehearsalState> state = DecodeRehearsalState(text);
  if (state) return state;
  return Status(Code::kCorrupt, Msg("{} cannot be read", {path}),
                Msg("delete it, and type the command again"));
}

Status WriteRehearsalState(const std::string& config_dir, const RehearsalState& state) {
  const auto to = [](common::Json* object) {
    return [object](const char* name, const auto& field) { (*object)[name] = field; };
  };
  common::Json json = {{"format", kRehearsalFormat}, {"fixed", common::Json::array()}};
  ForEachRehearsalField(&state, to(&json));
  for (const FixedDirectory& one : state.fixed)
    ForEachFixedField(&one, to(&json["fixed"].emplace_back()));
  const std::string text = common::Dump(json) + "\n";
  if (ParseJson<common::Json>(text, kOwnJson) != json) {
    return {Code::kInvalid, Msg("the name of {}, or of a mount in it, is not UTF-8", {state.dir})};
  }
  return WriteFile(RehearsalStatePath(config_dir), text, {.mode = 0644});
}

// A takeover locks the directory. The rehearsal has that lock only while it takes its own, which is
// of the kind that names its process.
Result<Fd> LockRehearsal(const std::string& config_dir) {
  std::error_code error;
  std::filesystem::create_directories(config_dir, error);
  const Fd directory(::open(config_dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  Fd file(::open(RehearsalLockPath(config_dir).c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
                 0600));
  if (!directory.ok() || !file.ok()) {
    return Status(Code::kDenied, Msg("no file can be written in {}", {config_dir}),
                  Msg("type the command with sudo"));
  }
  struct flock lock {};
  lock.l_type = F_WRLCK;
  if (::flock(directory.get(), LOCK_EX | LOCK_NB) != 0 ||
      ::fcntl(file.get(), F_SETLK, &lock) != 0) {
    return Status(Code::kUnavailable,
                  Msg("a takeover or another rehearsal is running on this server"));
  }
  return file;
}

Status StopRehearsal(const std::string& config_dir) {
  const std::string path = RehearsalLockPath(config_dir);
  const Fd file(::open(path.c_str(), O_RDWR | O_NOFOLLOW | O_CLOEXEC));
  if (!file.ok()) return errno == ENOENT ? Status() : SystemError(Msg("read {}", {path}));
  // One that was suspended with Ctrl-Z takes only the last signal.
  const client::Deadline politely = client::Deadline::After(client::Millis(3'000));
  const client::Deadline deadline = client::Deadline::After(client::Millis(300'000));
  client::Backoff backoff;
  do {
    struct flock lock {};
    lock.l_type = F_WRLCK;
    if (::fcntl(file.get(), F_GETLK, &lock) != 0) return SystemError(Msg("read {}", {path}));
    if (lock.l_type == F_UNLCK) return {};
    if (lock.l_pid <= 0) break;  // it is in another container
    if (::kill(lock.l_pid, politely.expired() ? SIGKILL : kTakeoverSignal) != 0 && errno != ESRCH)
      break;
  } while (backoff.Wait(deadline));
  return {Code::kUnavailable, Msg("a rehearsal is running on this server, and cannot be ended"),
          Msg("end it with Ctrl-C, and type the command again")};
}

}  // namespace kembar::office
