// SPDX-License-Identifier: Apache-2.0
// message.h — composes a notification, and formats it for a mail or a chat. Text from outside stays
// text in both.
//
// Pure, except for the machine's time zone and LogSafety::rehearsal.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tools/notify/config.h"
#include "tools/notify/state.h"

namespace kembar::notify {

// Telegram takes 4,096 characters, and Mattermost has taken 4,000.
inline constexpr size_t kChatBytesMax = 3'900;
// Chats refuse whoever sends many messages at once.
inline constexpr size_t kChatMessagesMax = 10;

// The lines of a message, the worst news first. If they would not fit into one message of a chat,
// the alarms of each kind are summed up in one line that names their logs. The last lines give
// the verdict of those `logs` that the news is about. Only the weekly report has the `notes`.
using MessageLines = std::vector<std::string>;
MessageLines ComposeMessage(const std::string& site, const NotifyState& state, const News& news,
                            Language language, const std::map<std::string, LogSafety>& logs = {},
                            const std::vector<LogNote>& notes = {});

// It says nothing about the logs, because no later message would take that back.
MessageLines TestMessage(const std::string& site, Language language);

// What each kind of alarm means that has begun or lasts, and where the manual has its entry. A mail
// ends with these lines.
MessageLines Meanings(const NotifyState& state, const News& news, Language language);

// The message as at most kChatMessagesMax texts of at most kChatBytesMax bytes. `addresses` are
// those of the configuration: they call nobody in a chat, so they are written as they are.
std::vector<std::string> ChatMessages(const MessageLines& message_lines, Language language,
                                      const std::vector<std::string>& addresses = {});

// The message with its headers (RFC 5322). `id` must be unique.
std::string MailMessage(const MailConfig& mail, const MessageLines& message_lines, int64_t now,
                        const std::string& id);

}  // namespace kembar::notify
