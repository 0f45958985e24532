// SPDX-License-Identifier: Apache-2.0
// erasure_list_test.cc — the list of erasures says no more than each site says for itself.
#include <gtest/gtest.h>

#include "tools/copies/erasure.h"

namespace kembar::copies {
namespace {

v1::ListReleasesResponse SiteReportsErasure(const std::string& site, v1::ReleaseState state,
                                            const std::vector<std::string>& signers = {}) {
  v1::ListReleasesResponse answer;
  answer.set_node(site);
  if (state == v1::RELEASE_STATE_UNSPECIFIED) return answer;
  v1::ReleaseInfo* const erasure = answer.add_releases();
  erasure->set_id("1");
  erasure->set_state(state);
  for (const std::string& signer : signers) erasure->add_signed_by()->set_site(signer);
  return answer;
}

TEST(ReleaseList, AnOrderIsDoneOnlyAtAllSitesAndCancelledAtAny) {
  const auto joined = [](v1::ReleaseState other) {
    return JoinErasures({SiteReportsErasure("tebo", v1::RELEASE_STATE_DONE),
                         SiteReportsErasure("jambi", other)})
        .at(0)
        .all.state();
  };
  EXPECT_EQ(joined(v1::RELEASE_STATE_DONE), v1::RELEASE_STATE_DONE);
  EXPECT_EQ(joined(v1::RELEASE_STATE_WAITING), v1::RELEASE_STATE_WAITING);
  EXPECT_EQ(joined(v1::RELEASE_STATE_UNSPECIFIED), v1::RELEASE_STATE_WAITING);
  EXPECT_EQ(joined(v1::RELEASE_STATE_CANCELLED), v1::RELEASE_STATE_CANCELLED);
}

TEST(ReleaseList, ASiteThatAnswersSpeaksForItsOwnSignature) {
  const auto tebo = SiteReportsErasure("tebo", v1::RELEASE_STATE_WAITING, {"jambi", "tebo"});
  EXPECT_EQ(JoinErasures({tebo}).at(0).all.signed_by_size(), 2);
  const v1::ReleaseInfo both =
      JoinErasures({tebo, SiteReportsErasure("jambi", v1::RELEASE_STATE_ORDERED, {"tebo"})})
          .at(0)
          .all;
  ASSERT_EQ(both.signed_by_size(), 1);
  EXPECT_EQ(both.signed_by(0).site(), "tebo");
  EXPECT_EQ(both.state(), v1::RELEASE_STATE_ORDERED);
}

}  // namespace
}  // namespace kembar::copies
