// SPDX-License-Identifier: Apache-2.0
// in_order.h — runs jobs at the same time, and gives their results in the order of their start. So
// reading, encrypting and sending overlap, and the caller limits the memory by the number of jobs.
//
// Thread-safety: none; used by one thread. The destructor waits for the jobs.
#pragma once

#include <cstddef>
#include <deque>
#include <future>
#include <utility>

namespace kembar::archive {

template <class T>
class InOrder {
 public:
  template <class Job>
  void Start(Job job) {
    jobs_.push_back(std::async(std::launch::async, std::move(job)));
  }
  // Waits for the oldest job. There must be one.
  T Next() {
    T result = jobs_.front().get();
    jobs_.pop_front();
    return result;
  }
  size_t size() const { return jobs_.size(); }
  bool empty() const { return jobs_.empty(); }

 private:
  std::deque<std::future<T>> jobs_;
};

}  // namespace kembar::archive
