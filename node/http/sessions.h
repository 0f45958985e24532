// SPDX-License-Identifier: Apache-2.0
// sessions.h — who is logged in to the committee's page, and who has tried too many passwords.
// Both are kept in memory only. Times are those of a steady clock, which the caller reads.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "node/service/mutex.h"
#include "replicator/base/digest.h"

namespace kembar {

struct Login {
  std::string log;
  std::string name;
  Digest account{};  // the hash of the account's payload; with another one, the session is over
};

// A session ends after an hour without a request, and after 12 hours in any case. An account has
// at most 20 sessions; one more ends the one that was used longest ago.
class Sessions {
 public:
  // Returns the secret for the browser's cookie. Only its hash is kept.
  std::string Open(const Login& login, int64_t now_ms);
  std::optional<Login> Find(const std::string& secret, int64_t now_ms);
  void Close(const std::string& secret);

 private:
  struct Session {
    Login login;
    int64_t opened_ms = 0;
    int64_t used_ms = 0;
    bool IsOver(int64_t now_ms) const;
  };
  Mutex mutex_;
  std::map<Digest, Session> open_ GUARDED_BY(mutex_);
};

// In 15 minutes it allows 5 wrong passwords for one name from one address, 30 from one address,
// and 50 for one name. So a stranger at one address cannot lock a person out. Names that have no
// account count in the same way.
class LoginAttempts {
 public:
  // Counts an attempt as wrong, before its password is checked. Returns 0, or else refuses it and
  // returns how many milliseconds the client must wait.
  int64_t Begin(const std::string& name, const std::string& address, int64_t now_ms);
  // Whether Begin would refuse every name from this address.
  bool RefusesAll(const std::string& address, int64_t now_ms);
  // Takes the attempt back, because its password was right.
  void Succeed(const std::string& name, const std::string& address);

 private:
  struct Count {
    int wrong = 0;
    int64_t until_ms = 0;
  };
  using Who = std::pair<std::string, std::string>;  // name and address; empty: all of them
  Mutex mutex_;
  std::map<Who, Count> counts_ GUARDED_BY(mutex_);
};

}  // namespace kembar
