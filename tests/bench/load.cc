// SPDX-License-Identifier: Apache-2.0
// load.cc — kembar-load: a load generator whose clients append as fast as the log acknowledges.
//
// Each client is a source of its own: NAME/1, NAME/2 …. Its positions have no gaps, and each
// payload is computed from source and position. A client repeats an unacknowledged batch with the
// same position until it is acknowledged. So each position must be in the log exactly once,
// whatever happens to the nodes. Each acknowledgement can be written to a file, before the next
// batch of that source. Tests that destroy nodes compare this file with the log.
#include <CLI/CLI.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <deque>
#include <fstream>
#include <mutex>
#include <nlohmann/json.hpp>
#include <thread>
#include <vector>

#include "node/connection/credentials.h"
#include "replicator/base/check.h"
#include "replicator/base/digest.h"
#include "tools/common/client/appender.h"

namespace kembar::bench {
namespace {

using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

std::atomic<bool> g_stop = false;  // a signal came, or an error with --stop-on-error

struct Options {
  std::vector<std::string> nodes;
  std::string log;
  std::string source = "bench";
  std::string package = "bench/1";
  size_t clients = 16;
  size_t connections = 8;  // that the clients share
  uint64_t records = 0;    // for each client; 0: no limit
  size_t batch = 1;        // records in each append
  double seconds = 0;      // 0: no limit
  size_t size = 1'000;
  bool stream = false;
  bool spread = false;
  bool stop_on_error = false;
  size_t window = 64;
  double timeout_s = 30;
  std::string acked;
  TlsFiles tls;
};

client::Millis ToMillis(double seconds) {
  return client::Millis(static_cast<int64_t>(seconds * 1000));
}

double SecondsSince(Clock::time_point from) {
  return std::chrono::duration<double>(Clock::now() - from).count();
}

// "SOURCE POSITION DIGEST " and then filler computed from it, `size` bytes or a little more. So a
// test can compute it again and find wrong records.
std::string MakePayload(const std::string& source, uint64_t position, size_t size) {
  const std::string name = source + " " + std::to_string(position);
  const std::string digest = ToHex(Sha256({name}));
  std::string payload = name + " " + digest + " ";
  const size_t whole = std::max(size, payload.size());
  while (payload.size() < whole) payload += digest;
  payload.resize(whole);
  return payload;
}

// What all clients share.
struct Shared {
  Options options;
  std::vector<std::string> logs;  // with --spread
  client::Deadline end = client::Deadline::Never();
  std::mutex mutex;
  std::ofstream acked;  // guarded by mutex
  Status error;         // guarded by mutex; the one that ended the run, with --stop-on-error
};

class Client {
 public:
  Client(Shared* shared, size_t number, std::shared_ptr<client::ChannelPool> channels)
      : shared_(shared),
        options_(shared->options),
        source_(options_.source + "/" + std::to_string(number)),
        cluster_(options_.nodes, std::move(channels)),
        follower_(&cluster_, options_.log) {}

