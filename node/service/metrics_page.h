// SPDX-License-Identifier: Apache-2.0
// metrics_page.h — a page of metrics in Prometheus' text form, built afresh for each scrape.
//
// An unknown value is shown as +Inf where more is worse (a lag, an age), and never as 0.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <prometheus/histogram.h>
#include <prometheus/metric_family.h>

namespace kembar {

// Gathers samples into families. The families keep the order in which they were first used.
class MetricsPage {
 public:
  using Labels = std::vector<std::pair<std::string, std::string>>;

  // `value`: any number, or a bool, which is 1 or 0.
  void Gauge(const std::string& name, const char* help, auto value, const Labels& labels = {}) {
    Sample(name, help, prometheus::MetricType::Gauge, labels).gauge.value =
        static_cast<double>(value);
  }
  void Counter(const std::string& name, const char* help, auto value, const Labels& labels = {}) {
    Sample(name, help, prometheus::MetricType::Counter, labels).counter.value =
        static_cast<double>(value);
  }
  // `value` comes from Collect of a prometheus::Histogram.
  void Histogram(const std::string& name, const char* help, const prometheus::ClientMetric& value,
                 const Labels& labels = {});
  std::string Text() const;

 private:
  prometheus::ClientMetric& Sample(const std::string& name, const char* help,
                                   prometheus::MetricType type, const Labels& labels);

  std::vector<prometheus::MetricFamily> families_;
};

// For histograms of durations in seconds.
prometheus::Histogram::BucketBoundaries SecondsBuckets();

// Seconds between two times of the wall clock (microseconds since 1970 UTC). If `then_us` is 0, it
// never happened, and its age is infinite.
double AgeSeconds(int64_t then_us, int64_t now_us);

}  // namespace kembar
