"""An object store that speaks S3 over HTTP, in the process of the test, and fails as it is told to.

Like S3 it takes an object as a whole or not at all: what the request says of its body must be right.
"""

import contextlib
import hashlib
import threading
import time
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from xml.etree import ElementTree
from xml.sax.saxutils import escape

BUCKET, ACCESS_KEY, SECRET_KEY = "backups", "chronik", "correct-horse"
PAGE = 100  # fewer than S3's, so that lists are read in pages


class Store:
    """Use as a context manager. `objects` are {name: (bytes, when they were written)}."""

    def __init__(self, handler=None, tls=None):
        self.handler, self.tls = handler, tls
        self.objects, self.lock = {}, threading.Lock()
        self.refuses = None  # an HTTP status for every request
        self.cuts_uploads = False  # the connection ends in the middle of a body
        self.uploads = 0  # how many were taken
        self.latency = 0  # seconds before each answer

    def __enter__(self):
        handler = type("Handler", (self.handler or Handler,), {"store": self})
        self.server = type("Server", (ThreadingHTTPServer,), {"request_queue_size": 512})(("127.0.0.1", 0), handler)
        self.server.daemon_threads = True
        if self.tls:
            self.server.socket = self.tls.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    @property
    def settings(self):
        """What a node has to be told."""
        endpoint = f"{'https' if self.tls else 'http'}://127.0.0.1:{self.server.server_port}"
        keys = {"access_key": ACCESS_KEY, "secret_key": SECRET_KEY}
        return {"object_store": {"backend": "s3", "bucket": BUCKET, "endpoint": endpoint, "prefix": "a/b"} | keys}

    def age_claims(self):
        """Lets the clusters look as if they had been silent for an hour, so that a promotion need not wait."""
        with self.lock:
            self.objects.update({name: (body, at - 3600) for name, (body, at) in self.objects.items() if "/claims/" in name})

    @contextlib.contextmanager
    def failing(self, **how):
        """Fails within as the attributes say."""
        vars(self).update(how)
        try:
            yield
        finally:
            self.refuses, self.cuts_uploads = None, False


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    store = None
    credential = f"Credential={ACCESS_KEY}/"

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def refuse(self, status, code):
        self.answer(status, f"<Error><Code>{code}</Code><Message>{code}</Message></Error>".encode())

    def serve(self):
        """(the object's name, the query, the body); None if that was answered already."""
        length = int(self.headers.get("Content-Length") or 0)
        if self.store.cuts_uploads and self.command == "PUT":
            self.rfile.read(length // 2)
            self.connection.close()
            self.close_connection = True
            return None
        body = self.rfile.read(length)
        path, _, query = self.path.partition("?")
        _, bucket, name = urllib.parse.unquote(path + "/").split("/", 2)
        if self.store.refuses:
            return self.refuse(self.store.refuses, "Refused")
        time.sleep(self.store.latency)
        if self.credential not in self.headers.get("Authorization", ""):
            return self.refuse(403, "AccessDenied")
        if bucket != BUCKET:
            return self.refuse(404, "NoSuchBucket")
        if self.credential == Handler.credential and hashlib.sha256(body).hexdigest() != self.headers["x-amz-content-sha256"]:
            return self.refuse(400, "XAmzContentSHA256Mismatch")
        return name.rstrip("/"), dict(urllib.parse.parse_qsl(query, keep_blank_values=True)), body

    def do_PUT(self):
        if asked := self.serve():
            name, _, body = asked
            with self.store.lock:
                self.store.objects[name] = (body, time.time())
                self.store.uploads += 1
            self.answer(200, ETag='"1"')

    def do_GET(self):
        if asked := self.serve():
            name, query, _ = asked
            if not name:
                return self.list(query)
            body, written = self.store.objects.get(name, (None, 0))
            if body is None:
                return self.refuse(404, "NoSuchKey")
            modified = time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(written))
            if not (wanted := self.headers.get("Range")):
                return self.answer(200, body, ETag='"1"', Last_Modified=modified)
            first, last = map(int, wanted.removeprefix("bytes=").split("-"))
            part = body[first : last + 1]
            told = f"bytes {first}-{first + len(part) - 1}/{len(body)}"
            self.answer(206, part, ETag='"1"', Last_Modified=modified, Content_Range=told)

    def list(self, query):
        """ListObjectsV2."""
        prefix, delimiter = query.get("prefix", ""), query.get("delimiter")
        after = query.get("continuation-token") or query.get("start-after") or ""
        with self.store.lock:
            found = sorted((name, *entry) for name, entry in self.store.objects.items() if name.startswith(prefix))
        folders, entries = set(), []
        for name, body, written in found:
            if delimiter and delimiter in name[len(prefix) :]:
                folders.add(prefix + name[len(prefix) :].split(delimiter)[0] + delimiter)
            elif name > after:
                entries.append((name, body, written))
        page, rest = entries[:PAGE], entries[PAGE:]
        text = "".join(
            f"<Contents><Key>{escape(name)}</Key><Size>{len(body)}</Size><ETag>1</ETag><LastModified>"
            f"{time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(written))}.000Z</LastModified></Contents>"
            for name, body, written in page
        )
        text += "".join(f"<CommonPrefixes><Prefix>{escape(name)}</Prefix></CommonPrefixes>" for name in sorted(folders))
        if rest:
            text += f"<NextContinuationToken>{escape(page[-1][0])}</NextContinuationToken>"
        self.answer(200, f"<ListBucketResult><IsTruncated>{str(bool(rest)).lower()}</IsTruncated>{text}</ListBucketResult>".encode())

    def do_POST(self):
        """DeleteObjects."""
        if asked := self.serve():
            names = [element.text for element in ElementTree.fromstring(asked[2]).iter() if element.tag.endswith("Key")]
            with self.store.lock:
                for name in names:
                    self.store.objects.pop(name, None)
            deleted = "".join(f"<Deleted><Key>{escape(name)}</Key></Deleted>" for name in names)
            self.answer(200, f"<DeleteResult>{deleted}</DeleteResult>".encode())

    def do_DELETE(self):
        """DeleteObject, which is the only deletion in Google Cloud Storage."""
        if asked := self.serve():
            with self.store.lock:
                self.store.objects.pop(asked[0], None)
            self.answer(204)