  bool Connect() { return follower_.Get(client::Deadline::After(client::Millis(1'000))).ok(); }

  void Run() {
    client::Backoff backoff;
    while (MayBegin(acknowledged_)) {
      const Status status = options_.stream ? RunStream() : RunUnary();
      failed_ |= !status.ok();
      if (status.ok() || Stopped()) continue;
      if (options_.stop_on_error) {
        const std::lock_guard lock(shared_->mutex);
        if (!g_stop.exchange(true)) shared_->error = status;
        return;
      }
      ++errors_;
      std::fprintf(stderr, "%s: %s\n", source_.c_str(), status.ToString().c_str());
      backoff.Wait(shared_->end);
    }
  }

  // Seconds from the first attempt to the acknowledgement, of each record.
  const std::vector<float>& latencies() const { return latencies_; }
  uint64_t duplicates() const { return duplicates_; }
  uint64_t errors() const { return errors_; }

 private:
  // When the time is up, wait a little for records in flight, but not for the whole timeout.
  client::Millis timeout() const {
    return std::min(ToMillis(options_.timeout_s), shared_->end.remaining() + client::Millis(2'000));
  }
  bool Stopped() const { return g_stop || shared_->end.expired(); }
  // Whether this client may send another record after `begun` ones. It always tries the first, so
  // that the shortest run on the slowest machine has a figure.
  bool MayBegin(uint64_t begun) const {
    if (begun == 0 && !failed_ && !g_stop) return true;
    return !Stopped() && (options_.records == 0 || begun < options_.records);
  }

  std::vector<v1::Draft> MakeDrafts(uint64_t position) const {
    const std::string payload = MakePayload(source_, position, options_.size);
    std::vector<v1::Draft> drafts;
    for (size_t i = 0; i < options_.batch; ++i) {
      const uint64_t item = (position * options_.batch + i) % 1'000;
      drafts.push_back(client::MakeDraft(v1::RECORD_KIND_PUT, options_.package,
                                         source_ + "/" + std::to_string(item), payload));
    }
    return drafts;
  }

  void Acknowledged(const v1::AppendResponse& answer, Clock::time_point begun) {
    latencies_.push_back(static_cast<float>(SecondsSince(begun)));
    if (answer.duplicate()) ++duplicates_;
    ++acknowledged_;
    if (options_.acked.empty()) return;
    const std::string payload = MakePayload(source_, answer.position(), options_.size);
    const std::lock_guard lock(shared_->mutex);
    // Each line is flushed, so that no line is lost when this program is killed.
    shared_->acked << source_ << ' ' << answer.position() << ' ' << answer.index() << ' '
                   << ToHex(Sha256({payload})) << '\n'
                   << std::flush;
    // Without the complete file, a test could pass although records were lost.
    CHECK_MSG(shared_->acked.good(), "the file of acknowledgements cannot be written");
  }

  Status RunUnary();
  Status RunStream();

  Shared* const shared_;
  const Options& options_;
  const std::string source_;
  client::Cluster cluster_;
  client::PrimaryFollower follower_;
  std::vector<float> latencies_;
  uint64_t duplicates_ = 0;
  uint64_t errors_ = 0;
  uint64_t acknowledged_ = 0;
  bool failed_ = false;
};

Status Client::RunUnary() {
  ASSIGN_OR_RETURN(
      const v1::SourcePositionResponse last,
      client::ReadSourcePosition(&follower_, source_, client::Deadline::After(timeout())));
  auto request = client::RequestFor<v1::AppendRequest>(options_.log);
  request.set_source(source_);
  for (uint64_t position = last.position() + 1; MayBegin(acknowledged_); ++position) {
    request.set_position(position);
    if (options_.spread) {
      request.set_log(
          shared_->logs[(std::hash<std::string>()(source_) + position) % shared_->logs.size()]);
    } else {
      request.set_after_position(position - 1);
    }
    request.clear_drafts();
    *request.add_drafts() = MakeDrafts(position).front();
    const Clock::time_point begun = Clock::now();
    ASSIGN_OR_RETURN(const v1::AppendResponse answer,
                     client::AppendOnce(&follower_, request, timeout()));
    Acknowledged(answer, begun);
  }
  return Status::Ok();
}

Status Client::RunStream() {
  // Start times of the records in flight, in order, and when each of the last `window` ended. A
  // record that waits for space in the window is not under way yet.
  std::deque<Clock::time_point> begun, ended(options_.window);
  const client::AppenderOptions options{
      .log = options_.log, .source = source_, .window = options_.window, .timeout = timeout()};
  client::Appender appender(&cluster_, options, [&](const v1::AppendResponse& answer) {
    Acknowledged(answer, std::max(begun.front(), ended.front()));
    begun.pop_front();
    ended.pop_front();
    ended.push_back(Clock::now());
  });
  RETURN_IF_ERROR(appender.Start());
  uint64_t count = acknowledged_;
  for (uint64_t position = appender.last_position() + 1; MayBegin(count); ++position, ++count) {
    begun.push_back(Clock::now());
    RETURN_IF_ERROR(appender.Append(position, MakeDrafts(position)));
  }
  return appender.Finish();
}

// Runs all clients until the limits are reached or a signal comes.
Result<Json> RunClients(const Options& options) {
  Shared shared{.options = options};
  client::Cluster cluster(options.nodes);
  RETURN_IF_ERROR(cluster.Refresh());
  ASSIGN_OR_RETURN(shared.options.log, cluster.ResolveLog(options.log));
  if (!options.acked.empty()) {
    shared.acked.open(options.acked, std::ios::app);
    if (!shared.acked) return Status(Code::kIo, Msg("file {} cannot be opened", {options.acked}));
  }
  if (options.spread) {
    ASSIGN_OR_RETURN(const auto* node,
                     cluster.WaitForPrimary(shared.options.log,
                                            client::Deadline::After(ToMillis(options.timeout_s))));
    for (const v1::LogStatus& log : node->status.logs()) shared.logs.push_back(log.log());
  }
  std::vector<std::shared_ptr<client::ChannelPool>> pools(std::max<size_t>(options.connections, 1));
  for (auto& pool : pools) pool = std::make_shared<client::ChannelPool>();
  std::deque<Client> clients;
  for (size_t i = 0; i < options.clients; ++i) {
    clients.emplace_back(&shared, i + 1, pools[i % pools.size()]);
  }
  // The clock starts when the clients are connected. If there is no primary, they search later.
  for (Client& one : clients) {
    if (!one.Connect()) break;
  }
  if (options.seconds > 0) shared.end = client::Deadline::After(ToMillis(options.seconds));
  const Clock::time_point begun = Clock::now();
  std::vector<std::thread> threads;
  threads.reserve(clients.size());
  for (Client& one : clients) threads.emplace_back([&one] { one.Run(); });
  for (std::thread& thread : threads) thread.join();
  RETURN_IF_ERROR(shared.error);
  const double seconds = SecondsSince(begun);

  std::vector<float> latencies;
  uint64_t errors = 0;
  uint64_t duplicates = 0;
  for (const Client& one : clients) {
    latencies.insert(latencies.end(), one.latencies().begin(), one.latencies().end());
    errors += one.errors();
    duplicates += one.duplicates();
  }
  std::sort(latencies.begin(), latencies.end());
  const auto count = static_cast<double>(latencies.size());
  const auto ms = [&](double part) {
    return latencies.empty() ? 0 : 1000 * latencies[static_cast<size_t>(part * (count - 1))];
  };
  return Json{{"log", shared.options.log},
              {"clients", options.clients},
              {"calls", options.stream ? "stream" : "unary"},
              {"size", options.size},
              {"records", latencies.size()},
              {"seconds", seconds},
              {"records_per_second", count / seconds},
              {"p50_ms", ms(0.5)},
              {"p99_ms", ms(0.99)},
              {"max_ms", ms(1)},
              {"errors", errors},
              {"duplicates", duplicates}};
}

void AddOptions(CLI::App* app, Options* options) {
  app->add_option("--node", options->nodes, "Addresses of nodes, HOST:PORT[,HOST:PORT...]")
      ->delimiter(',')
      ->envname("KEMBAR_NODE")
      ->required();
  app->add_option("--log", options->log, "The log (default: the only one)");
  app->add_option("--tls-ca", options->tls.authorities, "As for kembarctl")
      ->envname("KEMBAR_TLS_CA");
  app->add_option("--tls-cert", options->tls.certificate, "As for kembarctl")
      ->envname("KEMBAR_TLS_CERT");
  app->add_option("--timeout", options->timeout_s, "Give up an append after so many seconds")
      ->capture_default_str();
  app->add_option("--clients", options->clients, "Number of clients")->capture_default_str();
  app->add_option("--connections", options->connections, "Connections that they share")
      ->capture_default_str();
  app->add_option("--package", options->package, "The package that they append to")
      ->capture_default_str();
  app->add_flag("--stop-on-error,!--keep-going", options->stop_on_error,
                "End at the first append that is given up, or repeat it (default)");
  app->add_option("--records", options->records, "Appends of each client");
  app->add_option("--batch", options->batch, "Records in each append")->capture_default_str();
  app->add_option("--seconds", options->seconds, "Stop after so many seconds");
  app->add_option("--size", options->size, "Bytes of a record's payload")->capture_default_str();
  app->add_flag("--stream,!--unary", options->stream,
                "One pipelined stream for each client, or one call for each record (default)");
  app->add_flag("--spread", options->spread,
                "Send single calls to all logs of the primary in turn");
  app->add_option("--window", options->window, "With --stream: records in flight for each client")
      ->capture_default_str();
  app->add_option("--source", options->source, "The clients' sources are NAME/1, NAME/2 ...")
      ->capture_default_str();
  app->add_option("--acked", options->acked,
                  "Write a line SOURCE POSITION INDEX SHA256 for each acknowledgement");
}

int Main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGINT, [](int) { g_stop = true; });
  std::signal(SIGTERM, [](int) { g_stop = true; });
  CLI::App app("Clients that append as fast as the log acknowledges", "kembar-load");
  app.set_version_flag("--version", std::string("kembar-load ") + KEMBAR_VERSION);
  Options options;
  AddOptions(&app, &options);
  std::string output = "table";
  app.add_option("--output", output, "table or json")->check(CLI::IsMember({"table", "json"}));
  try {
    app.parse(argc, argv);
  } catch (const CLI::Success& e) {
    return app.exit(e);
  } catch (const CLI::ParseError& e) {
    std::fprintf(stderr, "error: %s (hint: see kembar-load --help)\n", e.what());
    return 2;
  }
  if (options.records == 0 && options.seconds <= 0) options.records = 1'000;
  const Status identified = UseTls(options.tls);
  const Result<Json> result = identified.ok() ? RunClients(options) : identified;
  if (!result.ok()) {
    std::fprintf(stderr, "error: %s\n", result.status().ToString().c_str());
    return 1;
  }
  if (output == "json") {
    std::printf("%s\n", result->dump().c_str());
    return 0;
  }
  for (const auto& [key, value] : result->items()) {
    std::printf("%-19s %s\n", key.c_str(), value.dump().c_str());
  }
  return 0;
}

}  // namespace
}  // namespace kembar::bench

int main(int argc, char** argv) { return kembar::bench::Main(argc, argv); }
