"""Many clients log in at once, with TLS and SCRAM: login_storm.py ADDRESS CA_FILE USER PASSWORD CLIENTS.

Prints the number of clients that logged in at their first attempt. All stay connected until the last has finished."""

import concurrent.futures
import os
import resource
import ssl
import sys
import threading

import messages

TIMEOUT_SECONDS = 120


def main(address: str, ca_file: str, user: str, password: str, clients: int) -> None:
    # Real clients do not compete with the nodes for their cores.
    os.nice(19)
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    context, start = ssl.create_default_context(cafile=ca_file), threading.Barrier(clients)

    def log_in() -> messages.Connection:
        start.wait(TIMEOUT_SECONDS)
        connection = messages.Connection(address, timeout=TIMEOUT_SECONDS)
        connection.socket = context.wrap_socket(connection.socket, server_hostname="localhost")
        connection.api_versions()
        connection.log_in(user, password)
        return connection

    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        logins = [pool.submit(log_in) for _ in range(clients)]
    errors = [repr(login.exception()) for login in logins if login.exception()]
    print(*set(errors), sep="\n", file=sys.stderr)
    print(clients - len(errors))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], sys.argv[3], sys.argv[4], int(sys.argv[5]))
