"""Generates Avro schemas with references. Few names are used in several namespaces, so that a name resolved wrongly shows."""

import json
import random
from typing import Any

NAMESPACES = ["", "shop", "shop.eu", "my-db.2024"]
NAMES = ["A", "B", "C", "D", "E", "F", "G", "Outer$H"]
PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "string", "bytes"]
TIMES = ["date", "time-millis", "time-micros"] + [
    f"{local}timestamp-{unit}" for local in ("", "local-") for unit in ("millis", "micros", "nanos")
]


def full_name(namespace: str, name: str) -> str:
    return f"{namespace}.{name}" if namespace else name


class Generator:
    """Generates one schema. Java's Avro may reject it, for example for two arrays in a union."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.unused = [(namespace, name) for namespace in NAMESPACES for name in NAMES]
        rng.shuffle(self.unused)
        self.declared: list[tuple[str, str]] = []
        self.forward: list[tuple[str, str]] = []  # used, but not defined yet
        self.enclosing: list[tuple[str, str]] = []  # the records whose definition has not ended
        self.repeatable: list[dict[str, Any]] = []  # the definitions that mean the same in every namespace
        self.unstable = 0  # counts the uses of a name that Java may resolve differently in a later copy

    def sources(self) -> list[str]:
        """Returns the texts of the references, and then that of the schema."""
        schemas: list[Any] = [self.document() for _ in range(self.rng.randint(1, 4))]
        if self.rng.random() < 0.3:
            schemas.append([full_name(*name) for name in self.rng.sample(self.declared, min(3, len(self.declared)))])
        return [self.rng.choice(["", "", '/* a " */ ', "// b\n"]) + json.dumps(schema) for schema in schemas]

    def document(self) -> dict[str, Any]:
        name = self.unused.pop()
        record = self.record(name, "", 0)
        self.enclosing.append(name)
        while self.forward:
            later = self.record(self.forward.pop(), name[0], 3)
            record["fields"].append({"name": f"later{len(record['fields'])}", "type": later})
        self.enclosing.pop()
        return record

    def named(self, kind: str, name: tuple[str, str], enclosing: str) -> dict[str, Any]:
        self.declared.append(name)
        spellings: list[dict[str, Any]] = [{"name": name[1], "namespace": name[0]}]
        if name[0]:
            spellings.append({"name": full_name(*name), "namespace": "ignored"})
        if name[0] == enclosing:
            spellings += [{"name": name[1]}, {"name": name[1], "namespace": None}]
        return {"type": kind, **self.rng.choice(spellings)}

    def record(self, name: tuple[str, str], enclosing: str, depth: int) -> dict[str, Any]:
        record = self.named(self.rng.choice(["record", "record", "error"]), name, enclosing)
        extras: list[dict[str, Any]] = [
            {},
            {},
            {"default": None},
            {"default": 1.7976931348623157e308},
            {"logicalType": "date"},
            {"doc": "// /*"},
        ]
        count = self.rng.randint(0 if depth else 3, 5)
        self.enclosing.append(name)
        unstable = self.unstable
        fields = [{"name": f"f{n}", "type": self.type(name[0], depth + 1), **self.rng.choice(extras)} for n in range(count)]
        self.enclosing.pop()
        record["fields"] = fields
        return self.remember(record) if depth and unstable == self.unstable else record

    def remember(self, definition: dict[str, Any]) -> dict[str, Any]:
        if definition.get("namespace") is not None:
            self.repeatable.append(json.loads(json.dumps(definition)))
        return definition

    def reference(self, name: tuple[str, str], namespace: str) -> str:
        # The versions of Java disagree on the short name of an enclosing record, if a type without a namespace has it too.
        is_ambiguous = (namespace, name[1]) in self.enclosing and ("", name[1]) in self.declared
        is_unresolved = name in self.enclosing or name in self.forward
        if not name[0] and namespace and (is_ambiguous or is_unresolved):
            return "int"
        self.unstable += is_unresolved or (not name[0] and bool(namespace))
        return name[1] if name[0] == namespace and not is_ambiguous and self.rng.random() < 0.7 else full_name(*name)

    def type(self, namespace: str, depth: int) -> Any:
        rng = self.rng
        kinds = ["primitive", "logical", "reference", "repeated"]
        if len(self.unused) > 4 and depth < 4:
            kinds += ["record", "enum", "fixed", "forward", "array", "map", "union"]
        match rng.choice(kinds):
            case "logical":
                return self.logical()
            case "reference":
                return ["null", self.reference(rng.choice(self.declared), namespace)]
            case "repeated" if self.repeatable:
                return ["null", rng.choice(self.repeatable) | {"doc": "a copy"}]
            case "forward":
                self.forward.append(self.unused.pop())
                return {"type": "array", "items": self.reference(self.forward[-1], namespace)}
            case "record":
                return self.record(self.unused.pop(), namespace, depth)
            case "enum":
                symbols = rng.sample(["OPEN", "PAID", "in-transit", "größe"], rng.randint(1, 4))
                return self.remember(self.named("enum", self.unused.pop(), namespace) | {"symbols": symbols})
            case "fixed":
                logical = rng.choice([{}, self.decimal(), {"logicalType": "uuid"}, {"logicalType": "duration"}])
                return self.remember(
                    self.named("fixed", self.unused.pop(), namespace) | {"size": rng.choice([2, 12, 16])} | logical
                )
            case "array":
                return {"type": "array", "items": self.type(namespace, depth + 1)}
            case "map":
                return {"type": "map", "values": self.type(namespace, depth + 1)}
            case "union":
                branches = [*rng.sample(PRIMITIVES, rng.randint(1, 4)), self.record(self.unused.pop(), namespace, depth + 1)]
                return [*branches, {"type": "map", "values": self.type(namespace, depth + 1)}]
            case _:
                primitive = rng.choice(PRIMITIVES)
                return rng.choice([primitive, {"type": primitive, "connect.name": "x"}])

    def logical(self) -> dict[str, Any]:
        """Many of these are invalid, and must be ignored."""
        rng = self.rng
        times = {"type": rng.choice(["int", "long", "long"]), "logicalType": rng.choice(TIMES)}
        other = {"type": rng.choice(["bytes", "string", "int"]), "logicalType": rng.choice(["uuid", "big-decimal", "unknown", 7])}
        return rng.choice([times, times, other, {"type": rng.choice(["bytes", "bytes", "long"])} | self.decimal()])

    def decimal(self) -> dict[str, Any]:
        precision = self.rng.choice([4, 5, 28, 29, 38, 39, 0, "9", None])
        attributes = {"logicalType": "decimal", "precision": precision, "scale": self.rng.choice([0, 2, 2, 5, -1, "2", None])}
        return {name: value for name, value in attributes.items() if value is not None}
