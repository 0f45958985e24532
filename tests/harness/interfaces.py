# SPDX-License-Identifier: Apache-2.0
"""Turns what the programs print into the lines of tests/interfaces.txt, and compares them with that list.

A line is `KIND NAME` or `KIND NAME: TYPE`. The list has sections, and one test finds the lines of each.
"""
import os
import re

import raw_grpc
from cluster import SOURCE, run

LIST = os.path.join(SOURCE, "tests", "interfaces.txt")
TYPES = {bool: "boolean", int: "number", float: "number", str: "text", list: "list", dict: "object",
         type(None): "null"}
FIELD_TYPES = ("double float int64 uint64 int32 fixed64 fixed32 bool string group message bytes uint32 enum "
               "sfixed32 sfixed64 sint32 sint64").split()


def read_list():
    """Returns the opening comment, and the lines of each section."""
    with open(LIST, encoding="utf-8") as file:
        comment, *parts = re.split(r"^\[(.+)\]\n", file.read(), flags=re.M)
    return comment, {name: set(text.splitlines()) - {""} for name, text in zip(parts[::2], parts[1::2])}


def add_to_list(section, lines):
    comment, sections = read_list()
    sections.setdefault(section, set()).update(lines)
    with open(LIST, "w", encoding="utf-8") as file:
        file.write(comment + "\n".join(f"[{name}]\n" + "".join(f"{line}\n" for line in sorted(sections[name]))
                                       for name in sorted(sections)))


def name_of(line):
    return line.split(": ")[0]


def broken(listed, found):
    """Says which of the listed lines have gone or have changed. An option may stop being required, and a value
    that was only seen as null may have any type."""
    names = {name_of(line) for line in found}
    breaches = []
    for line in sorted(listed - found):
        if line.removesuffix(", required") in found or (line.endswith(": null") and name_of(line) in names):
            continue
        now = sorted(other.split(": ", 1)[-1] for other in found if name_of(other) == name_of(line))
        breaches.append(f"{line} (now: {' or '.join(now) or 'gone'})")
    # A script cannot know of a new option that its command requires.
    commands = {line.removeprefix("command ") for line in listed if line.startswith("command ")}
    for name in sorted(new_names(listed, {line for line in found if line.endswith(", required")})):
        if name.removeprefix("option ").rsplit(" ", 1)[0] in commands:
            breaches.append(f"{name} (new, and required)")
    return breaches


def unlisted(listed, found):
    """The lines that the list lacks. A null says nothing new about a name that has a type."""
    typed = {name_of(line) for line in listed | found if not line.endswith(": null")}
    return {line for line in found - listed if not (line.endswith(": null") and name_of(line) in typed)}


def new_names(listed, found):
    """The names that the list lacks. The values in a known list are no new name: it may have been empty before."""
    known = {name_of(line) for line in listed}
    return {name_of(line) for line in found if not {name_of(line), name_of(line).removesuffix("[]")} & known}


def assert_keys_kept(section, command, answer, program="kembarctl"):
    """For an answer that only one test can bring about. It has a section of the list to itself.
    With KEMBAR_UPDATE_INTERFACES=1, that section gets the lines that the list lacks."""
    found = set(value_lines(f"json {program} {command}", answer))
    if os.environ.get("KEMBAR_UPDATE_INTERFACES"):
        add_to_list(section, unlisted(set().union(*read_list()[1].values()), found))
    breaches = broken(read_list()[1][section], found)
    assert not breaches, "\n" + "\n".join(breaches)


def option_lines(command, spelling):
    """`spelling` is the left column of --help, such as `-h,--help` or `--output TEXT:{table,json}=table`."""
    names, rest = re.match(r"(-[\w-]+(?:\{\w+\})?(?:, ?-[\w-]+(?:\{\w+\})?)*|[\w-]+)(.*)", spelling).groups()
    rest = re.split(r" Needs:| Excludes:", rest)[0]
    value = re.sub(r"\(Env:\w+\)|REQUIRED", "", rest).strip()
    kind = "number" if re.search(r"\b(NUMBER|U?INT|FLOAT)\b", value) else "text" if value else "flag"
    kind += (" list" if "..." in rest else "") + (", required" if "REQUIRED" in rest else "")
    for name in re.findall(r"[\w-]+", re.sub(r"\{\w+\}", "", names)):
        if name not in ("-h", "--help"):
            yield f"option {command} {name}: {kind}"
            for choices in re.findall(r"\{(.*)\}", rest):
                yield from (f"choice {command} {name} {choice}" for choice in choices.split(","))
            yield from (f"variable {command} {name} {variable}" for variable in re.findall(r"Env:(\w+)", rest))


