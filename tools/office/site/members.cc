// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/members.h"

#include "proto/wire/convert.h"
#include "replicator/base/config_text.h"

namespace kembar::office {
namespace {

constexpr client::Millis kMirrorWait{2'000};  // how long `log create` waits for each mirror

}  // namespace

Result<Member> ParseMember(std::string_view text) {
  const std::string_view name = text.substr(0, text.find('='));
  const std::string_view address = text.substr(std::min(name.size() + 1, text.size()));
  const Result<HostPort> parsed = ParseHostPort(address);
  if (name.empty() || text.find_first_of(" \t,") != text.npos || !parsed.ok() ||
      parsed->port == 0) {
    return Status(Code::kInvalid, Msg("\"{}\" is not NAME=HOST:PORT", {text}),
                  Msg("for example tebo=10.1.2.3:7301"));
  }
  return Member{.name = std::string(name), .address = std::string(address)};
}

Status IdentifyMember(client::NodeStubs* node, const std::string& log, client::Millis timeout,
                      Member* member) {
  ASSIGN_OR_RETURN(const v1::StatusResponse status,
                   client::Call(node->admin.get(), &v1::Admin::Stub::Status, v1::StatusRequest(),
                                timeout, Msg("ask {}", {member->address})));
  member->directory = DirectoryOf(status.node_uuid());
  if (!client::IsSame(status.node(), member->name)) {
    return {Code::kInvalid, Msg("the node at {} is called {}, not {}",
                                {member->address, status.node(), member->name})};
  }
  member->name = status.node();
  for (const v1::LogStatus& held : status.logs()) {
    if (!client::IsSame(held.log(), log)) continue;
    return {Code::kExists, Msg("log {} exists on node {} already", {held.log(), member->name}),
            Msg("a new server needs only kembard: it fetches the log automatically (runbook, \"The "
                "server comes back\")")};
  }
  return Status::Ok();
}

Result<v1::OrderResponse> CreateLog(const client::LogHandle& handle, const std::string& log,
                                    const std::string& reason, Config* config,
                                    const std::string& primary_at) {
  const Member& primary = config->members.front();
  client::ChannelPool channels;
  const auto node = channels.Get(primary_at.empty() ? primary.address : primary_at);
  for (Member& member : config->members) {
    const bool mirror = &member != &primary;
    const client::Millis wait = mirror ? kMirrorWait : handle.timeout();
    const Status status =
        IdentifyMember((mirror ? channels.Get(member.address) : node).get(), log, wait, &member);
    if (status.ok()) continue;
    // IdentifyMember sets `directory` as soon as the node answers. So only a silent mirror is
    // tolerated, and not one with a wrong name or with that log.
    if (!mirror || member.directory != 0) return status;
    // The primary records the mirror's data directory after the mirror has caught up.
    handle.audience()->Note(
        Msg("note: mirror {} cannot be asked yet: {}", {member.name, status.what()}));
  }
  auto request = client::RequestFor<v1::ConfigRequest>(log);
  request.set_actor(client::Actor());
  request.set_reason(reason);
  ToProto(*config, request.mutable_config());
  return client::Call(node->admin.get(), &v1::Admin::Stub::CreateLog, request, handle.timeout(),
                      Msg("create log {}", {log}));
}

}  // namespace kembar::office
