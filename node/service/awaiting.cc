// SPDX-License-Identifier: Apache-2.0
#include "node/service/awaiting.h"

namespace kembar {
namespace {

thread_local WaitNote* note_of_thread = nullptr;

}  // namespace

Msg Awaited::ToMsg() const {
  switch (kind) {
    case kHostName: return Msg("the DNS lookup of {}", {name});
    case kNode: return Msg("kembard at {}", {name});
    case kPostgres: return Msg("PostgreSQL at {}", {name});
    case kBucket: return Msg("the S3 server {}", {name});
    case kProgram: return Msg("the program {}", {name});
    case kPath: break;
  }
  return Msg::Plain(name);
}

void WaitNote::Adopt() { note_of_thread = this; }

WaitNote::State WaitNote::Read() const {
  const MutexLock lock(&mutex_);
  return state_;
}

Awaiting::Awaiting(Awaited::Kind kind, std::string_view name) {
  WaitNote* const note = note_of_thread;
  if (note == nullptr) return;
  const MutexLock lock(&note->mutex_);
  before_ = note->state_.awaited;
  note->state_ = {{kind, std::string(name)}, {}, note->state_.steps + 1};
}

Awaiting::~Awaiting() {
  WaitNote* const note = note_of_thread;
  if (!before_) return;
  const MutexLock lock(&note->mutex_);
  note->state_ = {*std::move(before_), {}, note->state_.steps + 1};
}

void NoteProgress(std::string_view below) {
  WaitNote* const note = note_of_thread;
  if (note == nullptr) return;
  const MutexLock lock(&note->mutex_);
  note->state_.below = below;
  ++note->state_.steps;
}

std::stop_token StopOfCheck() {
  return note_of_thread == nullptr ? std::stop_token() : note_of_thread->stop_.get_token();
}

}  // namespace kembar
