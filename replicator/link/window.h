// SPDX-License-Identifier: Apache-2.0
// window.h — decides how many bytes may be in flight on a link, and how fast they may leave.
//
// The window is large enough to fill the link, and so small that only a short queue stands before
// the link. A new record waits in that queue, wherever it is: in gRPC, in the kernel or in a
// router.
//
// This is delay-based congestion control with pacing. Like TCP Vegas it reads the queue from the
// round trip, and like BBR it drains that queue now and then to measure the link without it.
//
// The window changes in steps. Each step measures the mean round trip of about one window of bytes.
// What exceeds the *base*, the round trip without our own queue, is taken for the queue. But
// jitter, loss, busy CPUs and other traffic lengthen a round trip too, and sending less does not
// help against them. So the base is not the shortest round trip that was seen. It is measured by a
// *test*: the window shrinks for one step by a little more than the supposed queue. The round trip
// of that step is the new base. If it has shrunk as much as the window, a queue is left, and the
// test goes on.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

namespace kembar::link {

// Bytes that were sent together.
struct Flight {
  size_t bytes = 0;
  size_t in_flight = 0;  // all bytes that were in flight then, these included
  int64_t sent_us = 0;
};

class Window {
 public:
  Window();
  Window(size_t bytes_min, size_t bytes_max);

  size_t bytes() const { return static_cast<size_t>(bytes_); }
  // How much to send at once. A window holds about twelve pieces.
  size_t piece_bytes() const;
  // The next piece should not leave before this time. A whole window at once would be a long queue.
  int64_t free_at_us() const { return free_at_us_; }
  // Whether the link has lately carried bytes so fast that compression would only slow them down.
  bool IsFast(int64_t now_us) const { return now_us < fast_until_us_; }

  void Sent(size_t bytes, int64_t now_us);
  // Call it only for a flight that the receiver was to acknowledge at once.
  void Acknowledged(const Flight& flight, int64_t now_us);

 private:
  struct Step {
    int64_t began_us = 0;  // only flights that were sent since then count
    int64_t flights = 0, trips_us = 0;
    size_t bytes = 0, in_flight = 0, most_in_flight = 0;
  };
  struct Means {  // of the flights of one step
    double in_flight = 0, trip_us = 0;
  };
  struct Test {
    Means before;  // the step before the test
    Means last;    // the step before the window last shrank
    bool has_found_queue = false;
  };

  double ShortestUs() const;
  double UnexplainedUs() const;
  double QueueWantedUs() const;
  void Adjust(const Means& means, int64_t now_us);
  void JudgeTest(const Means& means, int64_t now_us);

  double bytes_min_, bytes_max_, bytes_;
  double base_us_ = 0;  // 0: not known yet
  double growth_ = 1;   // the share by which the window grows if the next step sees no queue
  Step step_;
  std::optional<Test> test_;  // set during a test
  int64_t tested_us_ = 0;
  double trips_between_tests_;
  // The shortest round trips of this period and of the one before.
  int64_t shortest_us_ = INT64_MAX, shortest_before_us_ = INT64_MAX, period_ends_us_ = 0;
  int64_t free_at_us_ = 0;
  int64_t fast_until_us_ = 0;
};

}  // namespace kembar::link
