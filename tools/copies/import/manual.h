// SPDX-License-Identifier: Apache-2.0
// manual.h — reads a table of contracts that were made by hand during an outage
// (docs/more/manual-procurement.md).
//
// Package and contract number identify a contract and give its item "manual/KEY". So the same
// contract, imported again, is the same item. The payload is a JSON object with the columns.
//
// Pure. Errors name the row and the column.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "replicator/base/status.h"
#include "tools/copies/import/import.h"
#include "tools/copies/import/table.h"

namespace kembar::import {

// Whether a column of contracts has this ColumnKey, in English or in Indonesian.
bool IsManualColumn(const std::string& key);
// kInvalid: a column is missing, or appears twice.
Status CheckManualHeader(const Table& table);
// The hint for such an error.
Msg ManualHeaderHint();

// Adds the drafts, rejected rows and notes of a table whose header is right.
Status ReadManual(const Table& table, ImportFile* file);

// Gives each draft the package that its cell means: one of `existing` or of the files that differs
// only in letter case or blanks, or whose name ends with this code, or else the one with this
// tender code. Rejects a row that may mean several packages, and one that gives an earlier contract
// of its file other contents.
using TenderCodes = std::map<std::string, std::vector<std::string>>;  // the packages of each code
void ChoosePackages(const std::set<std::string>& existing, std::span<ImportFile> files,
                    const TenderCodes& tender_codes = {});

// What a contract's payload says, without who recorded it and how its cells were spelt. Payloads
// with the same essence are the same version.
std::string ContractEssence(std::string_view payload);

}  // namespace kembar::import
