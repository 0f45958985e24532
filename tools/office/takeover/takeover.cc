// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/takeover.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <filesystem>
#include <memory>
#include <utility>

#include "node/service/clock.h"
#include "node/service/language.h"
#include "tools/office/leftovers/rehearsal_end.h"
#include "tools/office/takeover/attempt.h"
#include "tools/office/takeover/fill.h"

namespace kembar::office {
namespace {

// Adds what the person must know of the state in which the command ends.
Status ErrorOfTakeover(const client::LogHandle& handle, const CourseFacts& facts,
                       const Status& error) {
  // A command begins again only after the switch, except when it has waited for its files.
  const bool has_switched =
      facts.repeated.size() > facts.repeated.count(TakeoverAction::kAwaitFiles);
  if (has_switched && error.code() == Code::kCancelled) {
    const common::LogView view = common::MakeLogView(handle.cluster()->nodes(), handle.log());
    return {Code::kCancelled,
            Msg("the takeover is not finished, but {} is the primary site now",
                {SiteName(view.primary)}),
            Msg("see kembarctl status, and then type the same command again")};
  }
  return facts.IsAgreed() && error.hint().empty()
             ? error.WithHint(Msg("type the same command again: it continues"))
             : error;
}

// The one loop of a takeover. Nothing else saves the journal.
Result<TakeoverResult> FollowCourse(TakeoverCommandState* command) {
  const client::LogHandle& handle = command->setting.handle;
  CourseFacts facts;
  auto attempt = std::make_unique<TakeoverAttempt>(command, &facts);
  Status first_error;
  while (true) {
    CourseProgress& progress = attempt->journal().progress;
    const TakeoverAction action = NextTakeoverAction(progress, facts);
    switch (action) {
      case TakeoverAction::kEnd: return attempt->End();
      case TakeoverAction::kEndAgain: return attempt->EndAgain();
      case TakeoverAction::kKeepRunning: return attempt->KeepRunning();
      case TakeoverAction::kFail:
        return ErrorOfTakeover(handle, facts, first_error.ok() ? attempt->Refusal() : first_error);
      case TakeoverAction::kBeginAgain:
        attempt->PassOnChoices();
        Advance(action, {}, &progress, &facts);
        attempt = std::make_unique<TakeoverAttempt>(command, &facts);
        continue;
      default: break;
    }
    TakeoverOutcome outcome;
    const Status done = attempt->Do(action, &outcome);
    outcome.failed = !done.ok();
    const CourseProgress before = progress;
    const bool saves = Advance(action, outcome, &progress, &facts);
    const Status saved =
        saves ? WriteJournal(command->setting.options.config_dir, attempt->journal()) : Status();
    if (!saved.ok()) {
      progress = before;
      facts.did[action].failed = true;
    }
    for (const Status& error : {done, saved}) {
      if (!error.ok() && !first_error.ok()) handle.audience()->Warn(error);
      if (first_error.ok()) first_error = error;
    }
    if (first_error.ok()) facts.seen = attempt->Seen();
  }
}

}  // namespace

Result<Fd> LockTakeover(const std::string& dir) {
  ::umask(022);  // the services must be able to read what is written
  std::error_code error;
  std::filesystem::create_directories(dir, error);
  Fd lock(::open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock.ok() || ::access(dir.c_str(), W_OK) != 0) {
    return Status(Code::kDenied, Msg("no file can be written in {}", {dir}),
                  Msg("type the command with sudo"));
  }
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  return Status(Code::kUnavailable, Msg("another takeover is running on this server"));
}

Result<TakeoverResult> TakeOverOffice(const client::LogHandle& handle,
                                      const common::TakeoverOptions& options) {
  ASSIGN_OR_RETURN(TakeoverSetting setting, CompleteOptions(handle, options));
  TakeoverCommandState command{std::move(setting), MonoNs()};
  ASSIGN_OR_RETURN(const Fd lock, LockTakeover(command.setting.options.config_dir));
  ASSIGN_OR_RETURN(command.of_rehearsal, EndRehearsalForTakeover(command.setting));
  ASSIGN_OR_RETURN(TakeoverResult result, FollowCourse(&command));
  return EndWithFill(command.setting, std::move(result));
}

}  // namespace kembar::office
