# SPDX-License-Identifier: Apache-2.0
"""The steps that work on documents. Each lies in its package's folder, in a file that a row names, or in a row."""
import asyncio
import contextlib
import os
import pathlib
import shutil
import stat
import time

from diary import CONTENT, DOCUMENTS, PATH, ROW_NAME, Act, Attributes, Cause, Document, digest_of

USER = "daemon" if os.geteuid() == 0 else None  # the application's user, if that is not our own
MODES = (0o600, 0o640, 0o644, 0o660)


def give_away(path):
    if USER:
        shutil.chown(path, USER, USER)


def files_below(top):
    """{path: content}, without Kembar's own files."""
    paths = (os.path.relpath(path, top) for path in pathlib.Path(top).rglob("*") if path.is_file())
    return {path: pathlib.Path(top, path).read_bytes() for path in paths if ".kembar" not in path}


def attributes_of(top, digests):
    """{(path, digest): Attributes} for the files of {path: digest}, and for their folders."""
    folders = {str(folder): None for path in digests for folder in pathlib.PurePath(path).parents}
    found = {key: os.stat(f"{top}/{key[0]}") for key in {**digests, **folders}.items()}
    return {key: Attributes((one.st_uid, one.st_gid), oct(stat.S_IMODE(one.st_mode)), key[1] and one.st_mtime_ns)
            for key, one in found.items()}


