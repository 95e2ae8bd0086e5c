"""The routes of the admin API with their parameters and JSON fields, from its OpenAPI description.

Fields are named by their path in the body, so the names of schemas do not matter.
"""

from collections.abc import Iterator
from typing import Any

from facts import only

Schema = dict[str, Any]


def route_facts(description: Schema) -> Iterator[str]:
    schemas = Schemas(description["components"]["schemas"])
    for path, methods in description["paths"].items():
        for method, operation in methods.items():
            route = f"route {method.upper()} {path}"
            yield f"{route} needs role {operation.get('x-role', 'none')}"
            parameters = operation.get("parameters", [])
            yield from (f"{route} takes {parameter['in']} {parameter['name']}" for parameter in parameters)
            yield only(f"{route} requires", (parameter["name"] for parameter in parameters if parameter.get("required")))
            for body in operation.get("requestBody", {}).get("content", {}).values():
                yield from schemas.facts(f"{route} request $", [body["schema"]], is_request=True)
            for status, response in operation["responses"].items():
                # All routes share the body of errors.
                prefix = "route error" if status == "default" else f"{route} response"
                for media_type, body in response.get("content", {}).items():
                    yield f"{prefix} {status} {media_type}"
                    if "schema" in body:
                        yield from schemas.facts(f"{prefix} $", [body["schema"]], is_request=False)


class Schemas:
    def __init__(self, named: dict[str, Schema]) -> None:
        self.named = named

    def alternatives(self, schema: Schema) -> list[Schema]:
        """Returns the forms that a value can take, without references and combinations."""
        if "$ref" in schema:
            return self.alternatives(self.named[schema["$ref"].rpartition("/")[2]])
        if "oneOf" in schema:
            return [form for part in schema["oneOf"] for form in self.alternatives(part)]
        if "allOf" not in schema:
            return [schema]
        forms: list[Schema] = [{"type": "object"}]
        for part in schema["allOf"]:
            forms = [joined(form, other) for form in forms for other in self.alternatives(part)]
        return forms

    def facts(self, path: str, schemas: list[Schema], is_request: bool) -> Iterator[str]:
        """A request must still accept each of its types, and a response must not gain one."""
        forms = [form for schema in schemas for form in self.alternatives(schema)]
        types = {name for form in forms for name in types_of(form)}
        if is_request:
            yield from (f"{path} may be {name}" for name in types)
        else:
            yield only(f"{path} is", types)
        yield from (f"{path} has value {value}" for form in forms for value in form.get("enum", []))

        objects = [form for form in forms if "properties" in form]
        if objects:
            required = set.intersection(*(set(form.get("required", [])) for form in objects))
            if is_request:
                yield only(f"{path} requires", required)
            else:
                yield from (f"{path}.{name} is always present" for name in required)
        children: dict[str, list[Schema]] = {}
        for form in forms:
            inner = {f".{name}": schema for name, schema in form.get("properties", {}).items()}
            inner |= {f"[{index}]": schema for index, schema in enumerate(form.get("prefixItems", []))}
            inner |= {"[]": form.get("items"), ".*": form.get("additionalProperties")}
            for step, schema in inner.items():
                if isinstance(schema, dict):
                    children.setdefault(step, []).append(schema)
        for step, found in children.items():
            yield from self.facts(path + step, found, is_request)


def types_of(form: Schema) -> list[str]:
    declared = form.get("type", "any")
    return declared if isinstance(declared, list) else [declared]


def joined(one: Schema, other: Schema) -> Schema:
    properties = one.get("properties", {}) | other.get("properties", {})
    return {"type": "object", "properties": properties, "required": one.get("required", []) + other.get("required", [])}
