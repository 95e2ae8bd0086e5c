"""chronikctl decodes generated Protobuf schemas and records as protoc and Google's library do."""

import base64
import io
import itertools
import json
import random
import re
import uuid
from pathlib import Path

import cluster as clusters
import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pool, json_format, message_factory, proto, struct_pb2, wrappers_pb2
from google.protobuf.descriptor_pb2 import FileDescriptorSet
from google.type import money_pb2
from grpc_tools import protoc
from marks import slow_except
from schema_registry import PASSWORD, USER, Registry

SCHEMAS_PER_SEED = 12
# So few names, shared by packages, types and fields, that they often hide each other.
NAMES = ["a", "b", "C", "D"]
PACKAGES = ["", "a", "b", "a.a", "a.b", "b.a", "a.b.a"]
SIGNED, LONG = [0, -1, 300, -(2**31), 2**31 - 1], [0, -1, -(2**63), 2**63 - 1]
KEYS = {
    **dict.fromkeys(["int32", "sint32", "sfixed32"], SIGNED),
    **dict.fromkeys(["int64", "sint64", "sfixed64"], LONG),
    **dict.fromkeys(["uint32", "fixed32"], (0, 7, 2**32 - 1)),
    **dict.fromkeys(["uint64", "fixed64"], (0, 7, 2**64 - 1)),
    "bool": [False, True],
    "string": ["", "Köln", '"\n\0'],
}
SCALARS = KEYS | {"bytes": [b"", b"\0\xff"], "float": [0, 0.1, -1e30, float("inf")], "double": [0, 0.1, 5e-324, float("nan")]}
# Values of the well-known types whose fields are restricted. The times have no trailing zeros, which only protoc writes.
RESTRICTED = {
    "google.protobuf.Timestamp": ["0001-01-01T00:00:00Z", "1969-12-31T23:59:59.123Z", "9999-12-31T23:59:59.999999999Z"],
    "google.protobuf.Duration": ["0s", "-0.001s", "315576000000.000001s"],
    "google.protobuf.FieldMask": ["", "a.b,c"],
    "google.protobuf.Value": [None, False, "", {"a": [1.5, None, {}]}],
    "google.protobuf.Any": [{}, {"@type": "x/Root"}, {"@type": "x/google.protobuf.Duration", "value": "1s"}],
}
WELL_KNOWN = [*RESTRICTED, *(f"google.protobuf.{name}" for name in ["Struct", "NullValue", "Empty", "Int64Value", "BytesValue"])]
WELL_KNOWN_FILES = ["any", "duration", "empty", "field_mask", "struct", "timestamp", "wrappers"]
INCLUDE = Path(protoc.__file__).parent / "_proto"


def join(scope, name):
    return f"{scope}.{name}" if scope else name


def root_file(imports, messages):
    """Returns a file whose message has a field of each type."""
    fields = [f"optional .{name} r{number} = {number};" for number, name in enumerate(messages, 1)]
    return ['syntax = "proto2";', *(f'import "{name}";' for name in imports), "message Root {", *fields, "}"]


