// SPDX-License-Identifier: Apache-2.0
// losses.h — tells the operator what a restore or an export could not read from the last copy,
// and which records it has ignored.
#pragma once

#include "replicator/base/status.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/client/losses.h"
#include "tools/kembarctl/terminal/answer.h"

namespace kembar::ctl {

// Adds the key "damaged", tables for people, and an error, so that the exit code is 1. Without a
// loss, it returns the answer as it is.
Result<Answer> WithLosses(Result<Answer> answer, const client::DamageLosses::List& lost);

// Adds the key "ignored", and a table for people, if the log has records that do not count.
void NameIgnored(const client::LogHandle& handle, Answer* answer);

// Lists records without their payloads.
common::Json RecordNames(const std::vector<v1::Record>& records);

}  // namespace kembar::ctl
