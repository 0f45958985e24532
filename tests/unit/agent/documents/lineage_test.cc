// SPDX-License-Identifier: Apache-2.0
// lineage_test.cc — seeded offices move, copy and convert their files. The recovery point must
// never pass a content that waits, and temporary files must not stop it.
#include "tools/agent/documents/lineage.h"

#include <gtest/gtest.h>

#include <deque>
#include <random>

#include "node/service/clock.h"
#include "tools/agent/documents/watermark.h"

namespace kembar::documents {
namespace {

// A directory and its agent. A bid is known by the time at which it was accepted. A file leaves the
// model when it is recorded.
class DrawnOffice {
 public:
  using Kind = FileEvent::Kind;
  DrawnOffice(uint32_t seed, bool has_events) : dice_(seed), has_events_(has_events) {}

  bool OneIn(uint32_t count) { return dice_() % count == 0; }
  int64_t recovery_point() const { return recovery_point_; }
  const std::string& story() const { return story_; }
  int64_t now() const { return now_; }

  std::string NewPath(bool new_folder) {
    const std::string name = std::to_string(++names_);
    if (!new_folder) return "d" + std::to_string(dice_() % 2) + "/" + name;
    Emit(Kind::kFolder, name);
    unwatched_.insert(name);
    return name + "/f";
  }
  void Begin(const std::string& path, int64_t bid) {
    if (!files_.contains(path)) Emit(Kind::kCreated, path);
    files_[path] = {bid, ++names_, true};
    Emit(Kind::kOpened, path);
    Emit(Kind::kWritten, path);
  }
  void Write(const std::string& path, int64_t bid) {
    Begin(path, bid);
    files_[path].open = false;
    Emit(Kind::kClosed, path);
  }
  void Append(const std::string& path, int64_t bid) {
    files_.at(path) = {bid, ++names_, true};
    Emit(Kind::kWritten, path);
  }
  int64_t Read(const std::string& path) {
    Emit(Kind::kOpened, path);
    Emit(Kind::kRead, path);
    return files_.at(path).bid;
  }
  void Remove(const std::string& path) {
    files_.erase(path);
    Emit(Kind::kRemoved, path);
  }
  void Rename(const std::string& from, const std::string& to) {
    const File file = files_.extract(from).mapped();
    files_[to] = file;
    touched_.insert(from);
    Emit(Kind::kMoved, to, unwatched_.contains(files::ParentOf(from)) ? "" : from);
  }

  // Gives the content of some file another place.
  void PassOn() {
    const std::string from =
        std::next(files_.begin(), static_cast<ptrdiff_t>(dice_() % files_.size()))->first;
    const std::string to = NewPath(OneIn(8));
    if (OneIn(6)) return Rename(from, to);
    if (OneIn(6)) {  // a hard link
      files_[to] = files_.at(from);
      Emit(Kind::kCreated, to);
      return Remove(from);
    }
    const int64_t bid = Read(from);
    if (OneIn(6)) {
      Remove(from);
      return Write(to, bid);
    }
    if (OneIn(6)) Write(NewPath(false), 0);
    Write(to, bid);
    if (!OneIn(4)) return Remove(from);
    if (OneIn(2)) return Write(from, 0);
    const std::string other = NewPath(false);
    Write(other, 0);
    Rename(other, from);
  }

  // A closed file is recorded in one of `slowness` turns, and sooner if it is no bid.
  void Turn(uint32_t slowness, bool loses_events) {
    const int64_t seen_ns = MonoNs();
    const bool whole = has_events_ && !loses_events;
    story_ += whole ? " turn\n" : " scan\n";
    if (!whole) events_.clear();
    hearing_.merge(lineage_.Take(std::exchange(events_, {}), whole));
    for (const std::string& path : std::exchange(touched_, {})) candidates_.Touch(path);
    if (!whole) lineage_.Forget();
    for (const auto& [path, file] : files_) {
      if (!whole || unwatched_.contains(files::ParentOf(path))) candidates_.Add(path);
      if (!whole) candidates_.Touch(path);
    }
    unwatched_.clear();
    lineage_.NoteScanned(0);
    candidates_.Judge([&](const std::string& path, SettleTimer* settling) {
      using Verdict = Candidates::Verdict;
      if (!files_.contains(path)) return Verdict::kGone;
      const File& file = files_.at(path);
      settling->IsStable({.mtime_ns = file.version}, 1, 0);
      return !file.open && OneIn(file.bid == 0 ? 1 : slowness) ? Verdict::kReady : Verdict::kWait;
    });
    for (const std::string& path : candidates_.Next(99)) {
      if (files_.at(path).bid != 0 && !OneIn(slowness)) continue;
      candidates_.NoteRead(path);
      candidates_.NoteRecorded(path);
      files_.erase(path);
    }
    watermark_.Follow(seen_ns, &candidates_);
    recovery_point_ = watermark_.Advance(++now_, MonoNs(), candidates_, {});
  }

