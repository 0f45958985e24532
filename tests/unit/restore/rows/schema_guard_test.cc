// SPDX-License-Identifier: Apache-2.0
// schema_guard_test.cc — which SQL of a log may run, and how it is split into statements.
#include "tools/restore/rows/schema_objects.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"
#include "tools/common/postgres/statements.h"

namespace kembar::restore {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

TEST(SplitStatements, QuotationsAndBlocksHideTheirSemicolons) {
  const std::string_view sql =
      "-- one; two\n"
      "CREATE TABLE \"a;b\" (x text DEFAULT ';''' || E'\\';' || $$;$$ || $t$ $$; $t$);\n"
      "CREATE RULE r AS ON INSERT TO t DO ALSO (DELETE FROM a; DELETE FROM b);\n"
      "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; SELECT 2; "
      "END;\n"
      "ANALYZE; -- the end;\n";
  const auto all = postgres::SplitStatements(sql);
  ASSERT_THAT(all, SizeIs(4));
  EXPECT_THAT(all[3].words, ElementsAre("ANALYZE"));
  std::string together;
  for (const auto& one : all) together.append(one.comments).append(one.sql);
  EXPECT_EQ(together + " -- the end;\n", sql);
  EXPECT_THAT(postgres::SplitStatements("-- nothing;\n"), IsEmpty());
  EXPECT_EQ(postgres::SplitStatements("SELECT 1;;\n;").size(), 1U);
  // Such a text goes on behind a doubled quote, and in the next line.
  EXPECT_EQ(postgres::SplitStatements("SELECT E'a''\\'; b', E'c'\n'\\'; d';").size(), 1U);
  EXPECT_EQ(postgres::SplitStatements("SELECT E'a', '\\'; SELECT 'b';").size(), 2U);
  for (const char* const odd : {"'", "E'\\", "$a$", "$", "/*", "x'", "\"", ")", ";;"}) {
    (void)postgres::SplitStatements(odd);
  }
}

TEST(SchemaGuard, ASchemaMayBeMade) {
  for (const char* const sql :
       {"SET check_function_bodies = false;\n",
        "ALTER DATABASE current SET search_path TO b, public;",
        "ALTER ROLE a SET TimeZone TO 'Asia/Jakarta';", "CREATE SCHEMA arsip;",
        "ALTER ROLE a IN DATABASE current SET search_path TO arsip;",
        "CREATE UNLOGGED TABLE a (id integer);", "CREATE OR REPLACE VIEW v AS SELECT 1 AS do;",
        "CREATE UNIQUE INDEX i ON a (id);",
        "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN; COPY a TO 'x'; END $$;",
        "CREATE FUNCTION f(a text, language text) RETURNS TABLE(language text) LANGUAGE sql AS '';",
        "ALTER TABLE ONLY a ADD CONSTRAINT c CHECK (id > 0) NOT VALID;",
        "ALTER TABLE a OWNER TO b;", "GRANT SELECT ON TABLE a TO b;", "CREATE ROLE b LOGIN;",
        "REFRESH MATERIALIZED VIEW m;\n", "ANALYZE;\n",
        "CREATE EXTENSION IF NOT EXISTS citext WITH SCHEMA public;"}) {
    EXPECT_OK(CheckSchemaSql(sql)) << sql << CheckSchemaSql(sql).ToString();
  }
}

TEST(SchemaGuard, NothingElseRuns) {
  for (const char* const sql :
       {"COPY (SELECT '') TO PROGRAM 'id';",
        "DO $$ BEGIN END $$;",
        "SELECT pg_read_file('x');",
        "CREATE TABLE a (); COPY a FROM PROGRAM 'id';",
        "SET ROLE postgres;",
        "SET SESSION AUTHORIZATION postgres;",
        "SET standard_conforming_strings = off;",
        "SET client_encoding = 'SJIS';",
        "ALTER DATABASE other SET search_path TO b;",
        "ALTER DATABASE CURRENT SET search_path TO b;",
        "ALTER DATABASE current SET session_preload_libraries TO 'x';",
        "ALTER DATABASE current SET TABLESPACE b;",
        "ALTER DATABASE a OWNER TO b;",
        "ALTER ROLE a SUPERUSER;",
        "ALTER ROLE a IN DATABASE lain SET search_path TO arsip;",
        "ALTER ROLE a IN DATABASE current SET role TO postgres;",
        "ALTER SYSTEM SET archive_command = 'id';",
        "CREATE FUNCTION f() RETURNS int LANGUAGE c AS 'libc.so.6', 'system';",
        "CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE \"c\" AS 'libc.so.6', 'system';",
        "CREATE FUNCTION f() RETURNS int AS 'x' LANGUAGE plpython3u;",
        "CREATE FUNCTION f(language sql) RETURNS int LANGUAGE c AS 'libc.so.6', 'system';",
        "CREATE FUNCTION f() /* /* */ ( */ RETURNS int LANGUAGE c AS 'libc.so.6', 'system';",
        "CREATE FUNCTION f() RETURNS int -- a\r LANGUAGE c AS 'libc.so.6', 'system'\n;",
        "CREATE SERVER s FOREIGN DATA WRAPPER file_fdw;",
        "CREATE USER MAPPING FOR a SERVER s OPTIONS (password 'x');",
        "CREATE ROLE a SUPERUSER;",
        "CREATE ROLE a LOGIN SUPERUSER;",
        "GRANT pg_execute_server_program TO a;",
        "/* CREATE TABLE */ DO 'x';",
        "CALL f();",
        "CREATE LANGUAGE plperlu;"}) {
    EXPECT_EQ(CheckSchemaSql(sql).code(), Code::kDenied) << sql;
  }
}

}  // namespace
}  // namespace kembar::restore