def commands_in_help(text):
    """The commands that a help lists. Those of the program itself are in groups."""
    sections = dict(re.findall(r"^([A-Z][\w ]*):\n((?: .*\n)*)", text, re.M))
    groups = [heading for heading in sections if heading not in ("Options", "Aliases", "Example")]
    return [name for heading in (groups if "Aliases" in sections else ["Subcommands"])
            for name in re.findall(r"^  (\S+)", sections.get(heading, ""), re.M)]


def command_lines(command, *words):
    """The command, its options, and all commands below it, from --help. `words` run it."""
    done = run(*words, "--help-all" if command == "kembarctl" else "--help")
    assert done.code == 0, str(done)
    yield f"command {command}"
    for name in commands_in_help(done.out):
        yield from command_lines(f"{command} {name}", *words, name)
    for alias, meant in re.findall(r"^  (\S+) +Same as (.*)", done.out, re.M):
        yield f"alias {command} {alias}: {meant}"
    for heading, body in re.findall(r"^(\w+):\n((?: .*\n|\n(?= ))*)", done.out, re.M):
        for spelling in re.findall(r"^  (\S.*?)(?:  .*)?$", body, re.M):
            if heading.lower() in ("options", "positionals"):
                yield from option_lines(command, spelling)


def value_lines(prefix, value, path=""):
    """The keys of parsed JSON or TOML, with their types."""
    yield f"{prefix} {path or '.'}: {TYPES.get(type(value), type(value).__name__)}"
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from value_lines(prefix, inner, f"{path}.{key}")
    elif isinstance(value, list):
        for inner in value:
            yield from value_lines(prefix, inner, f"{path or '.'}[]")


def metric_lines(page):
    """The metrics of a page /metrics, with their types and the names of their labels."""
    for name, kind, samples in re.findall(r"^# TYPE (\w+) (\w+)\n((?:[^#].*\n)*)", page, re.M):
        for sample in samples.splitlines():
            labels = set(re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', sample)) - {"le"}
            yield f"metric {name}: {kind} {{{','.join(sorted(labels))}}}"


def decode(message):
    """A protobuf message of numbers and byte strings: the values of each field number."""
    fields, at = {}, 0

    def varint():
        nonlocal at
        end = next(end for end in range(at, len(message)) if message[end] < 0x80) + 1
        number = sum((byte & 0x7F) << (7 * place) for place, byte in enumerate(message[at:end]))
        at = end
        return number

    while at < len(message):
        tag, value = varint(), varint()
        assert tag & 7 in (0, 2), f"wire type {tag & 7}"
        if tag & 7 == 2:
            value, at = message[at:at + value], at + value
        fields.setdefault(tag >> 3, []).append(value)
    return fields


def parts(fields, number):
    """The descriptors in this field, each with its name. The numbers are those of protobuf's descriptor.proto."""
    return [(part[1][0].decode(), part) for part in map(decode, fields.get(number, []))]


def type_lines(scope, messages, enums):
    for enum_name, enum in enums:
        yield from (f"value {scope}.{enum_name}.{name}: {value[2][0]}" for name, value in parts(enum, 2))
    for message_name, message in messages:
        yield f"message {scope}.{message_name}"
        for name, field in parts(message, 2):
            kind = field[6][0].decode()[1:] if 6 in field else FIELD_TYPES[field[5][0] - 1]
            label = "repeated " if field[4] == [3] else "oneof " if 9 in field else ""
            yield f"field {scope}.{message_name}.{name}: {field[3][0]} {label}{kind}"
        yield from type_lines(f"{scope}.{message_name}", parts(message, 3), parts(message, 4))


def protobuf_lines(address, files):
    """The services that a node serves, and all that these .proto files define, by the node's gRPC reflection."""
    def reflect(number, text):
        request = bytes([number << 3 | 2, len(text)]) + text.encode()
        return decode(raw_grpc.call(address, "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", request))

    yield from (f"service {name}" for name, _ in parts(decode(reflect(7, "*")[6][0]), 1))
    for file_name in files:
        answer = reflect(3, file_name)
        assert 4 in answer, f"the node does not know {file_name}: {answer}"
        file = dict(parts(decode(answer[4][0]), 1))[file_name]
        package = file[2][0].decode()
        yield from type_lines(package, parts(file, 4), parts(file, 5))
        for service_name, service in parts(file, 6):
            for name, method in parts(service, 2):
                sides = [("stream " if method.get(streams) == [1] else "") + method[kind][0].decode()[1:]
                         for kind, streams in ((2, 5), (3, 6))]
                yield f"method {package}.{service_name}.{name}: {' -> '.join(sides)}"
