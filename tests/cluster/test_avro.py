"""chronikctl decodes generated Avro schemas and records as Java's Avro does."""

import base64
import json
import os
import random
import subprocess

import pytest
from apache_kafka import RUN
from avro_schemas import Generator
from schema_registry import PASSWORD, USER, Registry
from test_schemas import single, write  # noqa: F401 (single is a fixture)

pytestmark = pytest.mark.timeout(600)

RECORDS = 4


def java(seed, schemas):
    """Returns the records, or the error, for each list of sources."""
    command = [RUN, RUN.parent / "AvroRecords.java", str(seed), str(RECORDS)]
    text = "".join(f"{json.dumps(sources)}\n" for sources in schemas)
    done = subprocess.run(command, input=text.encode(), env=os.environ | {"PACKAGES": "avro"}, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr.decode()[-3000:]
    return [json.loads(line) for line in done.stdout.splitlines()]


def register(registry, name, sources):
    """Returns the id of the last source. Each refers to all earlier ones."""
    references = []
    for index, text in enumerate(sources):
        subject = f"{name}.Source{index}"
        schema = registry.register(subject, {"schema": text, "references": list(references)})
        references.append({"name": subject, "subject": subject, "version": schema["version"]})
    return schema["id"]


@pytest.mark.parametrize(("seed", "count"), [(1, 60), *(pytest.param(seed, 500, marks=pytest.mark.slow) for seed in (2, 3, 4))])
def test_generated_schemas_and_records_decode_as_in_java(single, tmp_path, seed, count):  # noqa: F811
    rng = random.Random(seed)
    schemas = [Generator(rng).sources() for _ in range(count)]
    results = java(seed, schemas)
    accepted = [(sources, result["records"]) for sources, result in zip(schemas, results, strict=True) if "records" in result]
    assert len(accepted) > count / 2, [result["error"] for result in results if "error" in result][:10]

    with Registry() as registry:
        values, expected = [], []
        for index, (sources, records) in enumerate(accepted):
            # In a header, the id is never mistaken for the start of a number.
            headers = {"__value_schema_id": b"\0" + register(registry, f"case{index}", sources).to_bytes(4)}
            values += [{"value": base64.b64decode(record["payload"]), "headers": headers} for record in records]
            expected += [(sources, record["data"]) for record in records]
        (tmp_path / "password").write_text(PASSWORD)
        flags = (
            f"--schema-registry {registry.url} --schema-registry-user {USER} --schema-registry-password-file {tmp_path}/password"
        )
        done = single.nodes[0].ctl("topic", "consume", write(single, *values), "-o", "json", *flags.split(), seconds=300)

    assert done.returncode == 0, done.stderr
    for line, (sources, data) in zip(done.stdout.rstrip("\n").split("\n"), expected, strict=True):
        decoded = json.loads(line)["value_decoded"]
        assert decoded.get("data", decoded) == data, sources
