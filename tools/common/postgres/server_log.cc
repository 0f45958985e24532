// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/server_log.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "replicator/base/escape.h"

namespace kembar::postgres {
namespace {

// lc_messages translates the log. Only these severities begin an entry that may be shown, so a
// DETAIL is left out in any language.
struct ServerLogWords {
  std::string_view log, error, fatal, panic, ready;
};
constexpr ServerLogWords kServerLogWords[] = {
    {"LOG", "ERROR", "FATAL", "PANIC", "is ready to accept"},
    {"LOG", "FEHLER", "FATAL", "PANIK", "Datenbanksystem ist bereit, um Verbindungen anzunehmen"},
    {"LOG", "ERROR", "FATAL", "PANIC",
     "el sistema de bases de datos está listo para aceptar conexiones"},
    {"LOG", "ERREUR", "FATAL", "PANIC",
     "le système de bases de données est prêt pour accepter les connexions"},
    {"LOG", "ERRORE", "FATALE", "PANICO", "il database è pronto ad accettare connessioni"},
    {"LOG", "ERROR", "FATAL", "PANIC", "データベースシステムの接続受け付け準備が整いました"},
    {"ჟურნალი", "შეცდომა", "ფატალური", "პანიკა",
     "მონაცემთა ბაზის სისტემა მზადაა შეერთებების მისაღებად"},
    {"로그", "오류", "치명적오류", "손상", "이제 데이터베이스 서버로 접속할 수 있습니다"},
    {"СООБЩЕНИЕ", "ОШИБКА", "ВАЖНО", "ПАНИКА", "система БД готова принимать подключения"},
    {"LOGG", "FEL", "FATALT", "PANIK", "databassystemet är redo att ta emot anslutningar"},
    {"ЗАПИСУВАННЯ", "ПОМИЛКА", "ФАТАЛЬНО", "ПАНІКА",
     "система бази даних готова до отримання підключення"},
    {"日志", "错误", "致命错误", "比致命错误还过分的错误", "数据库系统准备接受连接"},
};

bool IsServerLogWord(std::string_view word, std::string_view ServerLogWords::*column) {
  return std::ranges::find(kServerLogWords, word, column) != std::end(kServerLogWords);
}

bool LogLineHas(std::string_view line, std::initializer_list<std::string_view> pieces) {
  return std::ranges::any_of(pieces, [line](auto piece) { return line.find(piece) != line.npos; });
}

std::string ShownLogLine(std::string_view line) {
  constexpr size_t kShownBytesMax = 600;
  if (line.ends_with('.')) line.remove_suffix(1);
  return PlainLine(line.substr(0, kShownBytesMax));
}

// One line, which log_line_prefix may begin with anything.
struct ServerLogLine {
  explicit ServerLogLine(std::string_view whole) : line(whole), text(whole) {
    // For syslog, "[7-2] " begins the second part of entry 7.
    const size_t dash = line.find_first_not_of("0123456789", 1);
    if (line.starts_with('[') && dash != line.npos && line[dash] == '-') {
      const size_t close = line.find_first_not_of("0123456789", dash + 1);
      is_later_part =
          close != line.npos && line[close] == ']' && line.substr(dash, close - dash) != "-1";
    }
    const size_t end = line.find(":  ");
    is_continuation = LogLineHas(line.substr(0, end), {"\t", "#011"});
    if (end == line.npos) return;
    const auto is_letter = [](char c) { return (c >= 'A' && c <= 'Z') || (c & 0x80) != 0; };
    const size_t last = end > 0 && line[end - 1] == ' ' ? end - 1 : end;  // as in French
    size_t from = last;
    while (from > 0 && is_letter(line[from - 1])) --from;
    label = line.substr(from, last - from);
    if (!label.empty()) text = line.substr(end + 3);
  }

  bool Is(std::string_view ServerLogWords::*severity) const {
    return !is_later_part && IsServerLogWord(label, severity);
  }
  bool SaysReady() const {
    return std::ranges::any_of(kServerLogWords, [this](const ServerLogWords& words) {
      return LogLineHas(text, {words.ready});
    });
  }
  // log_statement and its relatives write a client's text with the severity LOG.
  bool QuotesAClient() const { return LogLineHas(text, {"statement: ", "execute ", "duration: "}); }
  bool IsOfSession() const {
    return LogLineHas(text, {"role \"", "database \"", "terminating ", "the database system is ",
                             "authentication", "pg_hba.conf entry", "pg_hba.conf rejects",
                             "too many c", "connection slots", "connection to client",
                             "standby connections", "frontend protocol", "permission denied for"});
  }
  // The entry before it has the reason. A refused login lists its host, user and database.
  bool OnlySummarises() const {
    return LogLineHas(text, {"contains errors", "could not create any"}) ||
           (LogLineHas(text, {"pg_hba.conf"}) && !LogLineHas(text, {","}));
  }

  std::string_view line, label, text;
  bool is_later_part = false, is_continuation = false;
};

class ServerLogReading {
 public:
  void Take(const ServerLogLine& one) {
    if (one.is_continuation) return;
    if (one.label.empty()) {
      if (!one.is_later_part) TakeOtherProgram(one.line);
      return;
    }
    if (std::exchange(start_has_failed_, false)) Forget(Phase::kNotServing);
    if (one.Is(&ServerLogWords::log)) return TakeNotice(one);
    if (one.Is(&ServerLogWords::panic) || one.Is(&ServerLogWords::fatal)) return TakeFatal(one);
    if (one.Is(&ServerLogWords::error)) open_ = nullptr;
    if (open_ == nullptr) return;
    if (one.label == "HINT") {
      open_->explanation.append("; ").append(one.text);
    } else if (one.label == "DETAIL" || one.label == "CONTEXT") {
      if (open_->is_of_server) open_->explanation.append("; ").append(one.text);
    } else if (one.label == "STATEMENT" || one.label == "QUERY") {
      std::exchange(open_, nullptr)->explanation.clear();  // it was a session after all
    } else if (one.label != "LOCATION") {
      open_ = nullptr;
    }
  }

