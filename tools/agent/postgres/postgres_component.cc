// SPDX-License-Identifier: Apache-2.0
// postgres_component.cc — see component.h: the source `postgres`.
#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/service/clock.h"
#include "tools/agent/component.h"
#include "tools/agent/postgres/session.h"
#include "tools/client/deadline.h"

namespace kembar::agent {
namespace {

constexpr client::Millis kRetryFirst{200};
constexpr client::Millis kRetryLongest{3'000};

class PostgresComponent : public Component {
 public:
  PostgresComponent(AgentConfig config, bool accept_new_database)
      : config_(std::move(config)), accept_new_database_(accept_new_database) {
    board_.Update([](SourceStats* stats) { stats->started_us = WallUs(); });
  }

  Status Run(const std::stop_token& stop) override {
    const std::stop_callback wake(stop, [this] { wakeup_.Wake(); });
    SessionOptions options{.accept_new_database = accept_new_database_};
    client::Millis pause = kRetryFirst;
    while (!stop.stop_requested()) {
      Status status;
      bool fatal = false;
      {
        Session session(config_, options, stop, &board_, &wakeup_);
        status = session.Run();
        fatal = session.fatal();
        options.discontinued = status.code() == Code::kDiverged;
        if (session.streamed()) {
          options.first = false;
          // Accept only one new database. Yet another one must be refused again.
          options.accept_new_database = false;
          pause = kRetryFirst;
        }
      }
      if (status.ok() || stop.stop_requested()) break;
      if (fatal && options.first) return status;
      spdlog::error("source={} {}; trying again in {} ms", config_.postgres->Source(),
                    status.ToString(), pause.count());
      board_.Update([&](SourceStats* stats) {
        stats->state = "waiting";
        stats->Failed(status.ToString(), WallUs());
        ++stats->reconnects;
      });
      client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + pause);
      pause = std::min(pause * 2, kRetryLongest);
    }
    board_.Update([](SourceStats* stats) { stats->state = "stopped"; });
    return Status::Ok();
  }

  Report Now(MetricsPage* page) const override {
    const SourceStats stats = board_.Read();
    const PostgresConfig& config = *config_.postgres;
    const int64_t now_us = WallUs();
    std::vector<Alarm> alarms = Alarms(stats, config, now_us);
    if (page != nullptr) AddMetrics(stats, config.Source(), alarms, now_us, page);
    return {.component = "source " + config.Source(),
            .state = stats.state,
            .alarms = std::move(alarms),
            .source = config.Source(),
            .progress_us = ProgressUs(stats, config),
            .every_s = config.canary_every_s};
  }

  void AskAudit() override { wakeup_.AskAudit(); }

 private:
  const AgentConfig config_;
  const bool accept_new_database_;
  StatsBoard board_;
  Wakeup wakeup_;
};

}  // namespace

std::shared_ptr<Component> MakePostgres(const AgentConfig& config, bool accept_new_database) {
  return std::make_shared<PostgresComponent>(config, accept_new_database);
}

}  // namespace kembar::agent
