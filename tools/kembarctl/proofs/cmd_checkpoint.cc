// SPDX-License-Identifier: Apache-2.0
// cmd_checkpoint.cc — `checkpoint` prints signed notes, public keys and evidence, and `rotate-keys`
// replaces the keys of a node (docs/internals/operating-rules.md).
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "replicator/log/checkpoint.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/proofs/checkpoints.h"

namespace kembar::ctl {
namespace {

struct CheckpointOptions {
  bool keys = false, evidence = false, cosigned = false;
  uint64_t covering = 0;
  std::string node;
};

Result<v1::CheckpointsResponse> AskForCheckpoints(Context* context, const client::NodeView& node,
                                                  uint64_t covering) {
  RETURN_IF_ERROR(node.error);
  auto request = client::RequestFor<v1::CheckpointsRequest>(context->handle.log());
  request.set_covering(covering);
  request.set_with_handed(true);
  return client::Call(context->handle.cluster()->Stubs(node.address)->checkpoints.get(),
                      &v1::Checkpoints::Stub::Get, request, context->handle.timeout(),
                      Msg("read the checkpoints of {}", {node.name}));
}

// Asks the node that --at names, or else all nodes, the primary first. Fails only if none answers.
Result<std::vector<v1::CheckpointsResponse>> AskAllForCheckpoints(Context* context,
                                                                  uint64_t covering) {
  const std::string& at = context->selected.at;
  ASSIGN_OR_RETURN(const client::NodeView* const first,
                   at.empty() ? context->handle.BestNode() : context->handle.Site(at));
  std::vector<client::NodeView> nodes = {*first};
  for (const client::NodeView& node :
       client::OfLog(context->handle.cluster()->nodes(), context->handle.log())) {
    if (at.empty() && node.address != first->address) nodes.push_back(node);
  }
  std::vector<v1::CheckpointsResponse> answers;
  std::vector<std::pair<std::string, Status>> failures;
  for (const client::NodeView& node : nodes) {
    Result<v1::CheckpointsResponse> answer = AskForCheckpoints(context, node, covering);
    if (answer.ok()) {
      answers.push_back(*std::move(answer));
      answers.back().set_node(node.name);  // this name is that of its certificate
    } else {
      failures.emplace_back(node.label(), answer.status());
    }
  }
  if (answers.empty()) return failures.front().second;
  for (const auto& [name, why] : failures) {
    Note(Msg("note: {} could not be asked: {}", {name, why.what()}));
  }
  return answers;
}

Result<std::vector<NoteKey>> KeysOfAnswer(const v1::CheckpointsResponse& answer) {
  std::vector<NoteKey> keys;
  for (const std::string& line : answer.keys()) {
    ASSIGN_OR_RETURN(NoteKey key,
                     ParseNoteKey(line).Prepend(Msg("a key from {}", {answer.node()})));
    keys.push_back(std::move(key));
  }
  return keys;
}

struct PublicKeyList {
  struct Entry {
    NoteKey key;
    std::string listed_by;
    std::optional<std::string> handed_by;
  };
  std::map<std::string, Entry> by_line;

  common::Json Json() const {
    return common::ListOf(by_line, [](const auto& one) -> common::Json {
      const NoteKey& key = one.second.key;
      return {{"key", one.first},
              {"site", key.Site()},
              {"institution", common::OrNull(!key.Institution().empty(), key.Institution())},
              {"use", key.type == NoteKeyType::kSigning ? "signing" : "cosigning"},
              {"listed_by", one.second.listed_by},
              {"handed_by", common::OrNull(one.second.handed_by)}};
    });
  }
  std::string Text() const {
    std::string text;
    for (const auto& one : by_line) text += one.first + "\n";
    return text;
  }
};

// A site could make up a key in the name of another one. So the reader hears of each key that its
// own site has not listed.
Result<PublicKeyList> ShowCheckpointKeys(const client::Cluster& cluster,
                                         const std::vector<v1::CheckpointsResponse>& answers) {
  PublicKeyList found;
  std::map<std::string, std::pair<std::string, std::string>> hearsay;  // its name, and who lists it
  for (const v1::CheckpointsResponse& answer : answers) {
    ASSIGN_OR_RETURN(const std::vector<NoteKey> keys, KeysOfAnswer(answer));
    const std::string own_name =
        SiteKeyName(cluster.Find(answer.node())->institution, answer.node());
    std::map<std::string, std::string> handed;  // who has given each key to this site
    for (const v1::HandedKey& one : answer.handed_keys()) handed[one.key()] = one.site();
    for (const NoteKey& key : keys) {
      const std::string line = FormatNoteKey(key);
      // A site's own listing of its key replaces what other sites have said about it.
      const bool own = !handed.contains(line) &&
                       (key.name == own_name || key.name == SiteKeyName("", answer.node()));
      if (found.by_line.contains(line) && !own) continue;
      hearsay[line] = {key.name, handed.contains(line) ? handed.at(line) : answer.node()};
      if (own) hearsay.erase(line);
      found.by_line[line] = {key, answer.node(), std::nullopt};
      if (handed.contains(line)) found.by_line[line].handed_by = handed.at(line);
    }
  }
  std::set<std::pair<std::string, std::string>> noted;
  for (const auto& [line, claim] : hearsay) {
    if (!noted.insert(claim).second) continue;
    Note(Msg("note: keys of {} are listed on the word of {}", {claim.first, claim.second}));
  }
  return found;
}

struct EvidenceList {
  std::vector<std::pair<std::string, v1::TwoHistories>> found;  // with the node that found each

