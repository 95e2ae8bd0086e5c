"""A Faust application that counts words in a table, and writes each new count to a topic.

BOOTSTRAP has the brokers, separated by commas. NAME is the application's id and its input topic; the output is NAME-counts.
"""

import os
from collections.abc import AsyncIterable

import faust

NAME = os.environ["NAME"]
app = faust.App(
    NAME,
    broker=[f"kafka://{address}" for address in os.environ["BOOTSTRAP"].split(",")],
    store="memory://",
    topic_partitions=2,
    topic_replication_factor=3,
    stream_recovery_delay=0,
    broker_commit_interval=0.2,
)
words = app.topic(NAME, key_serializer="raw", value_serializer="raw")
output = app.topic(f"{NAME}-counts", key_serializer="raw", value_serializer="raw")
counts = app.Table("table", default=int)


async def count(stream: AsyncIterable[bytes]) -> None:
    async for word in stream:
        counts[word.decode()] += 1
        await output.send(key=word, value=str(counts[word.decode()]).encode())


app.agent(words)(count)

if __name__ == "__main__":
    app.main()
