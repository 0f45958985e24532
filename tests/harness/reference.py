# SPDX-License-Identifier: Apache-2.0
"""Makes the pages of docs/reference from the programs' own tables. Each function returns a whole page.

A page begins with a part that people write. All that follows the line MADE is made here.
"""
import functools
import json
import os
import re
import textwrap

import interfaces
from cluster import SOURCE, program, run
from printed import PAGES, guide_page, text_of

MADE = "<!-- The rest is made from the programs: see docs/internals/testing.md. -->\n"
KEYS = "| key | default | range | meaning |\n| --- | --- | --- | --- |\n"
LOSSES = "| `kind` | meaning | takeover | dry run | rehearsal | drill | restore |\n" + "| --- " * 7 + "|\n"
METRICS = "| metric | type | labels | meaning |\n| --- | --- | --- | --- |\n"
# The parts of metrics.md, each with the beginning of its names. The longest one that fits counts.
PARTS = {"kembar_": "A node", "kembar_log_": "A log at a node", "kembar_agent_": "The capture of a database",
         "kembar_agent_documents_": "The capture of files", "kembar_agent_sink_": "The warm standby of a database",
         "kembar_agent_documents_sink_": "The warm standby of files"}
ALARM_WORDS = {
    "en": {"note": "Note", "do": "What to do", "accept": "A person can accept this gap.", "see": "See also",
           "group": "For this group"},
    "id": {"note": "Catatan", "do": "Yang harus dilakukan", "see": "Lihat juga", "group": "Untuk kelompok ini",
           "accept": "Kekurangan ini dapat diterima oleh seseorang."}}


def path_of(page):
    return os.path.join(SOURCE, "docs", "reference", page)


def read(page):
    with open(path_of(page), encoding="utf-8") as file:
        return file.read()


def write(page, text):
    with open(path_of(page), "w", encoding="utf-8") as file:
        file.write(text)


def with_opening(page, parts):
    return read(page).split(MADE)[0] + MADE + "".join(f"\n{part}" for part in parts)


def output_of(*words):
    done = run(*words, env={"KEMBAR_LANG": "en"})
    assert done.code == 0, str(done)
    return done.out


def folded(text):
    return textwrap.fill(text, 120, break_long_words=False, break_on_hyphens=False) + "\n"


def literal(text):
    """Words of a program, so that Markdown shows them as they are."""
    return re.sub(r"([\\*<|])", r"\\\1", text)


@functools.cache
def tables():
    return json.loads(output_of(program("kembar-tables")))


def helps(command, *words):
    """The help of a command, and of each one below it. `words` run it."""
    text = output_of(*words, "--help-all" if command == "kembarctl" else "--help")
    # Debian 13's CLI11 puts a default in brackets.
    text = re.sub(r"^(  --\S+ \S+) \[(\S+)\] (.*)", lambda at: f"{at[1]}={at[2]}   {at[3]}".rstrip(), text, flags=re.M)
    yield command, text.replace(words[0], command.split()[0]).strip()
    for name in sorted(interfaces.commands_in_help(text)):
        yield from helps(f"{command} {name}", *words, name)


def commands_page():
    found = [one for name in ("kembarctl", "kembard", "kembar-agent", "kembar-notify")
             for one in helps(name, program(name))]
    found += helps("kembar-certificates", os.path.join(SOURCE, "deploy", "certificates.sh"))
    found += helps("kembar-try", os.path.join(SOURCE, "deploy", "try.sh"))
    # All commands have this option, and the page says so once.
    return with_opening("commands.md", [
        f"## {command}\n```text\n" + re.sub(r"\n\nOptions:(?=\n\n|$)", "", re.sub(r"\n  -h, ?--help .*", "", text)) +
        "\n```\n" for command, text in found])


def listed(kind):
    """The lines of one kind in the list of interfaces, without that word."""
    lines = set().union(*interfaces.read_list()[1].values())
    return sorted(line.removeprefix(f"{kind} ") for line in lines if line.startswith(f"{kind} "))


def answers():
    """For each command that prints JSON, the types at each path of its answer."""
    found = {}
    for line in listed("json"):
        command, path, kind = re.fullmatch(r"(.*?) (\..*): (\w+)", line).groups()
        found.setdefault(command, {}).setdefault(path, set()).add(kind)
    return found


def shape(types, path):
    """The value at `path` in a short form, such as `{name: text, sites: [text]}`."""
    stem = path.removesuffix(".")
    keys = sorted(match[1] for other in types if (match := re.fullmatch(re.escape(stem) + r"\.([^.\[]+)", other)))
    forms = []
    for kind in sorted(types[path] - {"null"}):
        if kind == "object":
            forms.append("{" + ", ".join(f"{key}: {shape(types, f'{stem}.{key}')}" for key in keys) + "}")
        elif kind == "list":
            forms.append(f"[{shape(types, path + '[]') if path + '[]' in types else ''}]")
        else:
            forms.append(kind)
    return " or ".join(forms) or "null"


def json_page():
    return with_opening("json.md", [f"## {command}\n```text\n{folded(shape(types, '.'))}```\n"
                                    for command, types in sorted(answers().items())])


