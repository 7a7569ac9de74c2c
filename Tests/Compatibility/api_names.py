"""The names in an OpenAPI file. References are resolved, so only what a caller sends and receives counts."""

import functools
import operator

import yaml

METHODS = ("get", "put", "post", "delete", "patch", "head", "options")


def api_names(file):
    return OpenAPI(yaml.safe_load(file.read_text())).names()


class OpenAPI:
    def __init__(self, document):
        self.document = document

    def resolved(self, node):
        if "$ref" not in node:
            return node
        target = functools.reduce(operator.getitem, node["$ref"].split("/")[1:], self.document)
        return self.resolved(target) | {key: value for key, value in node.items() if key != "$ref"}

    def names(self):
        for route, item in self.document["paths"].items():
            for method in item.keys() & METHODS:
                yield from self.operation(item[method], item.get("parameters", []), f"{method.upper()} {route}")

    def operation(self, operation, shared_parameters, path):
        yield path
        # Generated clients name their functions after it.
        yield f"{path} (id:{operation['operationId']})"
        for parameter in map(self.resolved, shared_parameters + operation.get("parameters", [])):
            name = f"{path} {parameter['in']} {parameter['name']}"
            yield from self.schema(parameter["schema"], name, is_request=True)
            if not parameter.get("required"):
                yield f"{name} (optional)"
        yield from self.content(self.resolved(operation.get("requestBody", {})), f"{path} body", is_request=True)
        for status, response in operation["responses"].items():
            response = self.resolved(response)
            yield f"{path} {status}"
            yield from (f"{path} {status} header {header}" for header in response.get("headers", {}))
            yield from self.content(response, f"{path} {status}", is_request=False)

    def content(self, message, path, is_request):
        for media_type, content in message.get("content", {}).items():
            yield from self.schema(content.get("schema", {}), f"{path} {media_type}", is_request)

    def schema(self, schema, path, is_request):
        schema = self.resolved(schema)
        yield path
        types = schema.get("type", [])
        yield from (f"{path} ({name})" for name in ([types] if isinstance(types, str) else types))
        yield from (f"{path} ={value}" for value in schema.get("enum", [schema["const"]] if "const" in schema else []))
        for part in schema.get("allOf", []) + schema.get("anyOf", []) + schema.get("oneOf", []):
            yield from self.schema(part, path, is_request)
        if "items" in schema:
            yield from self.schema(schema["items"], f"{path} []", is_request)
        for field, value in schema.get("properties", {}).items():
            yield from self.schema(value, f"{path} {field}", is_request)
            # A caller relies on what it may leave out, and on what it always gets.
            is_required = field in schema.get("required", [])
            if is_request != is_required:
                yield f"{path} {field} ({'required' if is_required else 'optional'})"