  int64_t OldestBid() const {
    int64_t oldest = INT64_MAX;
    for (const auto& [path, file] : files_) {
      if (file.bid != 0) oldest = std::min(oldest, file.bid);
    }
    return oldest;
  }

 private:
  struct File {
    int64_t bid = 0, version = 0;
    bool open = false;
  };
  void Emit(Kind kind, const std::string& path, const std::string& from = "") {
    constexpr const char* kVerbs[] = {"create", "open",   "write",   "close",
                                      "read",   "remove", "move to", "mkdir"};
    story_ += from + " " + kVerbs[static_cast<size_t>(kind)] + " " + path + ",";
    const bool reads = kind == Kind::kOpened || kind == Kind::kRead;
    const bool hears = hearing_.contains(files::ParentOf(path));
    if (unwatched_.contains(files::ParentOf(path)) || (reads && !hears)) return;
    events_.push_back({kind, path, from, hears});
    if (!reads && kind != Kind::kFolder) touched_.insert(path);
  }

  std::mt19937 dice_;
  const bool has_events_;
  int64_t now_ = 1, recovery_point_ = 0, names_ = 0;
  std::map<std::string, File> files_;
  std::set<std::string> unwatched_, hearing_, touched_;
  std::vector<FileEvent> events_;
  Candidates candidates_{0};
  ContentLineage lineage_{&candidates_, [](const std::string&) { return false; }};
  Watermark watermark_;
  std::string story_;
};

TEST(Lineage, TheMomentNeverPassesAContentThatWaits) {
  for (uint32_t seed = 0; seed < 300; ++seed) {
    DrawnOffice office(seed, seed % 8 != 0);
    for (int step = 0; step < 120; ++step) {
      if (office.OldestBid() == INT64_MAX || office.OneIn(60))
        office.Write(office.NewPath(office.OneIn(4)), office.now());
      if (office.OneIn(2)) {
        office.PassOn();
      } else {
        office.Turn(2 + seed % 11, office.OneIn(40));
      }
      ASSERT_LE(office.recovery_point(), office.OldestBid()) << "seed " << seed << office.story();
    }
    const int64_t end = office.now();
    for (int turn = 0; turn < 6; ++turn) office.Turn(1, false);
    ASSERT_GT(office.recovery_point(), end) << "seed " << seed;
  }
}

TEST(Lineage, AContentIsFollowedThroughTemporaryFilesThatWereBegunEarlier) {
  for (const bool removes_first : {false, true}) {
    DrawnOffice office(0, true);
    const auto path = [](int number) { return "d0/t" + std::to_string(number); };
    office.Begin(path(0), office.now());
    office.Begin(path(1), 0);
    for (int step = 0; step < 20; ++step) {
      const int64_t bid = office.Read(path(step));
      if (removes_first) {
        office.Begin("d0/other", 0);
        office.Remove(path(step));
        office.Remove("d0/other");
      }
      office.Append(path(step + 1), bid);
      if (!removes_first) {
        office.Write(office.NewPath(false), 0);
        office.Remove(path(step));
      }
      for (int turn = 0; turn < 3; ++turn) office.Turn(1, false);
      ASSERT_LE(office.recovery_point(), bid) << office.story();
      office.Begin(path(step + 2), 0);
    }
  }
}

// There is no instant without some temporary files. Many are copied to their place in the end.
TEST(Lineage, TemporaryFilesThatOverlapDoNotStopTheMoment) {
  for (uint32_t seed = 0; seed < 20; ++seed) {
    DrawnOffice office(seed, true);
    std::deque<std::string> temporary;
    for (int step = 0; step < 300; ++step) {
      office.Begin(temporary.emplace_back(office.NewPath(false)), 0);
      if (temporary.size() > 2 + seed % 4) {
        if (!office.OneIn(3)) {
          office.Read(temporary.front());
          office.Write(office.NewPath(office.OneIn(2)), office.now());
        }
        office.Remove(temporary.front());
        temporary.pop_front();
      }
      office.Turn(1, step == 100);
      ASSERT_GT(office.recovery_point(), office.now() - 80) << "seed " << seed << ", step " << step;
    }
  }
}

}  // namespace
}  // namespace kembar::documents