def keys_page(page, owner):
    """These pages are written by people, except for the table that follows the heading of each section."""
    sections = dict(tables()["keys"][owner])
    if owner == "kembar-agent" and set(sections["[tls]"]) <= set(dict(tables()["keys"]["kembard"])["[tls]"]):
        del sections["[tls]"]  # the node's page has these rows
    parts = re.split(r"(?m)^(?=#+ )", read(page))
    for number, part in enumerate(parts):
        if KEYS in part:
            rows = KEYS + "".join(f"{row}\n" for row in sections.pop(part.split()[1]))
            parts[number] = re.sub(re.escape(KEYS) + r"(\|.*\n)*", lambda _: rows, part)
    assert not sections, f"{page} needs a heading and a table for {', '.join(sections)}"
    return "".join(parts)


def losses_page():
    """People write the first two columns of the table. Kinds may share a row if they have the same policies."""
    page, policies = read("losses.md"), dict(tables()["losses"])
    old = re.search(re.escape(LOSSES) + r"((\|.*\n)*)", page)
    rows = ""
    for kinds, meaning in re.findall(r"(?m)^\| ([^|]*) \| ([^|]*) \|", old[1]):
        cells = {tuple(policies.pop(kind)) for kind in re.findall(r"`(.*?)`", kinds)}
        assert len(cells) == 1, f"{kinds} have different policies, so each needs its own row in losses.md"
        rows += f"| {kinds} | {meaning} | {' | '.join(cells.pop())} |\n".replace("  |", " |")
    assert not policies, f"losses.md needs a row for {', '.join(policies)}"
    return page.replace(old[0], LOSSES + rows)


def runbook_links(language):
    """The link to each section of the runbook, by the number that alarms give it."""
    runbook = "replicator/health/conditions/runbook"
    values = dict(re.findall(r"(k\w+) = (\d+),", text_of(f"{runbook}.h")))
    numbers = {heading: int(values[name]) for name, heading
               in re.findall(r'Runbook::(k\w+), \w+, MsgPattern\("(.*)"\)', text_of(f"{runbook}.cc"))}
    links = {}
    for page in PAGES[7:]:
        english, own = (re.findall(r"(?m)^## (.*)", text_of(guide_page(page, one))) for one in ("en", language))
        for heading, title in zip(english, own):
            target = guide_page(page, language).replace("docs", "..", 1)
            anchor = title.lower().replace(" ", "-").replace("'", "")
            links[numbers[heading]] = f"[{title}]({target}#{anchor})"
    return links


def alarm_paragraphs(alarm, words, links):
    """What follows the message of an alarm."""
    return [folded(alarm["meaning"]), *([folded(words["accept"])] if alarm["acceptable"] else []),
            folded(f"**{words['do']}:** {literal(alarm['advice'])}"),
            *([f"{words['see']}: {links[alarm['runbook']]}.\n"] if alarm["runbook"] else [])]


def alarms_page(page, language):
    """Alarms with one meaning stand together. Each keeps its heading, because mails link to it."""
    words, links = ALARM_WORDS[language], runbook_links(language)
    groups = {}
    for alarm in sorted(tables()["alarms"][language], key=lambda one: one["id"]):
        groups.setdefault(alarm["meaning"], []).append((alarm, alarm_paragraphs(alarm, words, links)))
    parts = []
    for group in groups.values():
        shared = [text for text in group[0][1] if all(text in paragraphs for _, paragraphs in group)]
        parts.append("---\n")
        for alarm, paragraphs in group:
            severity = words["note"] if alarm["note"] else alarm["severity"]
            parts.append(f"## {alarm['id']}\n" + folded(f"> {severity}: {literal(alarm['sentence'])}"))
            parts += [text for text in paragraphs if text not in shared]
        if len(group) > 1:
            shared[0] = folded(f"**{words['group']}:** {shared[0]}")
        parts += shared
    return with_opening(page, parts)


def metric_rows(exported):
    """The rows for the metrics of a page /metrics, by their names."""
    meanings = dict(re.findall(r"^# HELP (\w+) (.*)", exported, re.M))
    rows = {}
    for line in interfaces.metric_lines(exported):
        name, kind, labels = re.fullmatch(r"metric (\w+): (\w+) \{(.*)\}", line).groups()
        rows[name] = f"| `{name}` | {kind} | {labels.replace(',', ', ')} | {literal(meanings[name])} |\n"
    return rows


def documented_metrics():
    return {name: row for row, name in re.findall(r"(?m)^(\| `(\w+)` .*\n)", read("metrics.md").split(MADE)[1])}


def metrics_page(seen):
    """Some metrics exist only at some moments. So the rows that the page has stay, unless `seen` has newer ones."""
    parts = {beginning: "" for beginning in PARTS}
    for name, row in sorted((documented_metrics() | seen).items()):
        parts[max(filter(name.startswith, PARTS), key=len)] += row
    return with_opening("metrics.md", [f"## {PARTS[part]}\n{METRICS}{rows}" for part, rows in parts.items()])


def pages():
    """All pages that need no running program, by their names."""
    return {"commands.md": commands_page(), "json.md": json_page(),
            "configuration.md": keys_page("configuration.md", "kembard"),
            "agent.md": keys_page("agent.md", "kembar-agent"),
            "files.md": keys_page("files.md", "files"), "losses.md": losses_page(),
            "alarms.md": alarms_page("alarms.md", "en"), "alarms.id.md": alarms_page("alarms.id.md", "id")}
