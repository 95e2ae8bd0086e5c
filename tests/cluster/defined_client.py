"""A client that builds its requests from Kafka's message definitions, for the APIs that no Python library has."""

import contextlib
from collections.abc import Iterator

import clients
from definitions import Definitions
from transcript import Client


@contextlib.contextmanager
def connected(address: str, prefix: str) -> Iterator[Client]:
    """The names that the client invents begin with `prefix`."""
    definitions = Definitions(clients.TESTS / ".deps" / "kafka")
    client = Client(address, definitions, {}, {})
    client.common = {definitions.names[key]: range(high, high + 1) for key, (_, high) in client.connection.api_versions().items()}
    client.prefix = prefix
    with contextlib.closing(client.connection):
        client.succeed("FindCoordinator", coordinator_keys=["any"])
        yield client