class Generator:
    """Writes files with one field on each line. It does not resolve names, so protoc rejects some of the lines."""

    def __init__(self, dice):
        self.dice, self.numbers = dice, itertools.count(1)
        packages = [dice.choice(PACKAGES) for _ in range(dice.randint(3, 7))]
        self.taken = {package[:end] for package in packages for end in (1, 3, 5)}
        self.types, self.messages, self.extendable = [], [], []
        self.files = {}
        for index, package in enumerate(packages):
            self.files[f"d{index % 2}/f{index}.proto"] = self.file(package)
        self.files["root.proto"] = root_file(dice.sample(list(self.files), len(self.files)), self.messages)

    def file(self, package):
        syntax = self.dice.choice(["proto2", "proto3"])
        lines = [f'syntax = "{syntax}";', f"package {package};" if package else ""]
        lines += [f'import "google/protobuf/{name}.proto";' for name in WELL_KNOWN_FILES]
        for name in self.files:
            if self.dice.random() < 0.5:
                lines.append(f'import {self.dice.choice(["", "", "public"])} "{name}";')
        # All types are declared before any field, so that fields also refer to later types.
        lines += self.declare(package, syntax, 0)
        if syntax == "proto2" and self.extendable:
            number, extended = next(self.numbers), self.dice.choice(self.extendable)
            lines.append(f"extend .{extended} {{ optional {self.kind()} x{number} = {10_000 + number}; }}")
        return [line() if callable(line) else line for line in lines]

    def claim(self, scope):
        name = self.dice.choice(NAMES)
        if join(scope, name) in self.taken:
            return None
        self.taken.add(join(scope, name))
        return name

    def declare(self, scope, syntax, depth):
        lines = []
        for name in filter(None, [self.claim(scope) for _ in range(3 - depth)]):
            full, number = join(scope, name), next(self.numbers)
            self.types.append(full)
            if self.dice.random() < 0.35:
                values = "".join(f"V{number}_{index} = {value}; " for index, value in enumerate([0, 1, 1, -5, 1, 0]))
                lines.append(f"enum {name} {{ option allow_alias = true; {values}}}")
                continue
            self.messages.append(full)
            lines += [f"message {name} {{", *self.declare(full, syntax, depth + 1)]
            lines += [lambda full=full: self.field(full, syntax)] * self.dice.randint(1, 5)
            if syntax == "proto2":
                self.extendable.append(full)
                lines.append("extensions 10000 to 18999;")
            lines.append("}")
        return lines

    def kind(self):
        if self.dice.random() < 0.3:
            return self.dice.choice(list(SCALARS))
        if self.dice.random() < 0.15:
            return self.dice.choice(WELL_KNOWN)
        parts = ["", *self.dice.choice(self.types).split(".")]
        return ".".join(parts[self.dice.randrange(len(parts)) :])

    def field(self, scope, syntax):
        number, kind = next(self.numbers), self.kind()
        name = (self.dice.random() < 0.2 and self.claim(scope)) or f"f{number}"
        forms = [
            f"optional {kind} {name} = {number};",
            f"repeated {kind} {name} = {number};",
            f"repeated sint64 {name} = {number} [packed = {self.dice.choice(['true', 'false'])}, json_name = 'j{number}'];",
            f"map<{self.dice.choice(list(KEYS))}, {kind}> f{number} = {number};",
            f"oneof o{number} {{ {kind} {name} = {number}; {self.kind()} g{number} = {20_000 + number}; }}",
            f"{kind} {name} = {number};"
            if syntax == "proto3"
            else f"{self.dice.choice(['optional', 'repeated'])} group G{number} = {number} {{ optional {kind} v = 1; }}",
        ]
        return self.dice.choice(forms)


