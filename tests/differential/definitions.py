"""Encodes requests and decodes responses by the message definitions in a kafka-clients jar.

Fields have the names of the definitions in snake case. A request leaves out the fields that its version lacks, and takes the
definition's default for those that are not given.
"""

import functools
import json
import re
import struct
import uuid
import zipfile
from pathlib import Path
from typing import Any

from primitives import Reader, uvarint

Message = dict[str, Any]
NUMBERS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d"}


@functools.cache
def versions(text: str) -> range:
    """Parses `3+`, `0-5`, `2` or `none`."""
    if text == "none":
        return range(0)
    first, _, last = text.replace("+", "-32767").partition("-")
    return range(int(first), int(last or first) + 1)


@functools.cache
def snake_case(name: str) -> str:
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name).lower()


class Definitions:
    """All messages of one Kafka version."""

    def __init__(self, packages: Path) -> None:
        (jar,) = packages.glob("kafka-clients-*.jar")
        with zipfile.ZipFile(jar) as archive:
            names = [name for name in archive.namelist() if re.fullmatch(r"common/message/\w+\.json", name)]
            texts = [re.sub(r"(?m)^\s*//.*$", "", archive.read(name).decode()) for name in names]
        self.messages = {message["name"]: message for message in map(json.loads, texts)}
        self.names = {m["apiKey"]: name.removesuffix("Request") for name, m in self.messages.items() if m["type"] == "request"}

    def request(self, api: str, version: int, fields: Message) -> bytes:
        """Returns the frame without its length."""
        codec = Codec(self.messages[f"{api}Request"], version)
        header = struct.pack(">hhih", codec.message["apiKey"], version, 1, 12) + b"differential"
        return header + b"\0" * codec.is_flexible + codec.write_struct(codec.message["fields"], fields)

    def response(self, api: str, version: int, frame: bytes) -> Message:
        codec, reader = Codec(self.messages[f"{api}Response"], version), Reader(frame[4:])
        if codec.is_flexible and api != "ApiVersions":
            reader.tags()
        response = codec.read_struct(codec.message["fields"], reader)
        if reader.at != len(reader.data):
            raise ValueError(f"bytes follow the response of {api} version {version}")
        return response


class Codec:
    """One version of one message."""

    def __init__(self, message: Message, version: int) -> None:
        self.message, self.version = message, version
        self.is_flexible = version in versions(message["flexibleVersions"])
        self.common = {common["name"]: common["fields"] for common in message.get("commonStructs", [])}

    def present(self, fields: list[Message], tagged: bool) -> list[Message]:
        return [field for field in fields if self.version in versions(field["versions"]) and ("tag" in field) == tagged]

    def members(self, field: Message, kind: str) -> list[Message]:
        found: list[Message] = field.get("fields") or self.common[kind]
        return found

    def write_struct(self, fields: list[Message], values: Message) -> bytes:
        parts = [
            self.write(field, field["type"], values.get(snake_case(field["name"]), default(field)))
            for field in self.present(fields, tagged=False)
        ]
        return b"".join(parts) + b"\0" * self.is_flexible

    def write(self, field: Message, kind: str, value: Any) -> bytes:
        if kind in NUMBERS:
            return struct.pack(">" + NUMBERS[kind], value)
        if kind == "uuid":
            return bytes(value.bytes)
        if kind.startswith("[]"):
            return self.write_length(value, "i") + b"".join(self.write(field, kind[2:], item) for item in value or [])
        if kind in ("string", "bytes", "records"):
            data = value.encode() if isinstance(value, str) else value
            return self.write_length(data, "h" if kind == "string" else "i") + bytes(data or b"")
        if value is None:
            return b"\xff"
        return b"\1" * self.is_nullable_struct(field) + self.write_struct(self.members(field, kind), value)

    def is_nullable_struct(self, field: Message) -> bool:
        return not field["type"].startswith("[]") and self.version in versions(field.get("nullableVersions", "none"))

    def write_length(self, value: Any, code: str) -> bytes:
        length = -1 if value is None else len(value)
        return bytes(uvarint(length + 1)) if self.is_flexible else struct.pack(">" + code, length)

    def read_struct(self, fields: list[Message], reader: Reader) -> Message:
        values = {snake_case(f["name"]): self.read(f, f["type"], reader) for f in self.present(fields, tagged=False)}
        tags = reader.tags() if self.is_flexible else {}
        for field in self.present(fields, tagged=True):
            if int(field["tag"]) in tags:
                values[snake_case(field["name"])] = self.read(field, field["type"], Reader(tags[int(field["tag"])]))
        return values

    def read(self, field: Message, kind: str, reader: Reader) -> Any:
        if kind in NUMBERS:
            return reader.number(NUMBERS[kind])
        if kind == "uuid":
            return uuid.UUID(bytes=reader.take(16))
        if kind.startswith("[]") or kind in ("string", "bytes", "records"):
            length = reader.uvarint() - 1 if self.is_flexible else reader.number("h" if kind == "string" else "i")
            if length < 0:
                return None
            if kind.startswith("[]"):
                return [self.read(field, kind[2:], reader) for _ in range(length)]
            return reader.take(length).decode() if kind == "string" else reader.take(length)
        if self.is_nullable_struct(field) and reader.i8() < 0:
            return None
        return self.read_struct(self.members(field, kind), reader)


def default(field: Message) -> Any:
    kind, given = field["type"], field.get("default")
    if given == "null":
        return None
    if kind == "bool":
        return given in (True, "true")
    if kind in NUMBERS:
        return int(str(given or 0), 0)
    if kind.startswith("[]"):
        return []
    return {"string": given or "", "bytes": b"", "records": b"", "uuid": uuid.UUID(int=0)}.get(kind, {})
