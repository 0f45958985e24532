// SPDX-License-Identifier: Apache-2.0
// scratch_server.h — a temporary directory with a PostgreSQL server in it, for a restore drill. The
// server listens on a socket in that directory, which no other user may enter.
//
// A shell starts the server and waits for the end of this program. So the server and the directory
// are removed even if this program is killed.
//
// Thread-safety: one thread. Any thread may call StopServer.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "node/service/fd.h"
#include "replicator/base/status.h"

namespace kembar::postgres {

// Returns the program directory of the newest installed server. kNotFound: there is none.
Result<std::string> FindServerPrograms();

class ScratchServer {
 public:
  // Creates the directory below `parent`. `programs` is where initdb and pg_ctl are; empty: no
  // server is started. If this program runs as root, the server runs as the user of the drills, or
  // as postgres where that user does not exist.
  static Result<std::unique_ptr<ScratchServer>> Make(const std::string& parent,
                                                     const std::string& programs);
  // Waits until the server has stopped and the directory is deleted.
  ~ScratchServer();
  // Begins to stop the server, whatever it is doing. All its connections are lost.
  void StopServer() const;

  const std::string& directory() const { return directory_; }
  // `role` must exist on the server. kSuperuser always exists.
  std::string Dsn(const std::string& role, const std::string& database) const;
  static constexpr char kSuperuser[] = "kembar_scratch";

 private:
  ScratchServer(std::string directory, Fd shell_fd, pid_t shell)
      : directory_(std::move(directory)), shell_fd_(std::move(shell_fd)), shell_(shell) {}

  const std::string directory_;
  Fd shell_fd_;  // the shell's standard input and output
  const pid_t shell_;
};

}  // namespace kembar::postgres
