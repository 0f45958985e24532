// SPDX-License-Identifier: Apache-2.0
// What a node tests before it starts. `kembard --check` runs the same tests.
#include "node/node.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <functional>
#include <sstream>
#include <system_error>

#include "node/certificate_files.h"
#include "node/chunk_bucket.h"
#include "node/config/access_rules.h"
#include "node/connection/credentials.h"
#include "node/connection/status_at_address.h"
#include "node/http/https_server.h"
#include "node/service/clock.h"
#include "node/service/data_mount.h"
#include "node/service/disk.h"
#include "node/service/errno_cause.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/listener.h"
#include "node/service/own_address.h"
#include "node/service/program.h"
#include "node/store/rocks_database.h"
#include "proto/wire/release.h"
#include "replicator/base/cause.h"
#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/health/alarms/alarms.h"

namespace kembar {
namespace {

Status CheckCertificate(const NodeConfig& config) {
  RETURN_IF_ERROR(UseTls(config.tls));
  RETURN_IF_ERROR(CheckExposure(config));
  if (OwnIdentity() == nullptr) return {};
  const std::vector<Alarm> alarms = CertificateAlarms(OwnSecondsValid());
  if (alarms.empty()) return {};
  return Status(Code::kPrecondition,
                Msg("{} expires in {} {day|days}",
                    {config.tls.certificate, Msg::Finished(alarms.front().Get(Field::kNumber))}),
                Msg(kRenewSite))
      .Because(Cause::kCertificateExpired);
}

// The CAs of the peers are known only after these have been asked.
Status CheckRenewals(const NodeConfig& config, Status* unread) {
  CertificateExpiries ends = CertificateFileExpiries(config, unread);
  ends.ca_certificates = CaExpiriesInUse();
  const std::vector<Alarm> alarms = WorstFirst(RenewalAlarms(ends, WallUs()));
  if (alarms.empty()) return {};
  const Status due(Code::kPrecondition, AlarmMsg(alarms.front()), AdviceOf(alarms.front()));
  const Condition is = alarms.front().condition;
  const bool is_own = is == Condition::kRenewNow || is == Condition::kRenewSoon;
  return is_own ? due.Because(Cause::kCertificateExpired) : due;
}

Status CheckCertificateOfPage(const NodeConfig& config) {
  Status checked = CheckPageCertificate(config.page);
  if (checked.code() != Code::kPrecondition) return checked;
  const std::optional<PublicCertificate> expired = ExpiryOfPage(config.page).of_page;
  if (!expired) return checked;
  return {Code::kPrecondition, checked.what(),
          Msg("get a new certificate from its issuer: {}", {expired->issuer})};
}

// While a log is empty here, its members are not known. So on a node with several peers, only the
// access rights prevent one peer from offering a log under the name of another peer's log.
Status CheckAccess(const NodeConfig& config) {
  AccessRules rules;
  if (!config.access.empty()) {
    ASSIGN_OR_RETURN(rules, AccessRules::Load(config.access));
    RETURN_IF_ERROR(rules.mistake());
  }
  // Not null: AddNodeChecks calls this only with TLS.
  const Identity* const self = OwnIdentity();
  const bool many_logs =
      config.accept_logs.size() > 1 || std::ranges::count(config.accept_logs, "*") > 0;
  if (config.peers.size() < 2 || !many_logs) return {};
  for (const PeerConfig& peer : config.peers) {
    if (peer.institution.empty()) {
      return {Code::kPrecondition,
              Msg("another institution could take the name of peer {}", {peer.name}),
              Msg("write its institution into its section [[peer]]")};
    }
    const Identity node{peer.institution, Identity::Kind::kNode, peer.name};
    const AccessRequest any_log{.right = Right::kReplicate, .log = "*"};
    if (peer.institution != self->institution &&
        rules.Judge(node, any_log, self->institution, WallUs()).allowed) {
      return {Code::kPrecondition, Msg("peer {} may replicate every log", {peer.name}),
              Msg("give it its own logs only, in the file that tls.access names: see the sample "
                  "hub-access.toml")};
    }
  }
  return {};
}

// An error of the file is told by CheckAccess.
Status FindExcessRights(const NodeConfig& config) {
  if (config.access.empty()) return {};
  const Result<AccessRules> rules = AccessRules::Load(config.access);
  return rules.ok() ? rules->FindExcess(WallUs()) : Status();
}

// The port must be free, or be used by a running kembard that is this node.
Status CheckPort(const NodeConfig& config) {
  int error = 0;
  Status free = ListeningSocket::Open(config.listen, &error).status();
  if (error == EADDRNOTAVAIL) return NoAddressOfThisServer("kembard.toml", config.listen);
  if (error != EADDRINUSE) return free;
  const Result<v1::StatusResponse> user = StatusAtAddress(LocalAddressOf(config.listen));
  if (user.ok() && user->node() == config.name) return {};
  // Silence, or a certificate that is refused, comes from this node itself if it is running.
  const bool is_other = user.ok() || user.status().cause() == Cause::kNotKembar;
  if (!is_other && IsDataDirectoryOpen(config.data))
    return user.status().Prepend(Msg::Plain(config.listen));
  const Msg seen = user.ok() ? Msg("node {} answers there", {user->node()}) : user.status().what();
  return {Code::kPrecondition, free.what() + "; " + seen,
          Msg("stop the program that has this port. This names it: sudo ss -ltnp 'sport = :{}'",
              {config.listen.substr(config.listen.rfind(':') + 1)})};
}

// Writes to a file without a name. A disk that cannot make one may still be sound. A folder that is
// missing, closed or full has a check of its own.
Status CheckDiskWrites(const std::string& folder) {
  const Fd file(::open(folder.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  if (file.ok() && ::write(file.get(), "k", 1) == 1 && ::fsync(file.get()) == 0) return {};
  const int error = errno;
  const Cause cause = CauseOfErrno(error);
  if (cause == Cause::kNone) return {};
  if (cause != Cause::kDiskError)
    return FileError(Msg("write {}", {folder}), {error, std::generic_category()});
  return Status(Code::kIo, Msg("the disk with {} fails: {}", {folder, ErrnoMsg(error)}),
                error == EROFS || error == ESTALE
                    ? Msg("see how it is mounted, and why: findmnt -T {}; journalctl -k -n 20",
                          {ShellWord(folder)})
                    : Msg("check that disk, and replace it if it is dead"))
      .Because(Cause::kDiskError);
}

Status CheckFreeSpace(const std::string& folder, uint64_t needed) {
  const Result<FileSystemSpace> disk = MeasureDisk(folder);
  if (!disk.ok()) {
    return disk.status().Prepend(Msg("cannot read the free space of the disk with {}", {folder}));
  }
  if (disk->free_inodes == 0) {
    return Status(Code::kPrecondition,
                  Msg("all {} inodes of the disk with {} are in use, so no file can be created",
                      {disk->used_inodes, folder}),
                  Msg("delete files there that nobody needs. This finds folders with many: sudo "
                      "du --inodes -x -t 10000 $(stat -c %m {})",
                      {ShellWord(folder)}))
        .Because(Cause::kNoInodes);
  }
  if (disk->free_bytes >= needed) return {};
  return Status(Code::kPrecondition,
                Msg("only {} MiB are free on the disk with {}, and {} are needed",
                    {disk->free_bytes >> 20, folder, needed >> 20}),
                Msg("free up disk space there, enlarge the disk, or lower node.disk_reserve"))
      .Because(Cause::kNoSpace);
}

Status CheckData(const NodeConfig& config) {
  namespace fs = std::filesystem;
  RETURN_IF_ERROR(CheckMounted(config.data));
  Status written = CheckDiskWrites(config.data);
  if (!written.ok() && written.code() != Code::kFull) return written;
  RETURN_IF_ERROR(CheckDirectoryOwner(config.data));
  std::error_code error;
  fs::path folder = fs::absolute(config.data, error);
  if (error) return FileError(Msg("cannot use {}", {config.data}), error);
  // A directory that is missing will be created.
  int refusal = 0;
  while ((refusal = ::access(folder.c_str(), R_OK | W_OK | X_OK) == 0 ? 0 : errno) == ENOENT &&
         folder.has_relative_path())
    folder = folder.parent_path();
  if (refusal != 0) {
    Status closed = FileError(Msg("{} cannot write to {}", {UserName(), folder.string()}),
                              {refusal, std::generic_category()});
    if (refusal != EACCES) return closed;
    return closed.Fix("sudo install -d -o " + ShellWord(UserName()) + " -m 700 " +
                      ShellWord(config.data));
  }
  RETURN_IF_ERROR(CheckFreeSpace(folder.string(), kBlobReserves * config.disk_reserve_bytes));
  return written;  // a quota is not seen in the free space
}

// `kembar-certificates distrust` leaves a comment in the place of a CA. Nobody must be advised to
// trust that CA again.
bool IsPeerDistrusted(const PeerConfig& peer, const std::string& authorities) {
  std::istringstream lines(authorities);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("# distrusted ") && line.ends_with(" of " + peer.institution))
      return std::ranges::count(ListCas(authorities), peer.institution, &TrustedCa::institution) ==
             0;
  }
  return false;
}

// A peer without an address dials this node, so it cannot be asked.
Status CheckPeer(const PeerConfig& peer, const std::string& authorities) {
  if (IsPeerDistrusted(peer, authorities)) {
    return {Code::kPrecondition,
            Msg("{} is a peer, but its institution {} is distrusted here",
                {peer.name, peer.institution}),
            Msg("if it has left, delete its [[peer]] section from kembard.toml. To admit its new "
                "server: sudo kembarctl invite {}",
                {peer.name})};
  }
  const int64_t asked_us = WallUs();
  const Result<v1::StatusResponse> answer = StatusAtAddress(peer.address);
  if (!answer.ok()) {
    const Status failure = answer.status();
    const bool is_away = failure.cause() == Cause::kNone &&
                         (failure.code() == Code::kUnavailable || failure.code() == Code::kTimeout);
    const Cause cause = is_away ? Cause::kNodeUnreachable : failure.cause();
    const bool responds = cause == Cause::kNotKembar || cause == Cause::kMisfit;
    Msg advice = failure.advice();
    if (advice.empty() && IsUnreachable(cause))
      advice = Msg("check that kembard runs there, and that the network lets this server through");
    return Status(failure.code(),
                  responds ? Msg::Plain(peer.address) + ": " + failure.what()
                           : Msg("{} is not responding: {}", {peer.address, failure.what()}),
                  advice)
        .Because(cause);
  }
  if (answer->node() != peer.name) {
    return {Code::kPrecondition,
            Msg("at {} is node {}, not {}", {peer.address, answer->node(), peer.name}),
            Msg("correct the section [[peer]] here")};
  }
  RETURN_IF_ERROR(CheckTogether(Msg("node {}", {peer.name}), ReleaseOf(*answer),
                                Msg("this kembard"), ThisRelease()));
  return CheckClock(peer.name, answer->wall_us(), asked_us, WallUs());
}

}  // namespace

Status CheckExposure(const NodeConfig& config) {
  if (const Identity* const self = OwnIdentity()) {
    if (self->kind == Identity::Kind::kNode && self->name == config.name) return {};
    return {Code::kPrecondition,
            Msg("{} is the certificate of {}, not of node {}",
                {config.tls.certificate, self->ToString(), config.name}),
            Msg("kembar-certificates node {} {}", {self->institution, config.name})};
  }
  ASSIGN_OR_RETURN(const HostPort at, ParseHostPort(config.listen));
  if (IsLoopback(at.host)) return {};
  return {
      Code::kPrecondition,
      Msg("node.listen is {}, which other machines reach, and there is no [tls]", {config.listen}),
      Msg("create certificates with kembar-certificates, or listen on 127.0.0.1")};
}

// The logs of a damaged directory are not known. So a hub, whose peers each hold some of them, is
// never told that it has a copy elsewhere.
Status WithRecoveryHint(const NodeConfig& config, const Status& damage) {
  constexpr size_t kPeersOfOfficeMax = 2;
  if (config.peers.empty() || config.peers.size() > kPeersOfOfficeMax) return damage;
  const auto holds_records = [](const v1::LogStatus& log) { return log.durable_index() > 0; };
  for (const PeerConfig& peer : config.peers) {
    if (peer.address.empty()) return damage;
    const Result<v1::StatusResponse> answer =
        StatusAtAddress(peer.address, std::chrono::seconds(3));
    const bool has_copy = answer.ok() && answer->node() == peer.name &&
                          ReleaseOf(*answer).newest_protocol >= kOldestProtocol &&
                          std::ranges::any_of(answer->logs(), holds_records);
    if (!has_copy) return damage;
  }
  return damage.WithHint(
      Msg("check the disk. The other site holds a copy; make it the primary, if it is not. Then "
          "start this node once with kembard --config FILE --rebuild: this renames the directory, "
          "deletes nothing, and fetches everything from there"));
}

void AddNodeChecks(const NodeConfig& config, CheckRun* run) {
  using Results = std::vector<CheckResult>;
  const Awaited files{Awaited::kPath, config.tls.certificate};
  const CheckId tls =
      run->AddOne({"certificate", files}, [&config] { return CheckCertificate(config); });
  run->Add({"authorities", files, {tls}}, [] {
    const Status mistake = RevocationMistake();
    return mistake.ok() ? Results() : Results(1, {"authorities", mistake});
  });
  // The other checks need the certificate.
  const auto add = [run, tls](const std::string& what, const Awaited& awaited,
                              const CheckRun::Work& work, std::vector<CheckId> wants = {}) {
    return run->Add({what, awaited, {tls}, std::move(wants)}, [all = *run, tls, work] {
      return all.ResultsOf({tls}).front().result.ok() ? work() : Results();
    });
  };
  const auto add_one = [&add](const std::string& what, const Awaited& awaited,
                              const std::function<Status()>& work) {
    return add(what, awaited, [what, work] { return Results{{what, work()}}; });
  };
  if (!config.mistake.ok())
    add_one(Msg("names in the configuration").English(), files,
            [&config] { return config.mistake; });
  add("access", {Awaited::kPath, config.access}, [&config] {
    if (OwnIdentity() == nullptr) return Results();
    return Results{{"access", CheckAccess(config), FindExcessRights(config)}};
  });
  add_one("port", {Awaited::kNode, config.listen}, [&config] { return CheckPort(config); });
  if (!config.page.listen.empty()) {
    add_one(Msg("certificate of the page").English(), {Awaited::kPath, config.page.certificate},
            [&config] { return CheckCertificateOfPage(config); });
  }
  const Awaited data{Awaited::kPath, config.data};
  add_one(Msg("data directory").English(), data, [&config] { return CheckData(config); });
  const bool has_bucket = config.blobs.store == "s3";
  add("bucket", has_bucket ? Awaited{Awaited::kBucket, config.blobs.bucket.endpoint} : data,
      [&config, has_bucket] {
        const Status bucket = CheckChunkBucket(config);
        return has_bucket || !bucket.ok() ? Results(1, {"bucket", bucket}) : Results();
      });
  std::vector<CheckId> peers;
  for (const PeerConfig& peer : config.peers) {
    if (peer.address.empty()) continue;
    peers.push_back(add_one("node " + peer.name, {Awaited::kNode, peer.address}, [&config, &peer] {
      return CheckPeer(peer, ContentOrNothing(config.tls.authorities));
    }));
  }
  const std::string others = Msg("other certificates").English();
  const auto renewals = [&config, others] {
    if (OwnIdentity() == nullptr) return Results();
    Status unread;
    const Status due = CheckRenewals(config, &unread);
    return Results{
        {others, due, unread.Prepend(Msg("Kembar cannot warn before a certificate expires"))}};
  };
  add(others, files, renewals, peers);
}

}  // namespace kembar