  common::Json Json() const {
    return common::ListOf(found, [](const auto& entry) -> common::Json {
      const v1::TwoHistories& one = entry.second;
      return {{"found_by", entry.first},
              {"primary", one.primary()},
              {"time", JsonTime(one.found_us())},
              {"acknowledged", one.acknowledged()},
              {"first", one.first()},
              {"second", one.second()}};
    });
  }
  std::string Text() const {
    std::string text;
    for (const auto& [node, one] : found)
      text += (text.empty() ? "" : "\n") + one.first() + "\n" + one.second();
    return text;
  }
};

Result<EvidenceList> ShowEvidence(const std::vector<v1::CheckpointsResponse>& answers) {
  EvidenceList list;
  for (const v1::CheckpointsResponse& answer : answers) {
    for (const v1::TwoHistories& one : answer.evidence()) {
      for (const std::string* note : {&one.first(), &one.second()})
        RETURN_IF_ERROR(ParseCheckpointNote(*note).status().Prepend(Msg::Plain(answer.node())));
      Note(Msg("At {}, {} found that {} has signed two diverging histories.",
               {TimestampMsg(one.found_us()), answer.node(), one.primary()}));
      list.found.emplace_back(answer.node(), one);
    }
  }
  if (list.found.empty()) Note(Msg("No site that was asked has seen diverging histories."));
  return list;
}

struct ShownCheckpoint {
  std::string log, node, note;
  VerifiedCheckpoint verified;

  common::Json Json() const {
    const auto describe = [](const GoodSignature& one) -> common::Json {
      const bool has_time = one.key.type == NoteKeyType::kCosigning;
      const int64_t time_s = std::min<int64_t>(one.time_s, INT64_MAX / 1'000'000);
      return {{"site", one.key.Site()},
              {"key", FormatNoteKey(one.key)},
              {"time", common::OrNull(has_time, JsonTime(time_s * 1'000'000))}};
    };
    return {{"log", log},
            {"node", node},
            {"origin", verified.checkpoint.origin},
            {"size", verified.checkpoint.size},
            {"root", ToHex(verified.checkpoint.root)},
            {"signatures", common::ListOf(verified.signatures, describe)},
            {"note", note}};
  }
  std::string Text() const { return note; }
};

Result<ShownCheckpoint> ShowCheckpointNote(const v1::CheckpointsResponse& answer,
                                           const std::string& text) {
  ASSIGN_OR_RETURN(const std::vector<NoteKey> keys, KeysOfAnswer(answer));
  ASSIGN_OR_RETURN(
      const VerifiedCheckpoint verified,
      VerifyCheckpoint(text, keys).Prepend(Msg("the checkpoint of {}", {answer.node()})));
  return ShownCheckpoint{answer.log(), answer.node(), text, verified};
}

// Shows the note of the first node that has one, and the primary is asked first. With --covering,
// it shows the smallest checkpoint that covers the record, which may be at any node.
Result<Answer> RunCheckpoint(Context* context, const CheckpointOptions& options) {
  const bool modes[] = {options.keys, options.evidence, options.cosigned, options.covering != 0};
  if (std::ranges::count(modes, true) > 1) {
    return WrongUsage(Msg("--keys, --evidence, --cosigned and --covering exclude each other"),
                      Msg("give one of them"));
  }
  ASSIGN_OR_RETURN(const auto answers, AskAllForCheckpoints(context, options.covering));
  if (options.keys) return AnswerOf(ShowCheckpointKeys(*context->handle.cluster(), answers));
  if (options.evidence) return AnswerOf(ShowEvidence(answers));
  const v1::CheckpointsResponse* best = nullptr;
  std::string best_text;
  uint64_t best_size = UINT64_MAX;
  for (const v1::CheckpointsResponse& answer : answers) {
    std::string text = options.cosigned ? answer.cosigned() : answer.newest();
    if (options.covering != 0) text = answer.covering();
    if (text.empty()) continue;
    ASSIGN_OR_RETURN(const CheckpointNote note,
                     ParseCheckpointNote(text).Prepend(Msg::Plain(answer.node())));
    if (best != nullptr && (options.covering == 0 || note.checkpoint.size >= best_size)) continue;
    best = &answer;
    best_size = note.checkpoint.size;
    best_text = std::move(text);
  }
  if (best != nullptr) return AnswerOf(ShowCheckpointNote(*best, best_text));
  Msg lacks = Msg("nothing of log {} is signed yet", {context->handle.log()});
  if (options.cosigned || options.covering != 0) {
    lacks = Msg("no mirror has cosigned such a checkpoint of log {} yet", {context->handle.log()});
  }
  return Status(Code::kNotFound, lacks,
                Msg("wait a few seconds; if it lasts, see kembarctl status"));
}

struct RotatedKeys {
  std::string node;
  std::vector<std::string> keys;

