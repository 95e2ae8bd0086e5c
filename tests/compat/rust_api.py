"""Writes a Rust test that uses every public item of a release's chronik-common, with its types.

The compiler then judges each later version, so an item may move to another crate or get a new name as long as the
old path still leads to it. The input is rustdoc's JSON output.
"""

import copy
import json
from collections.abc import Iterator
from typing import Any

import builds
from node import REPOSITORY

Json = Any

CRATE = "chronik_common"
HEADER = """\
//! Uses every public item that `chronik-common` had at commit {commit}. If this file does not compile, a change has
//! broken a program that depends on the crate. Written by `tests/compat/record.sh {commit} rust`; do not edit it.

#![allow(warnings, clippy::all, clippy::pedantic, reason = "generated code, most of which is only compiled")]

#[rustfmt::skip]
mod api {{
"""
# rustdoc names the module that defines an item of another crate. Most are public at the root of their crate; these are not.
PUBLIC_MODULES = {"serde_core": "serde", "clap_builder": "clap", "url": "reqwest", "DeserializeOwned": "serde::de"}
PUBLIC_MODULES |= {"RangedI64ValueParser": "clap::builder", "TokenRules": "chronik_sasl::oauthbearer"}
# Traits that no other crate can implement, because their methods name a private type.
SEALED_TRAITS = {"FromValue"}
# Traits that are unstable, private to a derive macro, or of no use to a caller.
IGNORED_TRAITS = {"StructuralPartialEq", "ComposeSchema", "Freeze", "Unpin", "UnsafeUnpin", "UnwindSafe", "RefUnwindSafe", "Drop"}


