"""Records what a released commit promises: `tests/compat/record.sh COMMIT [data] [interface]`, by default both.

data       releases/COMMIT.tar.xz: data directories and an archive that the commit's server has written
interface  releases/COMMIT.txt: commands, routes, JSON fields, settings, variables, metrics and Kafka APIs
"""

import argparse
import re

import builds
import interface
import stored
from command_facts import output_facts


def record_interface(commit: str, build: builds.Build) -> None:
    """Output counts as a fact only if each of several clusters shows it each time.

    The optional fields of the admin API depend on the state of a cluster, so they are facts of its routes alone."""
    rounds = []
    for _ in range(3):
        with interface.sample_cluster(build) as cluster:
            declared = interface.declared_facts(build, cluster)
            stored.wait_archived(cluster, interface.FULL, interface.FULL.read(cluster))
            rounds += [declared | set(output_facts(cluster)) for _ in range(2)]
            schemas = cluster.request("/admin/v1/openapi.json")["components"]["schemas"].values()
    optional = {name for schema in schemas for name in schema.get("properties", {}) if name not in schema.get("required", [])}
    unstable = re.compile(rf"output [^*].*: \$\.({'|'.join(optional)}) is ")
    # A drain is blocked if a partition with one replica happens to be on the node, and doctor has remedies only for warnings.
    by_chance = ("output node drain 2 --dry-run: exits", "output *doctor: $.checks[].remedy")
    kept = sorted(fact for fact in set.intersection(*rounds) if not unstable.match(fact) and not fact.startswith(by_chance))
    (stored.FOLDER / f"{commit}.txt").write_text("".join(f"{fact}\n" for fact in kept))


def main() -> None:
    parts = {"data": stored.record, "interface": record_interface}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", choices=stored.SAMPLES)
    parser.add_argument("parts", nargs="*", default=list(parts))
    arguments = parser.parse_args()
    if unknown := set(arguments.parts) - set(parts):
        parser.error(f"unknown parts {sorted(unknown)}; choose from {', '.join(parts)}")
    build = builds.build(arguments.commit)
    for part in arguments.parts:
        parts[part](arguments.commit, build)


if __name__ == "__main__":
    main()
