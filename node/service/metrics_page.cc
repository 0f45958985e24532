// SPDX-License-Identifier: Apache-2.0
#include "node/service/metrics_page.h"

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <limits>

namespace kembar {

void MetricsPage::Histogram(const std::string& name, const char* help,
                            const prometheus::ClientMetric& value, const Labels& labels) {
  Sample(name, help, prometheus::MetricType::Histogram, labels).histogram = value.histogram;
}

std::string MetricsPage::Text() const { return prometheus::TextSerializer().Serialize(families_); }

prometheus::ClientMetric& MetricsPage::Sample(const std::string& name, const char* help,
                                              prometheus::MetricType type, const Labels& labels) {
  auto at = std::find_if(families_.begin(), families_.end(),
                         [&name](const auto& family) { return family.name == name; });
  if (at == families_.end()) at = families_.insert(at, {name, help, type, {}});
  prometheus::ClientMetric& sample = at->metric.emplace_back();
  for (const auto& [key, value] : labels) sample.label.push_back({key, value});
  return sample;
}

prometheus::Histogram::BucketBoundaries SecondsBuckets() {
  return {0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 30};
}

double AgeSeconds(int64_t then_us, int64_t now_us) {
  if (then_us == 0) return std::numeric_limits<double>::infinity();
  return static_cast<double>(std::max<int64_t>(now_us - then_us, 0)) / 1e6;
}

}  // namespace kembar