  std::string Finish() const { return ShownLogLine(stopped_by_.Whole()); }

 private:
  // While the server is serving, FATAL ends only a session. That is assumed until the log shows
  // something else, because it may begin anywhere.
  enum class Phase { kServing, kNotServing };
  struct Entry {
    std::string text = {};
    bool is_of_server = false;  // its DETAIL and CONTEXT may be shown
    std::string explanation = {};

    std::string Whole() const { return text + explanation; }
  };

  void Forget(Phase phase) {
    phase_ = phase;
    stopped_by_ = last_fatal_ = last_notice_ = {};
    open_ = nullptr;
  }

  // A start that fails early does not announce itself. So its error is known only by what follows.
  void BlameLastFatal() {
    if (!last_fatal_.text.empty()) stopped_by_ = std::exchange(last_fatal_, {});
    open_ = nullptr;
  }

  // systemd, pg_ctlcluster, pg_ctl, or a server that cannot log yet.
  void TakeOtherProgram(std::string_view line) {
    if (line.starts_with("Starting ") || line.starts_with("Started ")) {
      start_has_failed_ = false;
      Forget(line.starts_with("Starting ") ? Phase::kNotServing : Phase::kServing);
    } else if (line.starts_with("pg_ctl: ")) {
      BlameLastFatal();
      start_has_failed_ = true;
    } else if (line.starts_with("postgres: ") || line.starts_with("postmaster: ") ||
               (line.starts_with("Error: ") && !LogLineHas(line, {"pg_ctl "})) ||
               LogLineHas(line,
                          {"error while loading shared libraries", "killed by the OOM killer"})) {
      last_fatal_ = {};
      stopped_by_ = {std::string(line)};
    } else if (line.starts_with("but could not open") && !stopped_by_.text.empty()) {
      stopped_by_.explanation.append(", ").append(line);
    }
  }

  void TakeNotice(const ServerLogLine& one) {
    open_ = nullptr;
    if (one.QuotesAClient()) return;
    // Sessions may go on after a shutdown request.
    if (one.SaysReady() || LogLineHas(one.text, {"shutdown request"}))
      return Forget(Phase::kServing);
    // The version, with its compiler, is not translated.
    if (LogLineHas(one.text, {"starting PostgreSQL", ", compiled by ", "redirecting log output"}))
      return Forget(Phase::kNotServing);
    if (LogLineHas(one.text, {"database system is shut down", "exited with exit code"}) &&
        !LogLineHas(one.text, {"worker"})) {
      phase_ = Phase::kNotServing;
      return BlameLastFatal();
    }
    last_fatal_ = {};
    if (LogLineHas(one.text, {"was terminated by signal"})) {  // its DETAIL is a statement
      if (stopped_by_.text.empty()) stopped_by_ = {std::string(one.line)};
      phase_ = Phase::kNotServing;
      return;
    }
    last_notice_ = {std::string(one.text), /*is_of_server=*/true};
    open_ = &last_notice_;
  }

  void TakeFatal(const ServerLogLine& one) {
    open_ = nullptr;
    last_fatal_ = {};
    // Each `doctor` first tries to log in as root (local_login.h). That must not hide a real error.
    if (LogLineHas(one.text, {"\"root\"", "»root«", "«root»", "« root »"}) ||
        (LogLineHas(one.text, {"Peer"}) && LogLineHas(last_notice_.text, {"(root)"})))
      return;
    // A client that has given up shows only that something else was wrong.
    if (LogLineHas(one.text, {"connection to client lost"})) return;
    const bool panics = one.Is(&ServerLogWords::panic);
    if (!panics && one.IsOfSession()) return;
    Entry entry{std::string(one.line), phase_ == Phase::kNotServing};
    if (one.OnlySummarises() && !last_notice_.text.empty())
      entry.text += ": " + last_notice_.Whole();
    open_ =
        panics || phase_ != Phase::kServing || one.OnlySummarises() ? &stopped_by_ : &last_fatal_;
    *open_ = std::move(entry);
  }

  Phase phase_ = Phase::kServing;
  bool start_has_failed_ = false;  // so the next entry is of another start
  // The result; a FATAL that becomes the result if the server's exit follows; and the last LOG
  // entry, which may have the reason for a FATAL that only summarises.
  Entry stopped_by_, last_fatal_, last_notice_;
  Entry* open_ = nullptr;  // the one that a following DETAIL or HINT explains
};

}  // namespace

std::string FindStoppingError(std::string_view log, std::string_view first_day) {
  ServerLogReading reading;
  while (!log.empty()) {
    const std::string_view line = log.substr(0, log.find('\n'));
    log.remove_prefix(std::min(log.size(), line.size() + 1));
    const bool has_date = line.size() > 10 && line.starts_with("20") && line[4] == '-';
    if (!has_date || line >= first_day) reading.Take(ServerLogLine(line));
  }
  return reading.Finish();
}

}  // namespace kembar::postgres