class Uploads:
    def __init__(self, spse, top):
        self.spse, self.top, self.documents = spse, pathlib.Path(top), spse.diary.documents
        self._contents = {}  # by digest
        self._taken = set()  # the histories of the documents on which a step works

    def _make_folder(self, folder):
        if not folder.exists():
            self._make_folder(folder.parent)
            folder.mkdir()
            give_away(folder)

    def _renewed(self, dice, document, size=None):
        """The document with another content."""
        size = size or len(self._contents[document.digest])
        content = self.spse.content(dice, size)[:size]
        self._contents[digest_of(content)] = content
        return document._replace(digest=digest_of(content), mark=content.split()[0].decode())

    def _moved(self, document, folder):
        """The document with another path."""
        path = f"{'berkas' if document.row else 'paket'}/{document.package}/{folder}/{self.spse.name('dok')}.pdf"
        self._make_folder((self.top / path).parent)
        return document._replace(path=path)

    def _note_attributes(self, digests):
        for key, attributes in attributes_of(self.top, digests).items():
            self.spse.diary.attributes[key].add(attributes)

    @contextlib.contextmanager
    def _changing(self, digests):
        """The files with these paths get these contents in this block. None: the file goes."""
        with self.spse.accepting({self.spse.diary.files[path]: digest for path, digest in digests.items()}):
            yield
        self._note_attributes({path: digest for path, digest in digests.items() if digest})

    def remove(self, path):
        with self._changing({path: None}):
            os.remove(self.top / path)

    def _rename(self, old, new):
        """A file, or a folder."""
        below = {path: one.newest for path, one in self.spse.diary.files.items()
                 if one.newest and f"{path}/".startswith(f"{old}/")}
        with self._changing({**dict.fromkeys(below), **{new + path[len(old):]: one for path, one in below.items()}}):
            os.rename(self.top / old, self.top / new)

    async def _write(self, document, seconds=0, suffix=""):
        content, path = self._contents[document.digest], document.path + suffix
        is_new = not (self.top / path).exists()
        with self._changing({path: document.digest}), open(self.top / path, "wb", buffering=0) as file:
            give_away(file.name)
            if is_new:
                os.chmod(file.name, MODES[len(content) % len(MODES)])
            file.write(content[:len(content) // 2])
            await asyncio.sleep(seconds)
            file.write(content[len(content) // 2:])

    def _cells(self, document):
        if document.path:
            return {PATH: f"'{document.path}'", CONTENT: "NULL"}
        return {PATH: "NULL", CONTENT: f"'{self._contents[document.digest].decode()}'"}

    @contextlib.asynccontextmanager
    async def _storing(self, dice, history, new):
        """Makes `new` the document's version. If it has a row, this block runs just before the commit."""
        old = history.newest
        if not (new or old).row:
            with self.spse.accepting({history: new}):
                yield
            return
        async with self.spse.transaction(dice, DOCUMENTS) as work:
            if not old:
                await work.insert(1, **{ROW_NAME: new.row}, paket_id=new.package, **self._cells(new))
            elif new:
                await work.update(new.row, ", ".join(f"{key} = {value}" for key, value in self._cells(new).items()))
            else:
                await work.delete(old.row)
            yield
            work.notes[history] = new

    async def _store(self, dice, history, new):
        """Stores a version whose file is written, and then removes the file of the version before it."""
        old = history.newest
        async with self._storing(dice, history, new):
            if old and not old.row:
                self.remove(old.path)
        if old and old.row and old.path:
            self.remove(old.path)

    @contextlib.contextmanager
    def _holding(self, histories):
        rows = {history.newest.row for history in histories if history.newest} - {None}
        self._taken.update(histories)
        self.spse.taken |= rows
        try:
            yield histories
        finally:
            self._taken.difference_update(histories)
            self.spse.taken -= rows

    def _some(self, dice, count, fits=lambda document: document.path):
        """Mostly the newest documents, because these may still wait for the line."""
        free = [history for history in self.documents.values() if history.newest and fits(history.newest)
                and history not in self._taken and history.newest.row not in self.spse.taken]
        if dice.random() < 0.3:
            dice.shuffle(free)
        return self._holding(free[-count:])

    async def install(self, dice, kb):
        for where, size in (("row", 1), ("named", 10), ("folder", kb), ("folder", kb)):
            await self.upload(dice, 4, size, where, 0)

    def grow_old(self, dice):
        """All files so far get the times of past years, and so do some licences, which belong to no package."""
        for number in range(40):
            path, content = self.top / f"izin/{number % 3}/{number}.bin", dice.randbytes(dice.randrange(100, 60_000))
            self._make_folder(path.parent)
            with self._changing({os.path.relpath(path, self.top): digest_of(content)}):
                path.write_bytes(content)
                give_away(path)
        digests = {path: history.newest for path, history in self.spse.diary.files.items()}
        for path in digests:
            then = time.time() - dice.uniform(40, 4_000) * 86_400
            os.utime(self.top / path, (then, then))
        self._note_attributes(digests)

    def _documents_in(self, files, rows):
        """Those in {path: content}, and in the rows of the documents. It notes their contents."""
        found = [(row[PATH], files.get(row[PATH]) or row[CONTENT].encode(), row[ROW_NAME], row["paket_id"])
                 for row in rows if row[PATH] in files or row[CONTENT]]
        found += [(path, content, None, path.split("/")[1]) for path, content in files.items()
                  if path.startswith("paket/") and path.endswith(".pdf")]
        self._contents.update({digest_of(content): content for _, content, _, _ in found})
        return [Document(path, digest_of(content), content.split()[0].decode(), row, int(package))
                for path, content, row, package in found]

    def take_stock(self, rows):
        """Begins the diary with a restored folder, and with the rows of the documents."""
        files, now = files_below(self.top), time.time()
        with self._changing({path: digest_of(one) for path, one in files.items()}):
            for document in self._documents_in(files, rows):
                self.documents[self.spse.name("document")].add(Act(now, now), document)

    async def bid(self, dice):
        """A small upload of the steady work. No step takes it, because the steps are after their own files."""
        self._taken.update(await self.upload(dice, 1, 1, "named", 0))

    async def upload_at(self, dice, path, package):
        """A new document with a row takes a path that is free."""
        new = self._renewed(dice, Document(path, None, None, self.spse.mark(), package), 1000)
        await self._write(new)
        await self._store(dice, self.documents[self.spse.name("document")], new)

    def drop(self, fits):
        """Removes the files of these documents, whose rows have just been deleted."""
        for history in self.documents.values():
            if (old := history.newest) and fits(old):
                # The document has ended with the commit, if it had a row.
                history.add(self.spse.diary.commits[-1].act if old.row else Act(time.time(), time.time()), None)
                if old.path:
                    self.remove(old.path)

    def note_restored(self, act, rows):
        """Takes over what a command of Kembar has written. A file that it brings back must have attributes that the
        diary knows already, so these are not noted."""
        files, contents = self.spse.diary.files, files_below(self.top)
        for path in sorted(contents.keys() | files.keys()):
            if (digest := digest_of(contents[path]) if path in contents else None) != files[path].newest:
                files[path].add(act, digest)
        # A document is known by its row, or else by its path.
        found = {one.row or one.path: one for one in self._documents_in(contents, rows)}
        for history in self.documents.values():
            if old := history.newest:
                if (new := found.pop(old.row or old.path, None)) != old:
                    history.add(act, new)
        for new in found.values():
            self.documents[self.spse.name("document")].add(act, new)

    def write_dump(self, dice, copy):
        """A file that is no document. Returns its path."""
        path = self.top / f"{self.spse.name('dump')}.sql"
        content = dice.choice(list(self._contents.values())) if copy else dice.randbytes(100_000)
        with self._changing({path.name: digest_of(content)}), open(path, "wb") as file:
            give_away(path)
            file.write(content)
        return path

    # -- steps

    async def upload(self, dice, files, kb, where, seconds):
        folder, package = self.spse.name("masuk"), dice.choice(self.spse.packages())
        with self._holding([self.documents[self.spse.name("document")] for _ in range(files)]) as histories:
            for history in histories:
                row = None if where == "folder" else self.spse.mark()
                new = self._renewed(dice, Document(None, None, None, row, package),
                                    1000 * (min(kb, 30) if where == "row" else kb) + dice.randrange(1000))
                if where != "row":
                    new = self._moved(new, folder)
                    await self._write(new, seconds / files)
                await self._store(dice, history, new)
        return histories

    async def replace(self, dice, files, how, seconds):
        with self._some(dice, files) as histories:
            for history in histories:
                new = self._renewed(dice, history.newest)
                path = self.top / new.path
                before = path.stat()
                with self.spse.accepting({history: new}) as act:
                    await self._write(new, seconds / files, ".baru" if how == "by rename" else "")
                    if how == "by rename":
                        self._rename(f"{new.path}.baru", new.path)
                    elif how == "same size and time":
                        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
                        self._note_attributes({new.path: new.digest})
                        self.spse.diary.causes.append(Cause("write with the old time", act, new.path))

    async def move(self, dice, files, how):
        folder = self.spse.name("arsip")
        if how == "folder":
            return self._move_folder(dice, folder)
        with self._some(dice, files) as histories:
            for history in histories:
                old, new = history.newest, self._moved(history.newest, folder)
                if how == "link":
                    with self._changing({new.path: new.digest}):
                        os.link(self.top / old.path, self.top / new.path)
                    await self._store(dice, history, new)
                else:
                    async with self._storing(dice, history, new):
                        self._rename(old.path, new.path)

    def _move_folder(self, dice, name):
        with self._some(dice, 1, lambda document: not document.row) as histories:
            folders = [os.path.dirname(history.newest.path) for history in histories]
        for old in folders:
            new = f"{os.path.dirname(old)}/{name}"
            notes = {one: one.newest._replace(path=one.newest.path.replace(old, new))
                     for one in self.documents.values() if one.newest and os.path.dirname(one.newest.path or "") == old}
            if not self._taken & notes.keys() and len(notes) == len(os.listdir(self.top / old)):
                with self.spse.accepting(notes):
                    self._rename(old, new)

    async def convert(self, dice, files):
        """Only a row can say that two files with different names and contents are one document."""
        with self._some(dice, files) as histories:
            for history in histories:
                new = self._moved(self._renewed(dice, history.newest), self.spse.name("hasil"))
                await self._write(new)
                if not new.row:
                    await self._store(dice, self.documents[self.spse.name("document")], new)
                await self._store(dice, history, new if new.row else None)

    async def delete(self, dice, files):
        with self._some(dice, files) as histories:
            for history in histories:
                await self._store(dice, history, None)

    async def row_to_file(self, dice, files):
        with self._some(dice, files, lambda document: not document.path) as histories:
            for history in histories:
                new = self._moved(history.newest, "luar")
                await self._write(new)
                await self._store(dice, history, new)

    async def file_to_row(self, dice, files):
        with self._some(dice, files, lambda document: document.path and document.row) as histories:
            for history in histories:
                await self._store(dice, history, history.newest._replace(path=None))
