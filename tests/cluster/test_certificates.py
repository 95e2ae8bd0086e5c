"""Certificates and keys from OpenSSL are accepted, or the error has a command that converts them."""

import shlex
import shutil
import socket
import ssl
import struct
import subprocess

import pytest
import security
from cluster import Cluster, Node, until

API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)
P256 = "ec -pkeyopt ec_paramgen_curve:P-256"


@pytest.fixture(scope="module")
def node():
    with Cluster(1, security.GuardedNode) as cluster:
        yield cluster.nodes[0]


def shell(node, command):
    """Runs a command beside the certificates. Without a terminal, OpenSSL reads a password from its input."""
    options = {"cwd": node.authority.directory, "input": "secret\n", "start_new_session": True, "timeout": 60}
    done = subprocess.run(["sh", "-c", command], capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{command}\n{done.stderr}"
    return done.stdout


def issue(node, name, key=P256, options="", ca="ca"):
    """Creates NAME.pem and NAME.key. OpenSSL before 3.2 gives the certificate version 1."""
    shell(node, f"openssl req -newkey {key} -nodes -subj /CN={name} -keyout {name}.key -out {name}.csr")
    shell(node, f"openssl x509 -req -in {name}.csr -CA {ca}.pem -CAkey {ca}.key {options} -out {name}.pem")


def served_by(node, client, version=ssl.TLSVersion.TLSv1_3):
    """Returns the name in the node's certificate if the node responds to a request, and else None."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.maximum_version = False, version
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.load_verify_locations(node.authority.file)
    context.load_cert_chain(*(node.authority.directory / f"{client}.{ending}" for ending in ("pem", "key")))
    host, port = node.at(security.CERTIFIED).rsplit(":", 1)
    try:
        with context.wrap_socket(socket.create_connection((host, int(port)), 30)) as connection:
            name = connection.getpeercert()["subject"][0][0][1]
            connection.sendall(API_VERSIONS)
            return name if connection.recv(1) else None
    except ssl.SSLError, ConnectionError:
        return None


def health(node, *options):
    """Runs a command that loads these TLS options. It accepts them only if one of its addresses has https."""
    command = [node.ctl_program, "health", *options, "--admin", f"http://{node.at('admin')},https://{node.at('admin')}"]
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, env=node.environment())


def convert(node, certificate, key, cause):
    """Follows the advice of chronikctl until it can load the files."""
    files = {"pem": certificate, "key": key}

    def connect():
        paths = [str(node.authority.directory / name) for name in files.values()]
        options = ["--ca-file", node.authority.file, "--cert-file", paths[0], "--key-file", paths[1]]
        return " ".join(health(node, *options).stderr.split())

    assert cause in connect()
    for _ in files:
        if command := connect().partition(" with: ")[2]:
            shell(node, command)
            result = shlex.split(command)[-1]
            files[result[-3:]] = result
    assert not connect()


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
@pytest.mark.parametrize(
    ("key", "options", "is_accepted"),
    [
        ("rsa:2048", "", True),
        ("ed25519", "", True),
        ("ec -pkeyopt ec_paramgen_curve:P-521", "", True),
        (P256, "", True),
        ("rsa:1024", "", False),
        (P256, "-sha1", False),
    ],
)
def test_client_certificates_are_accepted_unless_they_are_weak(node, key, options, is_accepted, version):
    issue(node, "client", key, options)
    assert bool(served_by(node, "client", version)) == is_accepted


def test_a_version_1_certificate_is_served_and_chronikctl_explains_how_to_replace_it(node):
    issue(node, "old")
    if "Version: 1" not in shell(node, "openssl x509 -in old.pem -noout -text"):
        pytest.skip("this OpenSSL creates only version 3")
    for ending in ("pem", "key"):
        shutil.copy(node.authority.directory / f"old.{ending}", node.authority.directory / f"node1.{ending}")
    until(lambda: served_by(node, "old") == "old", "the node serves the certificate")
    convert(node, "old.pem", "old.key", "version 1")


@pytest.mark.parametrize(
    ("command", "certificate", "key", "cause"),
    [
        ("pkcs8 -topk8 -in own.key -passout pass:secret", "own.pem", "it's odd", "encrypted"),
        ("ec -aes256 -in own.key -passout pass:secret", "own.pem", "it's odd", "encrypted"),
        ("ec -no_public -in own.key", "own.pem", "it's odd", "public part"),
        ("pkey -outform DER -in own.key", "own.pem", "it's odd", "DER"),
        ("x509 -outform DER -in own.pem", "it's odd", "own.key", "DER"),
        ("x509 -trustout -in own.pem", "it's odd", "own.key", "trust settings"),
        ("crl2pkcs7 -nocrl -certfile own.pem", "it's odd", "own.key", "PKCS#7"),
        ("pkcs12 -export -in own.pem -inkey own.key -passout pass:secret", "it's odd", "it's odd", "PKCS#12"),
    ],
)
def test_the_suggested_command_converts_the_file(node, command, certificate, key, cause):
    node.authority.certify("own")
    shell(node, f'openssl {command} -out "it\'s odd"')
    convert(node, certificate, key, cause)


def test_a_java_keystore_with_an_entry_for_the_ca_is_converted_and_served(node):
    node.authority.certify("stored")
    passwords = "-noprompt -srcstorepass secret -deststorepass secret"
    shell(node, "openssl pkcs12 -export -in stored.pem -inkey stored.key -name localhost -passout pass:secret -out stored.p12")
    shell(node, f"keytool -importkeystore {passwords} -srckeystore stored.p12 -destkeystore stored.jks -deststoretype JKS")
    shell(node, "keytool -importcert -noprompt -keystore stored.jks -storepass secret -alias CARoot -file ca.pem")
    files = dict.fromkeys(("pem", "key"), node.authority.directory / "stored.jks")

    def advice():
        error = health(node, "--cert-file", files["pem"], "--key-file", files["key"]).stderr
        return " ".join(error.split())

    # The certificate, the key, and then the key again, because Java may omit the public part of an EC key.
    for _ in range(3):
        if command := advice().partition(" with: ")[2]:
            shell(node, command.replace("-importkeystore", f"-importkeystore {passwords}"))
            files[command[-3:]] = node.authority.directory / command.split()[-1]
    assert not advice()
    for ending, file in files.items():
        shutil.copy(file, node.authority.directory / f"node1.{ending}")
    until(lambda: served_by(node, "stored") == "stored", "the node serves the certificate")


def test_a_converted_truststore_has_only_its_own_certificates(node):
    for name in ("first", "second"):
        node.authority.certify(name)
        store = f"-storetype JKS -storepass secret -keystore {name}/trust.jks"
        shell(node, f"mkdir {name} && keytool -importcert -noprompt {store} -alias {name} -file {name}.pem")
        error = health(node, "--ca-file", node.authority.directory / name / "trust.jks").stderr
        command = " ".join(error.split()).partition(" with: ")[2]
        command = command.replace("-importkeystore", "-importkeystore -noprompt -srcstorepass secret -deststorepass secret")
        shell(node, command.replace("pkcs12 -nokeys", "pkcs12 -nokeys -passin pass:secret"))
        assert (node.authority.directory / command.split()[-1]).read_text().count("BEGIN CERTIFICATE") == 1


def test_a_p521_key_is_named_as_the_cause(node):
    issue(node, "curve", "ec -pkeyopt ec_paramgen_curve:P-521")
    own = node.authority.directory / "curve"
    error = " ".join(health(node, "--cert-file", f"{own}.pem", "--key-file", f"{own}.key").stderr.split())
    assert "a P-521 key is unsupported" in error
    shell(node, error.partition(" with: ")[2] + " -subj /CN=curve")


class PinnedNode(Node):
    """One listener has a self-signed certificate that is not a CA, and another a certificate that this one has signed."""

    services = (*Node.services, "pinned", "issued")

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.authority = security.Authority(self.directory.parent / "tls")
        extensions = "-addext basicConstraints=critical,CA:FALSE -addext subjectAltName=IP:127.0.0.1"
        listeners = []
        for name, issuer in (("pinned", ""), ("issued", "-CA pinned.pem -CAkey pinned.key")):
            own = f"-subj /CN={name} -keyout {name}.key -out {name}.pem"
            shell(self, f"openssl req -x509 -newkey {P256} -nodes {own} {extensions} {issuer}")
            stem = self.authority.directory / name
            files = {"cert_file": f"{stem}.pem", "key_file": f"{stem}.key"}
            listeners.append({"name": name, "bind": self.at(name), "tls": files})
        self.settings = {"listeners": listeners}


def test_a_pinned_certificate_authenticates_only_itself_to_a_link():
    with Cluster(1, PinnedNode) as cluster:
        source = cluster.node(1)

        def create_link(listener):
            trusted = source.authority.directory / "pinned.pem"
            done = source.ctl("link", "create", "old", "--bootstrap", source.at(listener), "--source-ca-file", trusted)
            return " ".join(done.stderr.split())

        assert "an issuer of the certificate is not a CA" in create_link("issued")
        assert "TLS handshake failed" not in create_link("pinned")