class Schema:
    """Files without the lines that protoc rejects, and protoc's types for them."""

    def __init__(self, dice, files, directory, capfd):
        self.files, self.directory = files, directory
        self.unresolved = []  # the file, the index and the text of each line with a type that protoc did not find
        command = ["protoc", f"-I{directory}", f"-I{INCLUDE}", "--include_imports", f"-o{directory}/set.binpb", "root.proto"]
        while self.write() or protoc.main(command) != 0:
            errors = capfd.readouterr().err.replace(f"{directory}/", "")
            faults = re.findall(r"^(\S+\.proto):(?:(\d+):\d+:)? (?!warning|Import )(.*)", errors, re.MULTILINE)
            assert faults, errors
            for name, line, cause in faults:
                if name != faults[0][0]:
                    break  # The faults of other files may follow from these.
                if not line:  # The fault is in the value of a map.
                    maps = [index for index, text in enumerate(self.files[name]) if text.startswith("map<")]
                    self.files[name][dice.choice(maps)] = ""
                    break
                index = int(line) - 1
                if self.files[name][index] and re.search("not defined|not imported", cause):
                    self.unresolved.append((name, index, self.files[name][index]))
                self.files[name][index] = ""
        self.descriptors = FileDescriptorSet.FromString((directory / "set.binpb").read_bytes()).file
        self.pool = descriptor_pool.DescriptorPool()
        for file in self.descriptors:
            self.pool.Add(file)
        self.root = message_factory.GetMessageClassesForFiles(list(self.files), self.pool)["Root"]

    def write(self):
        for name, lines in self.files.items():
            (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
            (self.directory / name).write_text("\n".join(lines))

    def register(self, registry, as_text):
        """Returns the prefix of its records."""
        known = {}
        for file in (file for file in self.descriptors if file.name in self.files):
            text = "\n".join(self.files[file.name]) if as_text else base64.b64encode(file.SerializeToString()).decode()
            references = [
                {"name": name, "subject": known[name]["subject"], "version": known[name]["version"]}
                for name in file.dependency
                if name in known
            ]
            known[file.name] = registry.register(
                uuid.uuid4().hex, {"schemaType": "PROTOBUF", "schema": text, "references": references}
            )
        return b"\0" + known["root.proto"]["id"].to_bytes(4) + b"\0"

    def fill(self, dice, message, depth=0):
        def scalar(field):
            if field.enum_type:
                is_open = not field.enum_type.is_closed and field.enum_type.name != "NullValue"
                return dice.choice([*field.enum_type.values_by_number, *[99] * is_open])
            name = next(name for name in SCALARS if getattr(field, f"TYPE_{name.upper()}") == field.type)
            return dice.choice(SCALARS[name])

        if values := RESTRICTED.get(message.DESCRIPTOR.full_name):
            return json_format.ParseDict(dice.choice(values), message, descriptor_pool=self.pool)
        for field in [*message.DESCRIPTOR.fields, *self.pool.FindAllExtensions(message.DESCRIPTOR)]:
            if dice.random() < 0.2 or (field.message_type and depth == 3):
                continue
            current = message.Extensions[field] if field.is_extension else getattr(message, field.name)
            if field.message_type and field.message_type.GetOptions().map_entry:
                key, value = field.message_type.fields
                if value.message_type:
                    self.fill(dice, current[scalar(key)], depth + 1)
                else:
                    current.update({scalar(key): scalar(value) for _ in range(2)})
            elif field.message_type:
                self.fill(dice, current.add() if field.is_repeated else current, depth + 1).SetInParent()
            elif field.is_repeated:
                current.extend(scalar(field) for _ in range(2))
            elif field.is_extension:
                message.Extensions[field] = scalar(field)
            else:
                setattr(message, field.name, scalar(field))
        return message


def canonical(message):
    pool = message.DESCRIPTOR.file.pool
    return json_format.MessageToDict(
        message, preserving_proto_field_name=True, always_print_fields_with_no_presence=True, descriptor_pool=pool
    )


@pytest.fixture(scope="module")
def single():
    with clusters.Cluster(1, settings=clusters.UNHURRIED) as running:
        yield running


@pytest.fixture
def registry(tmp_path):
    with Registry() as running:
        (tmp_path / "password").write_text(PASSWORD)
        running.flags = ["--schema-registry", running.url, "--schema-registry-user", USER]
        running.flags += ["--schema-registry-password-file", tmp_path / "password"]
        yield running


def write(single, values):
    """Writes the values to a new topic."""
    topic = f"t{uuid.uuid4().hex}"
    assert single.nodes[0].ctl("topic", "create", topic, "--partitions", 1).returncode == 0
    producer = Producer({"bootstrap.servers": single.bootstrap, "enable.idempotence": True})
    for value in values:
        producer.produce(topic, value)
    assert producer.flush(60) == 0
    return topic


def decoded(single, topic, *flags):
    done = single.nodes[0].ctl("topic", "consume", topic, "-o", "json", *flags)
    assert done.returncode == 0, done.stderr
    parts = [json.loads(line)["value_decoded"] for line in done.stdout.splitlines()]
    return [part.get("data", part) for part in parts]


@pytest.mark.parametrize("seed", slow_except([str(seed) for seed in range(30)], "0"))
def test_generated_schemas_and_records_decode_as_with_protoc(single, registry, tmp_path, capfd, seed):
    dice = random.Random(int(seed))
    schemas = [Schema(dice, Generator(dice).files, tmp_path / str(number), capfd) for number in range(SCHEMAS_PER_SEED)]
    messages = [schema.fill(dice, schema.root()) for schema in schemas]
    expected, payloads = list(map(canonical, messages)), [message.SerializeToString() for message in messages]
    framed = [
        schema.register(registry, as_text) + payload
        for as_text in (True, False)
        for schema, payload in zip(schemas, payloads, strict=True)
    ]
    assert decoded(single, write(single, framed), *registry.flags) == expected * 2

    topic = write(single, payloads)
    for offset, schema in enumerate(schemas):
        one = ["--offset", offset, "--partition", 0, "--limit", 1]
        file = schema.directory / ("set.binpb" if offset % 3 == 0 else "root.proto")
        assert decoded(single, topic, *one, "--proto", file) == [expected[offset]], file

    assert any(schema.unresolved for schema in schemas)
    for schema in (schema for schema in schemas if schema.unresolved):
        name, index, line = dice.choice(schema.unresolved)
        schema.files[name][index] = line
        schema.write()
        done = single.nodes[0].ctl("topic", "consume", topic, "--proto", schema.directory / "root.proto")
        assert done.returncode == 2 and re.search(f"{name}: '.*' is not defined", done.stderr), (name, line, done.stderr)


def test_googles_own_files_decode_as_with_protoc(single, registry, tmp_path, capfd):
    """They have comments, services, custom options and copies of all built-in files."""
    dice, files = random.Random(0), {}
    for base in (INCLUDE, Path(money_pb2.__file__).parents[2]):
        files |= {str(path.relative_to(base)): path.read_text().splitlines() for path in sorted(base.glob("google/**/*.proto"))}
    imports = list(files)
    described = Schema(dice, files | {"root.proto": root_file(imports, [])}, tmp_path, capfd).descriptors
    # Custom options are not decoded as fields, and the messages of these files have them.
    plain = [file for file in described if not re.search("descriptor|plugin|root", file.name)]
    messages = [join(file.package, message.name) for file in plain for message in file.message_type]
    assert len(messages) > 100
    schema = Schema(dice, files | {"root.proto": root_file(imports, messages)}, tmp_path, capfd)
    records = [schema.fill(dice, schema.root()) for _ in range(3)]
    for prefix, flags in [
        (b"", ["--proto", tmp_path / "root.proto"]),
        (b"", ["--proto", tmp_path / "set.binpb"]),
        (schema.register(registry, as_text=True), registry.flags),
    ]:
        topic = write(single, [prefix + record.SerializeToString() for record in records])
        assert decoded(single, topic, *flags) == list(map(canonical, records)), flags


def test_a_well_known_type_can_be_the_type_of_a_record(single, registry):
    messages = [
        wrappers_pb2.StringValue(value="r-1"),
        json_format.ParseDict({"a": [1.5, None]}, struct_pb2.Struct()),
        money_pb2.Money(currency_code="EUR", units=3),
    ]
    with SchemaRegistryClient({"url": registry.url, "basic.auth.user.info": f"{USER}:{PASSWORD}"}) as client:
        context = SerializationContext("t", MessageField.VALUE)
        topic = write(single, [ProtobufSerializer(type(message), client)(message, context) for message in messages])
    assert decoded(single, topic, *registry.flags) == list(map(canonical, messages))
    assert decoded(single, topic, "--proto-message", "google.protobuf.StringValue")[0] == "r-1"


def test_messages_that_googles_library_writes_with_their_length_are_decoded(single):
    messages = [money_pb2.Money(currency_code="x" * length, units=4, nanos=7) for length in range(200)]
    values = []
    for message in messages:
        proto.serialize_length_prefixed(message, output := io.BytesIO())
        values.append(output.getvalue())
    topic, flags = write(single, values), ["--proto-message", "google.type.Money"]
    for prefix in (["--proto-prefix", "varint"], []):
        assert decoded(single, topic, *flags, *prefix) == list(map(canonical, messages))