def variant_of(value: Json) -> tuple[str, Json]:
    """Returns the name and the content of a Rust enum in JSON."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def angled(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


class Workspace:
    """The crates whose items chronik-common exports. rustdoc describes each one separately."""

    def __init__(self, build: builds.Build) -> None:
        self.build = build
        self.crates: dict[str, Crate] = {}
        root = self.crate(CRATE)
        self.items = sorted(root.reachable(root.root, CRATE), key=lambda found: found[0])
        self.paths = {crate.definition(item["id"]): path for path, crate, item in self.items if str(item["id"]) in crate.external}

    def crate(self, name: str) -> "Crate":
        if name not in self.crates:
            package = f"--package={name.replace('_', '-')}"
            command = ["rustdoc", "--locked", package, "--lib", "--", "-Zunstable-options", "--output-format=json"]
            # With the same features and variables for all crates, their dependencies are compiled once.
            variables = {"RUSTC_BOOTSTRAP": "1", "CARGO_RESOLVER_FEATURE_UNIFICATION": "workspace"}
            target = builds.cargo(self.build.source, "-Zfeature-unification", *command, **variables)
            self.crates[name] = Crate(self, json.loads((target / "doc" / f"{name}.json").read_text()))
        return self.crates[name]


class Crate:
    def __init__(self, workspace: Workspace, documentation: Json) -> None:
        self.workspace, self.index, self.external = workspace, documentation["index"], documentation["paths"]
        self.root = self.item(documentation["root"])
        self.defined = {self.definition(key): item for key, item in self.index.items() if key in self.external}
        self.own_type = ""  # what `Self` stands for

    def item(self, item_id: int) -> Json:
        return self.index[str(item_id)]

    def definition(self, item_id: int) -> tuple[str, ...]:
        """Returns the kind of an item and the path where it is defined, which are the same in every crate."""
        summary = self.external[str(item_id)]
        return summary["kind"], *summary["path"]

    def resolve(self, item: Json) -> tuple["Crate", Json]:
        """Returns the item that a `use` names, unless it is outside the workspace."""
        target = item["inner"]["use"]["id"]
        if str(target) in self.index:
            return self, self.item(target)
        definition = self.definition(target)
        if not definition[1].startswith("chronik_"):
            return self, item
        crate = self.workspace.crate(definition[1])
        return crate, crate.defined[definition]

    def reachable(self, module: Json, path: str) -> Iterator[tuple[str, "Crate", Json]]:
        for item in map(self.item, module["inner"]["module"]["items"]):
            name, crate = item["name"], self
            if use := item["inner"].get("use"):
                name, (crate, item) = use["name"], self.resolve(item)
                if use["is_glob"]:
                    yield from crate.reachable(item, path)
                    continue
            if "module" in item["inner"]:
                yield from crate.reachable(item, f"{path}::{name}")
            else:
                yield f"{path}::{name}", crate, item

    def path(self, reference: Json) -> str:
        name = self.workspace.paths.get(self.definition(reference["id"]))
        if name is None:
            crate, *modules, last = self.external[str(reference["id"])]["path"]
            module = PUBLIC_MODULES.get(last) or PUBLIC_MODULES.get(crate, crate)
            name = f"std::{modules[0]}::{last}" if crate in ("std", "core", "alloc") else f"{module}::{last}"
        kind, arguments = variant_of(reference["args"] or "none")
        if kind == "parenthesized":
            return f"{name}({', '.join(map(self.type, arguments['inputs']))}){self.returns(arguments)}"
        if kind == "none":
            return name
        parts = [self.argument(argument) for argument in arguments["args"]]
        parts += [f"{one['name']} = {self.type(one['binding']['equality']['type'])}" for one in arguments["constraints"]]
        return name + angled(parts)

    def argument(self, argument: Json) -> str:
        if "const" in argument:
            return str(argument["const"]["expr"])
        return str(argument.get("lifetime") or self.type(argument["type"]))

    def type(self, value: Json) -> str:
        match variant_of(value):
            case "resolved_path", reference:
                return self.path(reference)
            case "primitive" | "generic", name:
                return self.own_type if name == "Self" else str(name)
            case "tuple", parts:
                return f"({''.join(f'{self.type(part)},' for part in parts)})"
            case "slice", part:
                return f"[{self.type(part)}]"
            case "array", array:
                return f"[{self.type(array['type'])}; {array['len']}]"
            case "borrowed_ref", reference:
                lifetime = f"{reference['lifetime']} " if reference["lifetime"] else ""
                return f"&{lifetime}{'mut ' if reference['is_mutable'] else ''}{self.type(reference['type'])}"
            case "impl_trait", bounds:
                return f"impl {self.bounds(bounds)}"
            case "dyn_trait", traits:
                parts = [*(self.path(one["trait"]) for one in traits["traits"]), *filter(None, [traits["lifetime"]])]
                return f"(dyn {' + '.join(parts)})"
            case "function_pointer", pointer:
                return f"fn({', '.join(self.type(part) for _, part in pointer['sig']['inputs'])}){self.returns(pointer['sig'])}"
        raise NotImplementedError(f"a type of this form: {value}")

    def bounds(self, bounds: Json) -> str:
        return " + ".join(bound.get("outlives") or self.path(bound["trait_bound"]["trait"]) for bound in bounds)

    def returns(self, signature: Json) -> str:
        return f" -> {self.type(signature['output'])}" if signature["output"] else ""

    def parameters(self, generics: Json) -> list[str]:
        if generics["where_predicates"]:
            raise NotImplementedError(f"a where clause: {generics}")
        return [self.parameter(one) for one in generics["params"] if not one["kind"].get("type", {}).get("is_synthetic")]

    def parameter(self, parameter: Json) -> str:
        name, kind = parameter["name"], parameter["kind"]
        if "const" in kind:
            return f"const {name}: {self.type(kind['const']['type'])}"
        return f"{name}: {self.bounds(kind.get('type', {}).get('bounds', []))}".rstrip(": ")

    def signature(self, name: str, function: Json, outer: list[str]) -> str:
        generics = sorted(outer + self.parameters(function["generics"]), key=lambda one: not one.startswith("'"))
        inputs = ", ".join(
            f"{'self' if one == 'self' else f'a{n}'}: {self.type(kind)}"
            for n, (one, kind) in enumerate(function["sig"]["inputs"])
        )
        qualifiers = "".join(f"{word} " for word in ("const", "async") if function["header"][f"is_{word}"])
        return f"{qualifiers}fn {name}{angled(generics)}({inputs}){self.returns(function['sig'])}"

    def call(self, path: str, function: Json) -> str:
        """Returns a function with the same signature, which calls this one."""
        name = path.rpartition("::")[2]
        arguments = ", ".join("self" if one == "self" else f"a{n}" for n, (one, _) in enumerate(function["sig"]["inputs"]))
        return (
            f"{self.signature(name, function, [])} {{ {path}({arguments}){'.await' if function['header']['is_async'] else ''} }}"
        )

    def method(self, path: str, function: Json, outer: list[str]) -> str:
        """A free function has no `self`, so its lifetime, which a returned reference has by default, gets a name."""
        function = copy.deepcopy(function)
        inputs = function["sig"]["inputs"]
        receiver = inputs[0][1].get("borrowed_ref") if inputs and inputs[0][0] == "self" else None
        if receiver:
            receiver["lifetime"] = receiver["lifetime"] or "'this"
            outer = [*outer, "'this"] if receiver["lifetime"] == "'this" else outer
            name_lifetimes(function["sig"]["output"], receiver["lifetime"])
        function["sig"]["inputs"] = [("", kind) for _, kind in inputs]
        function["generics"]["params"] += [{"name": one, "kind": {}} for one in outer]
        return self.call(path, function)

    def fields(self, path: str, kind: Json, generics: list[str]) -> str:
        """Returns a function that matches a struct or a variant, and names the type of each public field."""
        _, content = variant_of(kind)
        ids = content["fields"] if isinstance(content, dict) else content or []
        found = [self.item(one) for one in ids if one is not None]
        pattern = "".join(f"{field['name']}: f{n}, " for n, field in enumerate(found))
        checks = "".join(f"let _: &{self.type(field['inner']['struct_field'])} = f{n}; " for n, field in enumerate(found))
        return f"fn fields{angled(generics)}(v: &{self.own_type}) {{ if let {path} {{ {pattern}.. }} = v {{ {checks}}} }}"

    def uses(self, path: str, item: Json) -> Iterator[str]:
        kind, content = variant_of(item["inner"])
        if kind == "function":
            yield self.call(path, content)
        elif kind == "constant":
            yield f"const _: {self.type(content['type'])} = {path};"
        elif kind == "use" or item["name"] in SEALED_TRAITS:
            yield f"use {path};"
        elif kind == "trait":
            self.own_type = "Self"
            required = [one for one in map(self.item, content["items"]) if not one["inner"]["function"]["has_body"]]
            methods = " ".join(f"{self.signature(one['name'], one['inner']['function'], [])} {{ loop {{}} }}" for one in required)
            yield f"struct Implementor; impl {path} for Implementor {{ {methods} }}"
        else:
            yield from self.uses_of_type(path, kind, content)

    def uses_of_type(self, path: str, kind: str, content: Json) -> Iterator[str]:
        generics = self.parameters(content["generics"])
        self.own_type = path + angled([one["name"] for one in content["generics"]["params"]])
        if kind == "type_alias":
            yield f"fn alias{angled(generics)}(v: Box<{self.own_type}>) -> Box<{self.type(content['type'])}> {{ v }}"
            return
        if kind == "struct":
            yield self.fields(path, content["kind"], generics)
        for variant in map(self.item, content.get("variants", [])):
            yield self.fields(f"{path}::{variant['name']}", variant["inner"]["variant"]["kind"], generics)
        traits = set()
        for block in (self.item(one)["inner"]["impl"] for one in content["impls"]):
            if block["blanket_impl"] or block["is_negative"]:
                continue
            outer = self.parameters(block["generics"]) if not block["trait"] else []
            if not block["trait"]:
                self.own_type = self.type(block["for"])
                for member in map(self.item, block["items"]):
                    if constant := member["inner"].get("assoc_const"):
                        yield f"const _: {self.type(constant['type'])} = {path}::{member['name']};"
                    else:
                        yield self.method(f"{path}::{member['name']}", member["inner"]["function"], outer)
            elif block["trait"]["path"].rpartition("::")[2] not in IGNORED_TRAITS:
                traits |= self.implementation(block)
        for implementor in sorted({implementor for implementor, _ in traits}):
            bounds = " + ".join(sorted(bound for one, bound in traits if one == implementor))
            yield f"fn has<T: {bounds}>() {{}} fn traits() {{ has::<{implementor}>() }}"

    def implementation(self, block: Json) -> set[tuple[str, str]]:
        """Returns the type and the trait of an implementation, with static lifetimes; nothing if it is generic over types."""
        parameters = block["generics"]["params"]
        if any("lifetime" not in one["kind"] for one in parameters):
            return set()
        implementor, bound = self.type(block["for"]), self.path(block["trait"])
        for lifetime in [*(one["name"] for one in parameters), "'_"]:
            implementor, bound = (text.replace(f"{lifetime}>", "'static>") for text in (implementor, bound))
        return {(implementor, bound.replace("<&", "<&'static ") if "<&'" not in bound else bound)}


def name_lifetimes(value: Json, name: str) -> None:
    """Gives this name to each elided lifetime in a type."""
    if isinstance(value, dict):
        if value.get("lifetime") == "'_" or ("is_mutable" in value and not value["lifetime"]):
            value["lifetime"] = name
        value = list(value.values())
    if isinstance(value, list):
        for part in value:
            name_lifetimes(part, name)


def record(commit: str, build: builds.Build) -> None:
    items = Workspace(build).items
    lines = [f"const _: () = {{ {use} }};" for path, crate, item in items for use in crate.uses(path, item)]
    constants = [(path, item["inner"]["constant"]["const"]) for path, _, item in items if "constant" in item["inner"]]
    # A text with spaces is for people, and may be reworded.
    values = [(path, one["expr"] if one["is_literal"] else one["value"]) for path, one in constants]
    lines += [
        "#[test]",
        "fn constants_keep_their_values() {",
        *(f"assert_eq!({path}, {value});" for path, value in values if value and " " not in value),
        "}",
    ]
    text = HEADER.format(commit=commit) + "".join(f"{line}\n" for line in lines) + "}\n"
    (REPOSITORY / "crates/common/tests" / f"api_{commit}.rs").write_text(text)
