// SPDX-License-Identifier: Apache-2.0
#include "replicator/link/window.h"

#include <algorithm>
#include <utility>

namespace kembar::link {
namespace {

constexpr double kFirstWindowBytes = 16 << 10;
constexpr size_t kLargestWindowBytes = size_t{4} << 20;  // what gRPC lets be in flight
constexpr size_t kPiecesInWindow = 12;
constexpr size_t kSmallestPieceBytes = 2'700;  // with its headers, it fills two segments of TCP
constexpr size_t kLargestPieceBytes = size_t{256} << 10;

constexpr double kShortestQueueUs = 5'000;  // a sender that wakes late still finds the link busy
constexpr int64_t kFlightsInStepMin = 4;
constexpr double kSlowGrowth = 1.0 / 16;
constexpr double kFastGrowth = 1.0 / 2;
constexpr int64_t kPeriodUs = 30'000'000;

// Tests become rarer while each of them confirms the base. A shorter round trip counts as
// kTripMinUs.
constexpr double kTripsBetweenTestsMin = 4;
constexpr double kTripsBetweenTestsMax = 64;
constexpr double kTripMinUs = 50'000;
// The share of the window that stays during a test.
constexpr double kTestShareMin = 0.4;
constexpr double kTestShareMax = 0.85;
constexpr double kTestShareAgain = 0.7;
constexpr double kFirstQueueUs = 30'000;  // the first window may be too large for a slow link

constexpr double kPace = 1.25;          // windows that may leave in one base round trip
constexpr double kPacedFromUs = 4'000;  // timers are too coarse for a shorter round trip
constexpr int64_t kLateTimerUs = 2'000;

constexpr size_t kFastBytesPerUs = 135;  // more than 1 Gbit/s
constexpr int64_t kFastForUs = 10'000'000;

}  // namespace

// TCP notices a lost segment soon only if several others follow it.
Window::Window() : Window(3 * kSmallestPieceBytes, kLargestWindowBytes) {}

Window::Window(size_t bytes_min, size_t bytes_max)
    : bytes_min_(static_cast<double>(bytes_min)),
      bytes_max_(static_cast<double>(bytes_max)),
      bytes_(std::clamp(kFirstWindowBytes, bytes_min_, bytes_max_)),
      trips_between_tests_(kTripsBetweenTestsMin) {}

size_t Window::piece_bytes() const {
  return std::clamp(bytes() / kPiecesInWindow, kSmallestPieceBytes, kLargestPieceBytes);
}

void Window::Sent(size_t bytes, int64_t now_us) {
  if (base_us_ < kPacedFromUs) return;
  const double pause_us = static_cast<double>(bytes) * base_us_ / (kPace * bytes_);
  free_at_us_ = std::max(free_at_us_, now_us - kLateTimerUs) + static_cast<int64_t>(pause_us);
}

void Window::Acknowledged(const Flight& flight, int64_t now_us) {
  const int64_t trip_us = std::max<int64_t>(now_us - flight.sent_us, 1);
  if (flight.in_flight / kFastBytesPerUs >= static_cast<size_t>(trip_us)) {
    fast_until_us_ = now_us + kFastForUs;
  }
  // A windowed minimum over two periods, so that the round trip of an earlier route is forgotten.
  if (now_us >= period_ends_us_) {
    shortest_before_us_ = std::exchange(shortest_us_, INT64_MAX);
    period_ends_us_ = now_us + kPeriodUs;
  }
  shortest_us_ = std::min(shortest_us_, trip_us);

  if (flight.sent_us < step_.began_us) return;
  ++step_.flights;
  step_.trips_us += trip_us;
  step_.bytes += flight.bytes;
  step_.in_flight += flight.in_flight;
  step_.most_in_flight = std::max(step_.most_in_flight, flight.in_flight);
  const bool long_enough =
      step_.bytes >= bytes() * 3 / 4 ||
      (base_us_ > 0 && static_cast<double>(flight.sent_us - step_.began_us) >= base_us_);
  if (step_.flights < kFlightsInStepMin || !long_enough) return;

  const auto flights = static_cast<double>(step_.flights);
  const Means means{.in_flight = static_cast<double>(step_.in_flight) / flights,
                    .trip_us = static_cast<double>(step_.trips_us) / flights};
  test_ ? JudgeTest(means, now_us) : Adjust(means, now_us);
  bytes_ = std::clamp(bytes_, bytes_min_, bytes_max_);
  step_ = {.began_us = now_us};
}

double Window::ShortestUs() const {
  return static_cast<double>(std::min(shortest_us_, shortest_before_us_));
}

// By how much the base exceeds the shortest round trip, beyond the time that one piece needs.
double Window::UnexplainedUs() const {
  return base_us_ - base_us_ * static_cast<double>(piece_bytes()) / bytes_ - ShortestUs();
}

// Jitter makes acknowledgements come in bursts, and the queue must bridge the pauses between them.
// A wrong base must not make the queue grow without end, so the shortest round trip bounds it.
double Window::QueueWantedUs() const {
  return kShortestQueueUs + std::min(base_us_, 2 * ShortestUs()) / 16 +
         std::clamp(UnexplainedUs(), 0.0, 1.5 * ShortestUs());
}

// Ends a step outside a test. With hardly any queue, the window grows, and faster with each such
// step. A test begins if one is due, if the queue seems much too long, or if fast growth has just
// met a queue. Otherwise the window moves half the distance to the wanted queue.
void Window::Adjust(const Means& means, int64_t now_us) {
  const double trip_us = means.trip_us;
  if (base_us_ == 0) {
    base_us_ = std::min(trip_us, ShortestUs() + kFirstQueueUs);
    tested_us_ = now_us;
  }
  if (trip_us < base_us_) base_us_ = (base_us_ + trip_us) / 2;
  // A window that was not used says nothing about the link.
  if (step_.most_in_flight < bytes() * 3 / 4) return;

  const double queue_us = trip_us - base_us_;
  const double wanted_us = QueueWantedUs();
  if (queue_us < wanted_us / 2) {
    bytes_ *= 1 + std::clamp((wanted_us - queue_us) / trip_us, growth_, 1.0);
    growth_ = std::min(growth_ * 2, 1.0);
    return;
  }
  const bool due = static_cast<double>(now_us - tested_us_) >
                   trips_between_tests_ * std::max(trip_us, kTripMinUs);
  if (due || queue_us > 2 * wanted_us || growth_ >= kFastGrowth) {
    // A test takes more away than it gives back afterwards. So a base that is too long shrinks.
    const double taken_us = std::max(queue_us, wanted_us) + wanted_us / 2;
    test_ = Test{.before = means, .last = means};
    bytes_ *= std::clamp(1 - taken_us / trip_us, kTestShareMin, kTestShareMax);
    return;
  }
  bytes_ *= 1 + (wanted_us - queue_us) / 2 / trip_us;
  growth_ = kSlowGrowth;
}

// While a queue stands, the round trip shrinks by the same share as the bytes in flight.
void Window::JudgeTest(const Means& means, int64_t now_us) {
  // The shares by which the bytes in flight and the round trip have fallen. The thresholds below
  // are heuristics: a fall of 5 % is measurable, and 85 % of it counts as the same share.
  const double fewer = 1 - means.in_flight / test_->last.in_flight;
  const double shorter = 1 - means.trip_us / test_->last.trip_us;
  const bool is_clear = fewer > 0.05;
  base_us_ = means.trip_us;
  tested_us_ = now_us;
  const bool may_be_queue = UnexplainedUs() > kShortestQueueUs && bytes_ > bytes_min_;
  if (is_clear && shorter > 0.85 * fewer && may_be_queue) {
    test_ = Test{.before = test_->before, .last = means, .has_found_queue = true};
    bytes_ *= kTestShareAgain;
    return;
  }
  const Test test = *std::exchange(test_, std::nullopt);
  // The link was saturated before the test, or the test cannot tell: then the window grows slowly.
  const bool was_full = test.has_found_queue || !is_clear || shorter > fewer / 2;
  growth_ = was_full ? kSlowGrowth : kFastGrowth;
  const bool was_right = was_full && !test.has_found_queue;
  trips_between_tests_ =
      was_right ? std::min(trips_between_tests_ * 2, kTripsBetweenTestsMax) : kTripsBetweenTestsMin;
  // The rate from before the test stays, with the wanted queue.
  const double in_flight =
      test.before.in_flight / test.before.trip_us * (base_us_ + QueueWantedUs());
  bytes_ *= std::clamp(in_flight / means.in_flight, 1.0, 3.0);
}

}  // namespace kembar::link
