"""Asks ours to expand each field that the specification lets expand, one at a time."""


def check(spec, ours, world, paths, report, known):
    schemas = {schema.get("x-resourceId"): schema for schema in spec["components"]["schemas"].values()}
    for kind, path in paths.items():
        thing = getattr(world, kind)
        where = path.format(id=thing["id"], customer=thing.get("customer"))
        fields = schemas[kind]["properties"].items()
        for field in [field for field, schema in fields if "x-expansionResources" in schema]:
            status, answer = ours.call("GET", where, {"expand": [field]})
            if status != 200 and not known.explains(f"expand {kind} {field}"):
                report(False, f"expand: {kind} {field}", answer["error"]["message"])
                break
        else:
            report(True, f"expand: {kind}")
