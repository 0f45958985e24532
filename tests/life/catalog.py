# SPDX-License-Identifier: Apache-2.0
"""Reads a database as the application sees it. The office and the restored database are read in the same way."""
import collections

from diary import Column

# `tables`: {name: Found}. `schema` is as in a Commit.
Database = collections.namedtuple("Database", "schema tables")
# `rows`: [{column: text}].
Found = collections.namedtuple("Found", "columns rows")

OURS = "WITH r AS (SELECT oid AS id, * FROM pg_class WHERE relnamespace = 'public'::regnamespace) "
# A line is the same in all versions of PostgreSQL. The replica identity is left out, because Kembar sets it.
SCHEMA = OURS + r"""
SELECT relname, concat_ws(' ', 'relation', relkind, relpersistence, relowner::regrole, reloptions,
    relrowsecurity, relforcerowsecurity, obj_description(id, 'pg_class')) AS line FROM r WHERE relkind <> 'i'
UNION ALL SELECT relname, concat_ws(' ', 'column', rank() OVER (PARTITION BY id ORDER BY attnum), attname,
    format_type(atttypid, atttypmod), attnotnull, pg_get_expr(adbin, id))
  FROM r JOIN pg_attribute ON attrelid = id AND attnum > 0 AND NOT attisdropped AND relkind IN ('r', 'v')
  LEFT JOIN pg_attrdef ON adrelid = id AND adnum = attnum
UNION ALL SELECT relname, concat_ws(' ', 'constraint', conname, pg_get_constraintdef(c.oid))
  FROM r JOIN pg_constraint c ON conrelid = id AND contype <> 'n'
UNION ALL SELECT relname, concat_ws(' ', pg_get_indexdef(indexrelid), indisvalid) FROM r JOIN pg_index ON indrelid = id
UNION ALL SELECT relname, concat_ws(' ', CASE WHEN tgisinternal THEN tgfoid::regproc::text
    ELSE replace(pg_get_triggerdef(t.oid), 'PROCEDURE', 'FUNCTION') END, tgenabled)
  FROM r JOIN pg_trigger t ON tgrelid = id
UNION ALL SELECT relname, regexp_replace(pg_get_viewdef(id), '\s+', ' ', 'g') FROM r WHERE relkind = 'v'
UNION ALL SELECT relname, concat_ws(' ', 'sequence', seqtypid::regtype, seqincrement, seqmin, seqmax, seqcycle,
    refobjid::regclass) FROM r JOIN pg_sequence ON seqrelid = id LEFT JOIN pg_depend ON objid = id AND deptype = 'a'
UNION ALL SELECT proname, concat_ws(' ', 'function', proowner::regrole, prosecdef, prosrc) FROM pg_proc
  WHERE pronamespace = 'public'::regnamespace"""
# Who may do what. Only PostgreSQL 17 knows MAINTAIN.
RIGHTS = """
UNION ALL SELECT name, concat_ws(' ', 'right', part, grantee::regrole, privilege_type, is_grantable) FROM (
    SELECT relname, NULL::name, coalesce(relacl, acldefault(translate(relkind, 'Sv', 'sr')::"char", relowner))
      FROM r WHERE relkind <> 'i'
    UNION ALL SELECT relname, attname, attacl FROM r JOIN pg_attribute ON attrelid = id AND NOT attisdropped
    UNION ALL SELECT proname, NULL, coalesce(proacl, acldefault('f', proowner)) FROM pg_proc
      WHERE pronamespace = 'public'::regnamespace
    UNION ALL SELECT 'the default', defaclobjtype::text::name, defaclacl FROM pg_default_acl
  ) AS objects (name, part, acl), aclexplode(acl) WHERE privilege_type <> 'MAINTAIN'
UNION ALL SELECT rolname, concat_ws(' ', 'role', rolsuper, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication,
    rolbypassrls, ARRAY(SELECT roleid::regrole::text FROM pg_auth_members WHERE member = o.oid ORDER BY 1),
    has_schema_privilege(o.oid, 'public', 'CREATE'), has_database_privilege(o.oid, current_database(), 'CREATE'))
  FROM pg_roles o WHERE rolname IN ('epns', 'laporan')"""
COLUMNS = OURS + """SELECT relname, attname, format_type(atttypid, atttypmod) AS type FROM r
  JOIN pg_attribute ON attrelid = id AND attnum > 0 AND NOT attisdropped WHERE relkind = 'r' ORDER BY attnum"""


async def schema_of(connection):
    return frozenset((row["relname"], row["line"]) for row in await connection.run(SCHEMA + RIGHTS))


async def storage_of(connection):
    rows = await connection.run(OURS + "SELECT relname, id, relfilenode FROM r")
    return {row["relname"]: (row["id"], row["relfilenode"]) for row in rows}


async def database_of(connection):
    tables = {}
    for row in await connection.run(COLUMNS):
        column = Column(row["attname"], row["type"], row["attname"])
        tables.setdefault(row["relname"], Found([], [])).columns.append(column)
    for name, table in tables.items():
        table.rows.extend(await connection.run(f"SELECT * FROM {name}"))
    return Database(await schema_of(connection), tables)
