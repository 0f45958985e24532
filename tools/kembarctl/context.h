// SPDX-License-Identifier: Apache-2.0
// context.h — what every command of kembarctl uses: the global options, the connection to the
// nodes, and the functions that print.
//
// Standard output is for data only. Everything else goes to standard error. An error is one line.
//
// Thread-safety: none; kembarctl runs one command on one thread.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/clock.h"
#include "proto/wire/credentials.h"
#include "proto/wire/rpc_status.h"
#include "replicator/schema/items.h"
#include "tools/client/appender.h"
#include "tools/client/cluster.h"
#include "tools/client/follower.h"
#include "tools/client/reader.h"
#include "tools/terminal/format.h"

namespace kembar::ctl {

// Exit codes of all commands but `check`.
inline constexpr int kExitOk = 0;
inline constexpr int kExitFailed = 1;
inline constexpr int kExitUsage = 2;

struct Globals {
  std::string node;    // HOST:PORT[,HOST:PORT…]
  std::string here;    // the node of this server; empty: not known
  std::string log;     // empty: the nodes' only log
  std::string output;  // "table", "json", or empty: the command's default
  bool yes = false;
  double timeout_s = 30;
  TlsFiles tls;
};

// The options that several commands share; see CommandLine::Shared.
struct Selection {
  std::string at;                     // the node to read from; empty: the primary
  std::string as_of;                  // an index, a time, or "cut"; empty: now
  std::string source;                 // a captured database or directory; empty: the only one
  std::vector<std::string> packages;  // empty: all
  std::string reason;                 // why the operator makes a change; it is recorded in the log
};

using client::Call;

class Context {
 public:
  Globals globals;
  Selection selected;
  bool wrong_usage = false;  // the command line is wrong: exit code 2
  // Set for a command that must get all it can out of a damaged last copy; see Reader.
  std::shared_ptr<client::Losses> losses;

  // Returns the cluster, after one Refresh. kUnavailable: no node answers.
  Result<client::Cluster*> Connect();
  // Connects, and finds the log that --log names, or the only one. The functions below do it, too.
  Status Open();
  // These two are valid after Open has succeeded.
  client::Cluster* cluster() const { return cluster_.get(); }
  const std::string& log() const { return log_; }
  // Returns the site with this name. Fails if it does not answer.
  Result<const client::NodeView*> Site(const std::string& name);
  // Returns the primary, or else the node with the highest commit index.
  Result<const client::NodeView*> BestNode();
  // Returns the node to read from: the one that --at names, or else BestNode. It reads past
  // damage, if `losses` is set and no other site has mended the damage or could.
  Result<std::shared_ptr<client::NodeStubs>> Reader();
  // Returns the object that finds the primary for appends. The context owns it.
  Result<client::PrimaryFollower*> Follower();
  Result<std::shared_ptr<client::NodeStubs>> Primary();
  // Appends one record and waits until it is acknowledged. If `position` is 0, chooses a new one.
  Result<v1::AppendResponse> Append(v1::Draft draft, const std::string& source = OwnSource(),
                                    uint64_t position = 0);
  // The same for a new version of an item, from this operator.
  Result<v1::AppendResponse> Put(const std::string& package, const std::string& item,
                                 std::string payload);
  // Returns an appender for `source` that knows the source's last position. Call Open first.
  Result<std::unique_ptr<client::Appender>> StartAppender(const std::string& source,
                                                          client::Appender::AckFn on_ack);

  client::Millis timeout() const;
  client::Deadline deadline() const { return client::Deadline::After(timeout()); }
  // Returns the text of --reason, or else `usual`.
  std::string ReasonOr(const std::string& usual) const {
    return selected.reason.empty() ? usual : selected.reason;
  }
  // Asks the operator to type `word`, in upper or lower case. Asks nothing with --yes. kCancelled:
  // the operator typed something else.
  Status Confirm(std::string_view question, const std::string& word,
                 const std::string& refusal = "not confirmed; nothing was changed") const;
  // Returns an error about the command line itself, and sets the exit code to 2.
  Status WrongUsage(const std::string& message, const std::string& hint);
  // Returns the operator's name for the log: the one in the certificate, or else "user@host".
  static std::string Actor();
  static std::string OwnSource() { return kPersonSource + Actor(); }

 private:
  std::unique_ptr<client::Cluster> cluster_;
  std::string log_;
  bool told_uncommitted_ = false;
  std::unique_ptr<client::PrimaryFollower> follower_;
  std::map<std::string, uint64_t> positions_;  // source -> the last position that Append chose
};

// Writes data to standard output; the write is checked when the program ends.
void Print(std::string_view text);
// Returns the seconds since `start_ns`, a result of MonoNs(), rounded down to milliseconds.
double SecondsSince(int64_t start_ns);

// Prints lines for people on standard error, translated if texts.cc has the text. Control
// characters are replaced, because a server may have sent them. An empty text prints nothing.
void Note(std::string_view english);
// The same for a text with "{}" for each value. The text is translated before the values are filled
// in, so they stay as they are.
void Note(std::string_view english, const std::vector<std::string>& values);
// Prints "error: …" and "hint: …" like Note. In a pipe, both are on one line.
void PrintError(const Status& status);

// Returns the name of this machine; empty: it is not known.
std::string HostName();

// Reads the command line, runs the command and prints its error. Returns the exit code.
int Main(int argc, char** argv);

}  // namespace kembar::ctl
