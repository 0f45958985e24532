// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/churn_watch.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <ranges>
#include <thread>
#include <unordered_set>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/mutex.h"
#include "replicator/schema/percent.h"
#include "tools/agent/base/log_client.h"
#include "tools/agent/documents/churn.h"

namespace kembar::agent {
namespace {

constexpr std::chrono::seconds kChurnPollEvery{3};
constexpr int64_t kChurnConnectedMs = 600'000;
// A smaller file costs much only if it changes often. So it is looked up from its second version
// on.
constexpr uint64_t kChurnAtOnceBytes = uint64_t{256} << 10;
constexpr size_t kChurnSeenMax = 50'000, kChurnWaitingMax = 200;

class ChurnWatch {
 public:
  explicit ChurnWatch(common::AgentConfig config) : config_(std::move(config)) {}

  // When very many files come at once, some are not looked up. One that keeps changing comes again.
  void OnRecorded(const std::string& path, const files::KnownVersion& known) {
    if (files::IsOwnFile(path)) return;
    const MutexLock lock(&mutex_);
    if (seen_.size() >= kChurnSeenMax) seen_.clear();
    const bool again = !seen_.insert(std::hash<std::string>()(path)).second;
    if (!again && known.size < kChurnAtOnceBytes) return;
    if (waiting_.size() < kChurnWaitingMax * (again ? 2 : 1)) waiting_[path] = known.package;
  }

  void Run(const std::stop_token& stop) {
    do {
      const Status polled = Poll(stop);
      started_ = true;
      if (!polled.ok()) LogDebug("cannot read the versions of files: {}", polled.ToString());
      if (!polled.ok() || MonoMs() > used_ms_ + kChurnConnectedMs) log_.reset();
    } while (client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kChurnPollEvery));
  }

  void Amend(ComponentReport* report) const {
    // A report without the alarm would end it in the log.
    if (!started_) {
      report->source.clear();
      report->undecided = true;
    }
    std::vector<Churn> files;
    const MutexLock lock(&mutex_);
    for (const auto& [path, churn] : churning_) files.push_back(churn);
    if (!files.empty()) report->alarms.push_back(ChurnAlarm(std::move(files), options().exclude));
  }

 private:
  const files::SourceOptions& options() const { return config_.documents->options; }

  Result<LogClient*> Connected() {
    used_ms_ = MonoMs();
    if (log_ == nullptr) {
      log_ = std::make_unique<LogClient>(config_, options().Source(), client::Millis(3'000));
      RETURN_IF_ERROR(log_->Connect());
    }
    return log_.get();
  }

  Status Resume() {
    ASSIGN_OR_RETURN(const auto exclude, mapping::Exclusion::Parse(options().exclude));
    ASSIGN_OR_RETURN(LogClient* const log, Connected());
    ASSIGN_OR_RETURN(const auto trouble, log->Get(kNoPackage, kTroublePrefix + options().Source()));
    for (const Alarm& alarm : DecodeTrouble(trouble.value_or("[]"), "")) {
      if (alarm.condition != Condition::kFilesKeepChanging) continue;
      for (const std::string& subject : alarm.subjects) {
        const std::optional<std::string> path = DecodePath(subject);
        if (path && !exclude.Covers(*path)) RETURN_IF_ERROR(Judge(*path, ""));
      }
    }
    resumed_ = true;
    return {};
  }

  // An empty `package` is not known.
  Status Judge(const std::string& path, const std::string& package) {
    const std::string item = DocumentItem(EncodePath(path));
    std::map<uint64_t, TimedDocument> by_index;
    std::pair<uint64_t, bool> newest_of_package;
    const auto take = [&](const history::Version& version) {
      Result<Document> document = DecodeDocument(version.payload);
      if (version.item != item || !document.ok()) return Status();
      by_index[version.index] = {version.time_us, *std::move(document)};
      newest_of_package =
          std::max(newest_of_package, {version.index, version.package != kNoPackage});
      return Status();
    };
    ASSIGN_OR_RETURN(LogClient* const log, Connected());
    RETURN_IF_ERROR(log->List({.package = package,
                               .item_prefix = item,
                               .versions_max = kChurnVersions,
                               .with_payload = true},
                              take));
    std::vector<TimedDocument> versions(std::from_range,
                                        std::views::values(by_index) | std::views::as_rvalue);
    const std::optional<Churn> churn = JudgeChurn(std::move(versions), newest_of_package.second);
    const MutexLock lock(&mutex_);
    // One pause does not end the alarm; only `until_us` does.
    if (churn) churning_[path] = *churn;
    return {};
  }

  Status Poll(const std::stop_token& stop) {
    if (!resumed_) RETURN_IF_ERROR(Resume());
    MutexLock lock(&mutex_);
    const std::map<std::string, std::string> waiting = std::exchange(waiting_, {});
    lock.Unlock();
    Status judged;
    for (const auto& [path, package] : waiting) {
      if (judged.ok() && !stop.stop_requested()) judged = Judge(path, package);
    }
    ForgetEnded();
    return judged;
  }

  // A dump that is rewritten is deleted in the log for a while, but it is there on the disk.
  void ForgetEnded() {
    MutexLock lock(&mutex_);
    std::map<std::string, Churn> files = churning_;
    lock.Unlock();
    if (files.empty()) return;
    const Result<files::Tree> tree = files::Tree::Open(options().dir);
    std::erase_if(files, [&tree](const auto& file) {
      return WallUs() > file.second.until_us ||
             (tree.ok() && tree->Stat(file.first).status().code() == Code::kNotFound);
    });
    lock.Lock();
    churning_ = std::move(files);
  }

  const common::AgentConfig config_;
  std::atomic<bool> started_ = false;  // the first poll is over
  // Only Run's thread uses these three.
  std::unique_ptr<LogClient> log_;
  int64_t used_ms_ = 0;
  bool resumed_ = false;

  mutable Mutex mutex_;
  std::unordered_set<size_t> seen_ GUARDED_BY(mutex_);             // hashes of recorded paths
  std::map<std::string, std::string> waiting_ GUARDED_BY(mutex_);  // the package of each path
  std::map<std::string, Churn> churning_ GUARDED_BY(mutex_);       // only Run's thread changes it
};

}  // namespace

Component WithChurnWatch(Component capture, const common::AgentConfig& config,
                         documents::DocumentsSource* source) {
  const auto watch = std::make_shared<ChurnWatch>(config);
  source->on_recorded = std::bind_front(&ChurnWatch::OnRecorded, watch);
  const auto run = [=](const std::stop_token& stop) {
    const std::jthread watching([&watch](const std::stop_token& ends) { watch->Run(ends); });
    return capture.run(stop);
  };
  const auto report = [=](MetricsPage* page) {
    ComponentReport current = capture.report(page);
    watch->Amend(&current);
    return current;
  };
  return {run, report, capture.ask_audit};
}

}  // namespace kembar::agent
