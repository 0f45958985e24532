// SPDX-License-Identifier: Apache-2.0
// schema_objects_test.cc — the text of pg_dump, split into objects.
#include "tools/restore/rows/schema_objects.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::restore {
namespace {

TEST(SplitSchema, ObjectsAndSettings) {
  const SchemaText text = SplitSchema(R"(--
-- PostgreSQL database dump
--

SET row_security = off;
SELECT pg_catalog.set_config('search_path', '', false);

--
-- Name: paket; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.paket (
    id integer
);

ALTER TABLE ONLY public.paket FORCE ROW LEVEL SECURITY;


ALTER TABLE public.paket OWNER TO pokja;

SET default_tablespace = '';

--
-- Name: aneh; Type: x; Type: FUNCTION; Schema: -; Owner: -
--

CREATE FUNCTION f() AS $_$ it's "
-- Name: palsu; Type: TABLE; Schema: public; Owner: -
SET x = 1; $_$;

--
-- Name: EXTENSION citext; Type: COMMENT; Schema: -; Owner: -
--

COMMENT ON EXTENSION citext IS 'data type';

--
-- Name: TABLE paket; Type: ACL; Schema: public; Owner: pokja
--

SET SESSION AUTHORIZATION kepala;
GRANT SELECT ON TABLE public.paket TO auditor;
RESET SESSION AUTHORIZATION;

--
-- Name: auditor; Type: ROLE; Schema: -; Owner: -
--

CREATE ROLE auditor;
)");
  ASSERT_EQ(text.roles.size(), 1u);
  ASSERT_EQ(text.forced.size(), 1u);
  EXPECT_EQ(text.forced[0].sql, "ALTER TABLE ONLY public.paket FORCE ROW LEVEL SECURITY;\n");
  ASSERT_EQ(text.privileges.size(), 2u);
  EXPECT_EQ(text.privileges[0].sql, "ALTER TABLE public.paket OWNER TO pokja;\n");
  EXPECT_EQ(text.privileges[1].type, "ACL");
  EXPECT_EQ(text.privileges[1].sql, "GRANT SELECT ON TABLE public.paket TO auditor;\n");
  const std::vector<SchemaObject>& objects = text.objects;
  ASSERT_EQ(objects.size(), 4u);
  EXPECT_EQ(objects[0].type, "");
  EXPECT_EQ(objects[0].sql, "SET row_security = off;\n");
  EXPECT_EQ(objects[1].type, "TABLE");
  EXPECT_EQ(objects[1].name, "public.paket");
  EXPECT_EQ(objects[1].sql, "CREATE TABLE public.paket (\n    id integer\n);\n");
  EXPECT_EQ(objects[2].sql, "SET default_tablespace = '';\n");
  EXPECT_EQ(objects[3].name, "aneh; Type: x");
  EXPECT_EQ(objects[3].type, "FUNCTION");
  EXPECT_TRUE(objects[3].sql.ends_with("SET x = 1; $_$;\n")) << objects[3].sql;
}

TEST(SplitSchema, AColumnCalledOwnerIsNoOwner) {
  for (const std::string sql :
       {"ALTER TABLE ONLY public.repo\n    ADD CONSTRAINT repo_pkey PRIMARY KEY (owner, name, "
        "branch);\n",
        "ALTER TABLE ONLY public.x\n    ADD CONSTRAINT x_fkey FOREIGN KEY (o) REFERENCES "
        "public.owner(id) DEFERRABLE;\n"}) {
    const SchemaText text =
        SplitSchema("-- Name: x; Type: CONSTRAINT; Schema: a; Owner: -\n" + sql);
    ASSERT_EQ(text.objects.size(), 1u) << sql;
    EXPECT_EQ(text.objects[0].sql, sql);
    EXPECT_TRUE(text.privileges.empty());
  }
}

TEST(SplitSchema, OddTexts) {
  EXPECT_TRUE(SplitSchema("").objects.empty());
  EXPECT_EQ(SplitSchema("SELECT 1").objects.size(), 1u);
  EXPECT_EQ(SplitSchema("SELECT 'a;\n-- Name: b; Type: c; Schema: d; Owner: e\n").objects.size(),
            1u);
}

}  // namespace
}  // namespace kembar::restore
