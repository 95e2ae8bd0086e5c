"""What every driver of a Kafka client has in common: the command line, and one JSON object a line out.

    DRIVER BOOTSTRAP COMMAND ARGUMENTS      (ARGUMENTS is one JSON object)

    create  topic partitions replication
    delete  topic
    topics                                        prints {topics}, all of them; confluent-kafka alone
    produce topic records acks idempotent codec   records: [{key, value}]
    feed    topic                                 sends each line of stdin as it comes, idempotently, until stdin ends
    stream  topic login                           sends each line of stdin as it comes, with the client's default settings and
                                                  without waiting; prints {error} for each record that fails
    transact topic transactions                   transactions: [{value, offset, commit}]; id and group are named as the topic;
                                                  kafka-python, aiokafka and kafkajs alone
    consume topic count group                     prints {partition, offset, key, value}; commits if group
    offset  topic partition at                    at: "earliest", "latest" or ms; prints {offset}
    join    topic group                           prints {assigned: [partition]} at each change until stdin ends

With login {authority, mechanism, user, password} among the arguments, kafkajs and franz-go speak TLS and log in. The
others do so only in `stream`.

A driver is thin: it hands the arguments to the unmodified client, and any error ends it with a non-zero code.
The same commands are spoken by kafkajs.mjs and by the Go program for franz-go. Two clients have no `feed`: kcat, which
reads its input in blocks, and franz-go.
"""

import json
import ssl
import subprocess
import sys

SECONDS = 60  # the limit of every single wait for the broker


def say(**fields):
    print(json.dumps(fields), flush=True)


def main(*commands):
    """Runs the function named by the command line as function(bootstrap, **arguments)."""
    bootstrap, name, arguments = sys.argv[1:4]
    {command.__name__: command for command in commands}[name](bootstrap, **json.loads(arguments))


def tool(command, stdin=""):
    """The standard output of a command-line client; its whole output if it failed."""
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=2 * SECONDS)
    if done.returncode:
        sys.exit(f"{' '.join(command)} ended with {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout


def librdkafka_login(login):
    return {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": login["authority"],
        "sasl.mechanism": login["mechanism"],
        "sasl.username": login["user"],
        "sasl.password": login["password"],
    }


def python_login(login):
    """The settings of kafka-python and aiokafka."""
    return {
        "security_protocol": "SASL_SSL",
        "ssl_context": ssl.create_default_context(cafile=login["authority"]),
        "sasl_mechanism": login["mechanism"],
        "sasl_plain_username": login["user"],
        "sasl_plain_password": login["password"],
    }


def too_few(got, count):
    sys.exit(f"only {got} of {count} records within {SECONDS} s")
