// SPDX-License-Identifier: Apache-2.0
// release_list_test.cc — the list of erasures says no more than each site says for itself.
#include <gtest/gtest.h>

#include "tools/copies/release.h"

namespace kembar::admin {
namespace {

v1::ListReleasesResponse SiteTellsRelease(const std::string& site, v1::ReleaseState state,
                                          const std::vector<std::string>& signers = {}) {
  v1::ListReleasesResponse answer;
  answer.set_node(site);
  if (state == v1::RELEASE_STATE_UNSPECIFIED) return answer;
  v1::ReleaseInfo* const release = answer.add_releases();
  release->set_id("1");
  release->set_state(state);
  for (const std::string& signer : signers) release->add_signed_by()->set_site(signer);
  return answer;
}

TEST(ReleaseList, AnOrderIsDoneOnlyAtAllSitesAndCancelledAtAny) {
  const auto joined = [](v1::ReleaseState other) {
    return JoinReleases(
               {SiteTellsRelease("tebo", v1::RELEASE_STATE_DONE), SiteTellsRelease("jambi", other)})
        .at(0)
        .all.state();
  };
  EXPECT_EQ(joined(v1::RELEASE_STATE_DONE), v1::RELEASE_STATE_DONE);
  EXPECT_EQ(joined(v1::RELEASE_STATE_WAITING), v1::RELEASE_STATE_WAITING);
  EXPECT_EQ(joined(v1::RELEASE_STATE_UNSPECIFIED), v1::RELEASE_STATE_WAITING);
  EXPECT_EQ(joined(v1::RELEASE_STATE_CANCELLED), v1::RELEASE_STATE_CANCELLED);
}

TEST(ReleaseList, ASiteThatAnswersSpeaksForItsOwnSignature) {
  const auto tebo = SiteTellsRelease("tebo", v1::RELEASE_STATE_WAITING, {"jambi", "tebo"});
  EXPECT_EQ(JoinReleases({tebo}).at(0).all.signed_by_size(), 2);
  const v1::ReleaseInfo both =
      JoinReleases({tebo, SiteTellsRelease("jambi", v1::RELEASE_STATE_ORDERED, {"tebo"})})
          .at(0)
          .all;
  ASSERT_EQ(both.signed_by_size(), 1);
  EXPECT_EQ(both.signed_by(0).site(), "tebo");
  EXPECT_EQ(both.state(), v1::RELEASE_STATE_ORDERED);
}

}  // namespace
}  // namespace kembar::admin
