# SPDX-License-Identifier: Apache-2.0
"""A connection to PostgreSQL for asyncio. A life runs hundreds of statements, and psql for each would cost most."""
import asyncio
import ctypes
from ctypes import c_char_p, c_int, c_void_p

PQ = ctypes.CDLL("libpq.so.5")
for names, result, arguments in (
        ("connectdb", c_void_p, [c_char_p]), ("getResult", c_void_p, [c_void_p]), ("finish clear", None, [c_void_p]),
        ("status socket backendPID consumeInput isBusy ntuples nfields", c_int, [c_void_p]),
        ("errorMessage resultErrorMessage", c_char_p, [c_void_p]), ("sendQuery", c_int, [c_void_p, c_char_p]),
        ("fname", c_char_p, [c_void_p, c_int]), ("getvalue", c_char_p, [c_void_p, c_int, c_int]),
        ("getisnull", c_int, [c_void_p, c_int, c_int])):
    for name in names.split():
        function = getattr(PQ, "PQ" + name)
        function.restype, function.argtypes = result, arguments


class Refused(Exception):
    """The server has refused a connection or a statement."""


def rows_of(result):
    columns = [PQ.PQfname(result, n).decode() for n in range(PQ.PQnfields(result))]
    return [{column: None if PQ.PQgetisnull(result, row, n) else PQ.PQgetvalue(result, row, n).decode()
             for n, column in enumerate(columns)} for row in range(PQ.PQntuples(result))]


class Connection:
    def __init__(self, dsn):
        self._handle = PQ.PQconnectdb(f"{dsn} sslmode=disable gssencmode=disable application_name=life "
                                      "options=-cclient_min_messages=error".encode())
        if PQ.PQstatus(self._handle) != 0:
            error = self._error()
            self.close()
            raise error
        self.pid = PQ.PQbackendPID(self._handle)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        PQ.PQfinish(self._handle)
        self._handle = None

    async def run(self, sql):
        """Returns the rows of the last statement, each as {column: text or None}."""
        if not PQ.PQsendQuery(self._handle, sql.encode()):
            raise self._error()
        rows, error = [], ""
        while result := await self._next_result():
            rows, error = rows_of(result), error or PQ.PQresultErrorMessage(result).decode()
            PQ.PQclear(result)
        if error:
            raise Refused(f"{' '.join(error.split())}: {sql[:200]}")
        return rows

    async def _next_result(self):
        loop, socket = asyncio.get_running_loop(), PQ.PQsocket(self._handle)
        while PQ.PQisBusy(self._handle):
            readable = asyncio.Event()
            loop.add_reader(socket, readable.set)
            try:
                await readable.wait()
            finally:
                loop.remove_reader(socket)
            if not PQ.PQconsumeInput(self._handle):
                raise self._error()
        return PQ.PQgetResult(self._handle)

    def _error(self):
        return Refused(PQ.PQerrorMessage(self._handle).decode().strip())
