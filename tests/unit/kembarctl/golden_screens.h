// SPDX-License-Identifier: Apache-2.0
// golden_screens.h — compares a screen with its files in tests/screens, at 80 by 24 and in both
// languages. With KEMBAR_UPDATE_SCREENS=1, it writes these files instead.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <map>
#include <optional>
#include <sstream>
#include <string>

#include "node/service/reader_clock.h"
#include "tests/unit/common/node_views.h"
#include "tools/kembarctl/terminal/format.h"
#include "tools/kembarctl/terminal/screen.h"

namespace kembar::ctl {

class GoldenScreens : public ::testing::Test {
 protected:
  static constexpr size_t kColumns = 80;
  static constexpr ptrdiff_t kLines = 24;
  using Render = std::function<std::string()>;

  GoldenScreens() {
    Set("TZ", "WIB-7");
    Set("COLUMNS", std::to_string(kColumns));
    Set("LINES", std::to_string(kLines));
  }
  ~GoldenScreens() override {
    for (const auto& [name, value] : before_) {
      if (value) setenv(name.c_str(), value->c_str(), 1);
      if (!value) unsetenv(name.c_str());
    }
  }

  void Set(const std::string& name, const std::string& value) {
    const char* const old = std::getenv(name.c_str());
    before_.try_emplace(name, old == nullptr ? std::nullopt : std::optional<std::string>(old));
    setenv(name.c_str(), value.c_str(), 1);
  }

  // The terminal at which the test runs must not count, so the standard output is a file meanwhile.
  std::string Screen(const std::string& language, const Render& render) {
    Set("KEMBAR_LANG", language);
    ::testing::internal::CaptureStdout();
    std::string screen = ForScreen(render(), fileno(stdout));
    EXPECT_EQ(::testing::internal::GetCapturedStdout(), "");
    return screen;
  }

  // `lines_max` leaves a line for the shell's prompt.
  void Expect(const std::string& name, const Render& render, ptrdiff_t lines_max = kLines - 1) {
    for (const char* const language : {"en", "id"}) {
      const std::string path = KEMBAR_SOURCE_DIR "/tests/screens/" + name + "." + language + ".txt";
      const std::string screen = Screen(language, render);
      if (std::getenv("KEMBAR_UPDATE_SCREENS") != nullptr) std::ofstream(path) << screen;
      std::ostringstream golden;
      const std::ifstream file(path);
      golden << file.rdbuf();
      EXPECT_EQ(golden.str(), screen) << path << " differs. KEMBAR_UPDATE_SCREENS=1 rewrites it.";
      // No update may break these rules.
      EXPECT_LE(std::ranges::count(screen, '\n'), lines_max) << path;
      EXPECT_EQ(screen.find("%20"), screen.npos) << path;
      EXPECT_EQ(screen.find("\n\n\n"), screen.npos) << path;
      std::istringstream lines(screen);
      for (std::string line; std::getline(lines, line);)
        EXPECT_LE(DisplayWidth(line), kColumns) << path << ": " << line;
    }
  }

 private:
  const FixedReaderClock clock_{common::kNow};
  std::map<std::string, std::optional<std::string>> before_;
};

}  // namespace kembar::ctl
