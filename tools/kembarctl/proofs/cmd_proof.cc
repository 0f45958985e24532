// SPDX-License-Identifier: Apache-2.0
// cmd_proof.cc — `prove` fetches the proof of a package from a node. `verify-proof` checks one
// without any node (docs/auditor/proof.md).
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "replicator/base/escape.h"
#include "replicator/base/utf8.h"
#include "tools/common/target/file.h"
#include "tools/copies/import/import.h"
#include "tools/copies/import/mailed_text.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/proofs/proof_view.h"
#include "tools/office/site/this_server.h"
#include "tools/restore/plan/package_names.h"

namespace kembar::ctl {
namespace {

constexpr size_t kProofKeysBytesMax = size_t{16} << 20;

struct ProveOptions {
  std::string package, to;
  bool with_shared = false, signed_part = false;
};

struct VerifyProofOptions {
  std::string proof, keys;
  std::vector<std::string> files;  // a list, so that an empty name is not the same as no option
};

// Waits for the signatures of the newest records, if another site is there to give them.
Result<std::string> FetchProofFrom(Context* context, const client::NodeView& view,
                                   const v1::ProveRequest& request) {
  const auto holds = [&request](const client::NodeView& one) {
    return one.reachable && one.Log(request.log()) != nullptr;
  };
  const bool alone = std::ranges::count_if(context->handle.cluster()->nodes(), holds) < 2;
  const auto node = context->handle.cluster()->Stubs(view.address);
  const client::Deadline deadline = context->handle.deadline();
  client::Backoff backoff(client::Millis(200), client::Millis(2'000));
  for (;;) {
    std::string bytes;
    const auto take = [&bytes](const v1::ProveResponse& answer) {
      bytes += answer.part();
      return bytes.size() <= proof::kProofBytesMax;
    };
    const Status status = client::ReadStream(node->tender, &v1::Tender::Stub::Prove, request, take,
                                             client::Deadline::Never(), client::kMayBeSilent);
    if (status.ok()) return bytes;
    if (status.code() != Code::kPrecondition || alone || !backoff.Wait(deadline)) return status;
  }
}

// Unless --at names a site, another one stands in for a site whose disk has lost something.
Result<std::string> FetchProof(Context* context, const v1::ProveRequest& request) {
  const std::string& at = context->selected.at;
  ASSIGN_OR_RETURN(const client::NodeView* const first,
                   at.empty() ? context->handle.BestNode() : context->handle.Site(at));
  Result<std::string> bytes = FetchProofFrom(context, *first, request);
  if (!at.empty() || bytes.status().code() != Code::kCorrupt) return bytes;
  for (const client::NodeView& other : context->handle.cluster()->nodes()) {
    if (&other == first || !other.reachable || other.Log(request.log()) == nullptr) continue;
    Result<std::string> instead = FetchProofFrom(context, other, request);
    if (instead.ok()) return instead;
  }
  return bytes;
}

// Whoever gives the auditor the keys of both institutions could invent a whole proof. Without
// certificates, the keys of `maker` have the name of its site.
std::string AfterProofText(const std::string& file, const std::string& maker) {
  const Identity* const own = OwnIdentity();
  const std::string start = own != nullptr ? SiteKeyName(own->institution, "") : maker + "+";
  return NextText(Say("send the auditor this file, and only your own institution's keys:")) +
         "  kembarctl checkpoint --keys | grep " + ShellWord("^" + start) + "\n" +
         Say("The auditor asks the other institution for its keys, puts both into keys.txt, and "
             "types:") +
         "\n  kembarctl verify-proof " + ShellWord(file) + " --keys keys.txt\n";
}

struct WrittenProof {
  std::string log, path, maker;
  uint64_t bytes = 0;
  Digest sha256{};
  proof::ProofFile file;

  common::Json Json() const {
    return {{"log", log},
            {"package", file.package},
            {"file", path},
            {"bytes", bytes},
            {"sha256", ToHex(sha256)},
            {"made_by", maker},
            {"records", file.records.size()},
            {"withheld", file.withheld.size()},
            {"unsigned", file.unsigned_records},
            {"unreadable", file.unreadable_records}};
  }
  std::string Text() const {
    std::string text = SayLine(
        "{file} proves {records} {record|records} of {package:tender}. Its rows can be read in it.",
        path, file.records.size(), file.package);
    if (!file.withheld.empty()) {
      text += SayLine(
          "It lacks {withheld} records that also concern another package; --with-shared includes "
          "them.",
          file.withheld.size());
    }
    if (file.unsigned_records != 0) {
      text += SayLine(
          "It lacks {unsigned} newer {record|records} that two institutions have not signed.",
          file.unsigned_records);
    }
    if (file.unreadable_records != 0) {
      text += SayLine(
          "It may lack records, because {made_by} has lost {unreadable} whose packages are not "
          "known.",
          maker, file.unreadable_records);
    }
    return text + AfterProofText(path, maker);
  }
};

Result<WrittenProof> RunProve(Context* context, const ProveOptions& options) {
  std::error_code absent;
  const std::filesystem::file_status target = std::filesystem::status(options.to, absent);
  if (options.to.empty() || (exists(target) && !is_regular_file(target))) {
    return WrongUsage(Msg("--to must name an ordinary file"), Msg("--to paket.proof"));
  }
  RETURN_IF_ERROR(common::CheckFileIsFree(
      options.to, [](std::string_view start) { return start.starts_with(proof::kProofStart); }));
  RETURN_IF_ERROR(context->handle.Open());
  ASSIGN_OR_RETURN(const std::string package,
                   restore::CompletePackage(context->handle, options.package));
  auto request = client::RequestFor<v1::ProveRequest>(context->handle.log());
  request.set_package(ReadableText(package));
  request.set_with_shared(options.with_shared);
  request.set_signed_part(options.signed_part);
  ASSIGN_OR_RETURN(const std::string bytes, FetchProof(context, request));
  ASSIGN_OR_RETURN(const SignedNote note, ParseNote(bytes).Prepend(Msg("the node's answer")));
  ASSIGN_OR_RETURN(proof::ProofFile file,
                   proof::ParseProof(note.text).Prepend(Msg("the node's answer")));
  // It has the package's rows, and these may be secret.
  RETURN_IF_ERROR(WriteFile(options.to, bytes));
  return WrittenProof{context->handle.log(), options.to,      note.signatures.front().name,
                      bytes.size(),          Sha256({bytes}), std::move(file)};
}

Result<Digest> HashOfProvenFile(const std::string& path) {
  const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.ok()) return SystemError(Msg::Plain(path));
  Hasher hasher;
  std::string part(size_t{1} << 20, '\0');
  for (;;) {
    const ssize_t got = ::read(file.get(), part.data(), part.size());
    if (got < 0) return SystemError(Msg::Plain(path));
    if (got == 0) return hasher.Finish();
    hasher.Update(std::string_view(part).substr(0, static_cast<size_t>(got)));
  }
}

struct FailedProof {
  Status why;

  common::Json Json() const { return {{"holds", false}, {"reason", why.message()}}; }
  static std::string Text() { return ""; }
  Status Error() const { return why.Prepend(Msg("the proof does not hold")); }
};

Result<Answer> RunVerifyProof(Context* /*context*/, const VerifyProofOptions& options) {
  if (options.files.size() > 1) return WrongUsage(Msg("give --file only once"), Msg());
  ASSIGN_OR_RETURN(const std::string lines, import::ReadInput(options.keys, kProofKeysBytesMax));
  ASSIGN_OR_RETURN(const std::vector<NoteKey> keys,
                   import::ReadTypedKeys(lines).Prepend(Msg::Plain(options.keys)));
  Result<std::string> bytes = import::ReadInput(options.proof, proof::kProofBytesMax);
  RETURN_IF_ERROR(bytes.status());
  bytes = import::ProofAsWritten(*bytes);
  Result<proof::Verified> verified = bytes.ok() ? proof::Verify(*bytes, keys) : bytes.status();
  if (!verified.ok()) return AnswerOf(FailedProof{verified.status()});
  ProofView view(*std::move(verified));
  for (const std::string& name : options.files) {
    ASSIGN_OR_RETURN(const Digest sha256, HashOfProvenFile(name));
    view.file = {name, sha256, proof::FindContent(view.documents, view.items, sha256)};
  }
  return AnswerOf(std::move(view));
}

}  // namespace

void AddProofCommands(CommandLine* line) {
  const auto p = std::make_shared<ProveOptions>();
  line->Add("prove", Msg("Write the proof of a package's documents and rows, for an auditor"),
            RunProve, p)
      .Is({.brief = MsgPattern("Write the proof of a package")})
      .Option("--package", &p->package,
              Msg("Its tender code or its key, such as 10074391000 or paket/4711"), kRequired)
      .Option("--to", &p->to, Msg("The file to write"), kRequired)
      .Option("--with-shared", &p->with_shared,
              Msg("Also prove files that are recorded in another package; this reveals its name"))
      .Option("--signed-part", &p->signed_part,
              Msg("Leave out the newest records if two institutions have not signed them"))
      .Shared({"--at"});
  const auto v = std::make_shared<VerifyProofOptions>();
  line->Add("verify-proof", Msg("Check a proof with the public keys alone; it needs no node"),
            RunVerifyProof, v)
      .Is({.brief = MsgPattern("Check such a proof, without any node"), .offline = true})
      .Option("proof", &v->proof, Msg("The file that `prove` has written"), kRequired)
      .Option("--keys", &v->keys, Msg("The public keys of the institutions, one on each line"),
              kRequired)
      .Option("--file", &v->files, Msg("Also check that this file belonged to the package"),
              {.one_value = true});
}

}  // namespace kembar::ctl
