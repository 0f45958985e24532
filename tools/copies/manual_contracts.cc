// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/manual_contracts.h"

#include <map>

#include "node/service/clock.h"
#include "replicator/base/json.h"
#include "replicator/schema/items.h"

namespace kembar::copies {
namespace {

struct Contract {
  LoggedVersion record;
  LoggedVersion entered;
  bool is_entered() const { return entered.index > record.index; }
};
// (package, KEY) -> contract
using Contracts = std::map<std::pair<std::string, std::string>, Contract>;

// Reads the contracts of one package, or of all packages ("").
Result<Contracts> ReadContracts(const history::LogReader& log, const std::string& package) {
  Contracts contracts;
  for (const std::string_view prefix : {kManualPrefix, kEnteredPrefix}) {
    const auto add = [&](const LoggedVersion& version) {
      Contract& contract = contracts[{version.package, version.item.substr(prefix.size())}];
      (prefix == kManualPrefix ? contract.record : contract.entered) = version;
      return true;
    };
    const HistoryQuery query{.package = package,
                             .prefix = std::string(prefix),
                             .as_of = kNewestRecord,
                             .with_payload = true,
                             .living = true};
    RETURN_IF_ERROR(log.AsOf({}).Versions(query, add).Prepend(Msg("read manual procurement")));
  }
  std::erase_if(contracts, [](const auto& entry) { return entry.second.record.index == 0; });
  return contracts;
}

ManualContract DecodeContract(const Contract& contract) {
  const LoggedVersion& record = contract.record;
  common::Json json = {{"package", record.package}};
  json.update(ParseJson<common::Json>(record.payload));
  json["index"] = record.index;
  json["recorded"] = JsonTime(record.time_us);
  json["entered"] = contract.is_entered();
  const common::Json entered = ParseJson<common::Json>(contract.entered.payload);
  for (const char* key : {"entered_by", "entered_at", "spse_code"}) {
    json[key] =
        contract.is_entered() && entered.contains(key) ? entered[key] : common::Json(nullptr);
  }
  const auto recorded = [&json](const char* key) { return json.value(key, common::Json()); };
  return {recorded("package"),
          recorded("contract_number"),
          recorded("contract_date"),
          recorded("value"),
          recorded("vendor"),
          contract.is_entered(),
          json};
}

}  // namespace

Result<std::vector<ManualContract>> ListManualContracts(const client::LogHandle& handle,
                                                        bool also_entered) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  ASSIGN_OR_RETURN(const Contracts contracts, ReadContracts({node, handle.log()}, ""));
  std::vector<ManualContract> listed;
  for (const auto& [key, contract] : contracts) {
    const LoggedVersion& record = contract.record;
    if (!ParseJson<common::Json>(record.payload).is_object()) {
      handle.audience()->Note(
          Msg("warning: item {} of package {} is not the record of a contract; see kembarctl "
              "package history",
              {record.item, record.package}));
    } else if (also_entered || !contract.is_entered()) {
      listed.push_back(DecodeContract(contract));
    }
  }
  return listed;
}

Result<ContractEntry> RecordContractEntry(const client::LogHandle& handle,
                                          const history::LogReader& log, const std::string& package,
                                          const std::string& contract,
                                          const std::string& spse_code) {
  ASSIGN_OR_RETURN(const Contracts contracts, ReadContracts(log, package));
  const std::string key = ManualItem(contract).substr(std::string_view(kManualPrefix).size());
  const auto found = contracts.find({package, key});
  if (found == contracts.end()) {
    return Status(Code::kNotFound,
                  Msg("no contract {} is recorded in package {}", {contract, package}),
                  Msg("see kembarctl manual list --all"));
  }
  common::Json json = ParseJson<common::Json>(found->second.entered.payload);
  if (!json.is_object()) json = {{"spse_code", ""}};  // it was never entered
  const common::Json code = spse_code.empty() ? json["spse_code"] : common::Json(spse_code);
  const bool changed = !found->second.is_entered() || json["spse_code"] != code;
  if (changed) {
    json = {
        {"entered_by", client::Actor()}, {"entered_at", JsonTime(WallUs())}, {"spse_code", code}};
    RETURN_IF_ERROR(handle.Put(package, kEnteredPrefix + key, common::Dump(json)).status());
  }
  return ContractEntry{std::move(json), changed};
}

}  // namespace kembar::copies
