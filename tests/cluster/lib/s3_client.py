"""A small S3 client for requests that no SDK would send. It signs as Amazon's description of Signature V4 says."""
import base64
import hashlib
import hmac
import http.client
import os
import re
import ssl
import time
import urllib.parse
import xml.etree.ElementTree as ElementTree
import zlib

UNSIGNED = "UNSIGNED-PAYLOAD"
UNSIGNED_CHUNKS = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
SIGNED_CHUNKS = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
SIGNED_TRAILER = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"


def reflected_crc(polynomial, size):
    table = list(range(256))
    for _ in range(8):
        table = [value >> 1 ^ (polynomial if value & 1 else 0) for value in table]
    ones = (1 << 8 * size) - 1

    def crc(data):
        value = ones
        for byte in data:
            value = table[(value ^ byte) & 255] ^ value >> 8
        return (value ^ ones).to_bytes(size, "big")
    return crc


CHECKSUMS = {
    "crc32": lambda data: zlib.crc32(data).to_bytes(4, "big"),
    "crc32c": reflected_crc(0x82F63B78, 4),
    "crc64nvme": reflected_crc(0x9A6C9329AC4BC9B5, 8),
    "sha1": lambda data: hashlib.sha1(data).digest(),
    "sha256": lambda data: hashlib.sha256(data).digest(),
}
assert CHECKSUMS["crc32c"](b"123456789").hex() == "e3069283" and CHECKSUMS["crc64nvme"](b"123456789").hex() == "ae8b14860a799888"


def checksum(name, data):
    return base64.b64encode(hashlib.md5(data).digest() if name == "md5" else CHECKSUMS[name](data)).decode()


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def quote(text, safe=""):
    return urllib.parse.quote(text, safe, errors="surrogateescape")


def completion(etags):
    parts = "".join(f"<Part><PartNumber>{n}</PartNumber><ETag>{etag}</ETag></Part>" for n, etag in enumerate(etags, 1))
    return f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()


class Reply:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()
        self.etag = self.headers["etag"]
        code = re.search(rb"<Code>(\w+)</Code>", self.body) if self.status >= 300 else None
        self.outcome = f"{self.status} {code[1].decode()}" if code else str(self.status)

    def texts(self, path):
        """Of the elements at a path like Contents/Key."""
        return [e.text or "" for e in ElementTree.fromstring(self.body).iterfind("/".join("{*}" + name for name in path.split("/")))]


class Request:
    """Signed when it is made. A test may then change its target, headers or body."""

    def __init__(self, client, method, path, body=b"", headers=None, query=None, form=None, skew=0):
        self.client, self.method, self.body = client, method, body
        self.time = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() + skew))
        self.scope = self.time[:8] + "/us-east-1/s3/aws4_request"
        self.key = ("AWS4" + client.secret).encode()
        for part in self.scope.split("/"):
            self.key = hmac.digest(self.key, part.encode(), "sha256")
        form = form or sha256(body)
        self.headers = {"host": client.host, "x-amz-date": self.time, "x-amz-content-sha256": form, **(headers or {})}
        query = "&".join(f"{quote(name)}={quote(str(value))}" for name, value in sorted((query or {}).items()))
        self.target = quote(path, "/") + ("?" + query if query else "")
        names = sorted(self.headers)
        lines = "".join(f"{name}:{' '.join(self.headers[name].split())}\n" for name in names)
        canonical = "\n".join([method, quote(path, "/"), query, lines, ";".join(names), form])
        self.signature = self.sign("", sha256(canonical.encode()))
        self.headers["authorization"] = (
            f"AWS4-HMAC-SHA256 Credential={client.access}/{self.scope}, SignedHeaders={';'.join(names)}, Signature={self.signature}")

    def sign(self, kind, *lines):
        return hmac.digest(self.key, "\n".join(["AWS4-HMAC-SHA256" + kind, self.time, self.scope, *lines]).encode(), "sha256").hex()

    def frame(self, data, size, trailer):
        """Sets the body to aws-chunked data. Returns the chunks."""
        is_signed = self.headers["x-amz-content-sha256"] != UNSIGNED_CHUNKS
        chunks, previous = [], self.signature
        for piece in [data[at:at + size] for at in range(0, len(data), size)] + [b""]:
            previous = self.sign("-PAYLOAD", previous, sha256(b""), sha256(piece))
            head = f"{len(piece):x}" + (f";chunk-signature={previous}" if is_signed else "")
            chunks.append(head.encode() + b"\r\n" + (piece + b"\r\n" if piece else b""))
        if trailer:
            chunks[-1] += f"{trailer}\r\n".encode()
        if trailer and is_signed:
            signature = self.sign("-TRAILER", previous, sha256(trailer.encode() + b"\n"))
            chunks[-1] += f"x-amz-trailer-signature:{signature}\r\n".encode()
        chunks[-1] += b"\r\n"
        self.body = b"".join(chunks)
        return chunks

    def begin(self, count=None, connection=None):
        """Sends the head and so many bytes of the body. Returns the connection."""
        connection = connection or self.client.connect()
        connection.putrequest(self.method, self.target, skip_host=True, skip_accept_encoding=True)
        for name, value in {"content-length": str(len(self.body)), **self.headers}.items():
            connection.putheader(name, value)
        try:
            connection.endheaders(self.body[:count])
        except (BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
            pass  # it may have been refused early
        return connection

    def send(self):
        connection = self.client.connect()
        try:
            return Reply(self.begin(None, connection).getresponse())
        finally:
            connection.close()


class Client:
    def __init__(self, url, access=None, secret=None):
        self.url, self.host = url, urllib.parse.urlsplit(url).netloc
        self.access, self.secret = access or os.environ["ACCESS_KEY"], secret or os.environ["SECRET_KEY"]
        self.tls = ssl.create_default_context(cafile=os.environ["ROOT"] + "/crt") if url.startswith("https:") else None

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection(self.host, timeout=60, context=self.tls)
        return http.client.HTTPConnection(self.host, timeout=60)

    def __call__(self, *args, **options):
        return Request(self, *args, **options).send()

    def unsigned(self, method, target, body=None, headers=None):
        connection = self.connect()
        try:
            connection.request(method, target.removeprefix(self.url), body, headers or {})
            return Reply(connection.getresponse())
        finally:
            connection.close()

    def chunked(self, path, data, form, algorithm=None, value=None, size=8192, headers=None):
        """A PUT that is not yet sent, and its chunks."""
        fields = {"content-encoding": "aws-chunked", "x-amz-decoded-content-length": str(len(data))}
        if algorithm:
            fields["x-amz-trailer"] = "x-amz-checksum-" + algorithm
        request = Request(self, "PUT", path, headers={**fields, **(headers or {})}, form=form)
        return request, request.frame(data, size, algorithm and f"x-amz-checksum-{algorithm}:{value or checksum(algorithm, data)}")