  common::Json Json() const { return {{"node", node}, {"keys", keys}}; }
  std::string Text() const {
    std::string text =
        SayLine("{node} signs with new keys. Its old public keys stay listed.", node);
    for (const std::string& key : keys) text += SayLine("{}", key);
    return text;
  }
};

Result<RotatedKeys> RunRotateKeys(Context* context, const CheckpointOptions& options) {
  ASSIGN_OR_RETURN(client::Cluster* const cluster, context->handle.Connect());
  const client::NodeView* const node = cluster->Find(cluster->NameOf(options.node));
  if (node == nullptr) return Status(Code::kNotFound, Msg("no site is called {}", {options.node}));
  RETURN_IF_ERROR(node->error.Prepend(Msg::Plain(node->label())));
  ASSIGN_OR_RETURN(
      const v1::RotateKeysResponse answer,
      client::Call(cluster->Stubs(node->address)->checkpoints.get(),
                   &v1::Checkpoints::Stub::RotateKeys, v1::RotateKeysRequest(),
                   context->handle.timeout(), Msg("replace the keys of {}", {node->name})));
  return RotatedKeys{node->name, {answer.keys().begin(), answer.keys().end()}};
}

}  // namespace

Status AcknowledgeAtNode(Context* context, const std::string& address, const std::string& key) {
  auto request = client::RequestFor<v1::AcknowledgeRequest>(context->handle.log());
  request.set_key(key);
  request.set_reason(context->selected.reason);
  const Status status = client::Call(context->handle.cluster()->Stubs(address)->checkpoints.get(),
                                     &v1::Checkpoints::Stub::Acknowledge, request,
                                     context->handle.timeout(), Msg("acknowledge"))
                            .status();
  return status.code() == Code::kNotFound ? Status() : status;  // it has ended meanwhile
}

void AddCheckpointCommands(CommandLine* line) {
  const auto o = std::make_shared<CheckpointOptions>();
  line->Add("checkpoint", Msg("Print the newest signed checkpoint of the log"), RunCheckpoint, o)
      .Option("--keys", &o->keys, Msg("Print the public keys of all sites, the old ones too"))
      .Option("--cosigned", &o->cosigned, Msg("Print the newest one that a mirror has signed too"))
      .Option(
          "--covering", &o->covering,
          Msg("Print the oldest kept one that covers this record, and that a mirror has signed"),
          {.min = 1})
      .Option("--evidence", &o->evidence,
              Msg("Print the checkpoints that prove diverging histories"))
      .Shared({"--at"});
  line->Add("rotate-keys", Msg("Give your site's node new keys for signing checkpoints"),
            RunRotateKeys, o)
      .Option("node", &o->node, Msg("The node of your site"), kRequired);
}

}  // namespace kembar::ctl
