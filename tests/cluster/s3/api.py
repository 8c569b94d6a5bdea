"""S3's operations, compared with a mount. Amazon's API reference says what a reply must be. Started by test_api in lib/s3.sh."""
import base64
import concurrent.futures
import contextlib
import hashlib
import io
import json
import os
import random
import re
import subprocess
import threading
import time
import unittest
from pathlib import Path

import boto3
import botocore.config
import botocore.exceptions
from s3_client import CHECKSUMS, SIGNED_CHUNKS, SIGNED_TRAILER, UNSIGNED, UNSIGNED_CHUNKS, Client, Reply, Request, checksum, completion

ROOT = Path(os.environ["ROOT"])
MOUNT = ROOT / "c/mount1"
HOME = MOUNT / "home"
MIB = 1 << 20
PART = os.urandom(5 * MIB)
IS_CURRENT = tuple(map(int, boto3.__version__.split(".")[:2])) >= (1, 36)
one, two, brief, web = (Client((ROOT / f"{name}.url").read_text().split()[1].rstrip("/")) for name in ("one", "two", "brief", "web"))


def sdk(client):
    config = botocore.config.Config(signature_version="s3v4", s3={"addressing_style": "path"}, retries={"total_max_attempts": 1})
    return boto3.client("s3", "us-east-1", endpoint_url=client.url, aws_access_key_id=client.access, aws_secret_access_key=client.secret,
                        config=config, verify=str(ROOT / "crt") if client.tls else None)


s3, other_s3 = sdk(one), sdk(two)


def dfs(*words):
    done = subprocess.run([os.environ["DFS"], *map(str, words)], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


def ask(*words):
    return dfs(*words, "--root", ROOT / "c")


def new_key(user, *options, path="/home"):
    pair = json.loads(ask("token", "create", user, "--path", path, "--s3", "--json", *options))
    return Client(one.url, pair["accessKey"], pair["secretKey"])


def at_once(calls):
    barrier = threading.Barrier(len(calls))

    def run(call):
        barrier.wait()
        return call()
    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        return list(pool.map(run, calls))


def stored_uploads():
    return os.listdir(MOUNT / ".dfs/multipart")


class InBucket(unittest.TestCase):
    """Each test has a bucket of its own."""

    def setUp(self):
        self.bucket = self._testMethodName.replace("_", "-")[5:60].strip("-")
        self.top, self.dir = "/" + self.bucket, HOME / self.bucket
        s3.create_bucket(Bucket=self.bucket)

    def at(self, key):
        return {"Bucket": self.bucket, "Key": key}

    def check(self, reply, outcome):
        self.assertEqual(reply.outcome, outcome, reply.body[:400])
        return reply

    def expect(self, outcome, method, key, *args, by=one, **options):
        return self.check(by(method, f"{self.top}/{key}", *args, **options), outcome)

    @contextlib.contextmanager
    def refused(self, outcome):
        with self.assertRaises(botocore.exceptions.ClientError) as caught:
            yield
        response = caught.exception.response
        self.assertEqual(f"{response['ResponseMetadata']['HTTPStatusCode']} {response['Error']['Code']}", outcome, response["Error"])

    def put(self, key, body=b"old", **options):
        return s3.put_object(**self.at(key), Body=body, **options)["ETag"]

    def get(self, key):
        return other_s3.get_object(**self.at(key))["Body"].read()

    def holds(self, key, data):
        self.assertTrue((self.dir / key).read_bytes() == data, f"the mount has other data in {key}")
        self.assertTrue(self.expect("200", "GET", key, by=two).body == data, f"S3 has other data in {key}")

    def names(self):
        return sorted(str(path.relative_to(self.dir)) for path in self.dir.rglob("*"))

    def keys(self, by=one, **query):
        return self.expect("200", "GET", "", by=by, query=query).texts("Contents/Key")

    def source(self, key):
        return {"x-amz-copy-source": f"{self.top}/{key}"}

    def begin(self, key, by=one):
        return self.expect("200", "POST", key, by=by, query={"uploads": ""}).texts("UploadId")[0]

    def part(self, key, upload, number, data, outcome="200", **options):
        return self.expect(outcome, "PUT", key, data, query={"uploadId": upload, "partNumber": number}, form=UNSIGNED, **options).etag

    def complete(self, outcome, key, upload, etags, **options):
        return self.expect(outcome, "POST", key, completion(etags), query={"uploadId": upload}, **options)


class Buckets(InBucket):
    def test_life_of_a_bucket(self):
        self.assertEqual(self.dir.stat().st_uid, 1500)
        other_s3.head_bucket(Bucket=self.bucket)
        self.assertIsNone(s3.get_bucket_location(Bucket=self.bucket)["LocationConstraint"])
        self.assertNotIn("Status", s3.get_bucket_versioning(Bucket=self.bucket))
        with self.refused("409 BucketAlreadyOwnedByYou"):
            s3.create_bucket(Bucket=self.bucket)
        self.put("a/b")
        with self.refused("409 BucketNotEmpty"):
            s3.delete_bucket(Bucket=self.bucket)
        self.holds("a/b", b"old")
        (self.dir / "a/b").unlink()
        other_s3.delete_bucket(Bucket=self.bucket)
        self.assertFalse(self.dir.exists())
        self.expect("404", "HEAD", "")
        for method, key in ("GET", ""), ("DELETE", ""), ("GET", "k"), ("PUT", "k"), ("DELETE", "k"):
            self.expect("404 NoSuchBucket", method, key)

    def test_buckets_are_directories(self):
        for name in "zz", "Made On A Mount", ".hidden":
            (self.dir / name).mkdir()
        (self.dir / "file").touch()
        (self.dir / "link").symlink_to("zz")
        key = new_key("1500:1500", path="/home" + self.top)
        client = sdk(key)
        client.create_bucket(Bucket="far", CreateBucketConfiguration={"LocationConstraint": "eu-west-1"}, ACL="private")
        self.assertEqual([b["Name"] for b in client.list_buckets()["Buckets"]], ["Made On A Mount", "far", "zz"])
        page = key("GET", "/", query={"max-buckets": 2})
        self.assertEqual(key("GET", "/", query={"continuation-token": page.texts("ContinuationToken")[0]}).texts("Buckets/Bucket/Name"),
                         ["zz"])
        self.check(key("GET", "/Made On A Mount"), "200")
        for name in "file", "link", ".hidden", "..", ".snap":
            self.check(key("GET", "/" + name), "404 NoSuchBucket")
        self.check(key("PUT", "/file"), "409 BucketAlreadyExists")
        for name in "ab", "Upper", "a_b", "-ab", "a..b", "x" * 64, ".dfs":
            self.check(key("PUT", "/" + name), "400 InvalidBucketName")


class Objects(InBucket):
    def test_put_and_get(self):
        for key, size in ("empty", 0), ("a b+c%20&=?#ü/日本", 1), ("d/e/f", 70_000), ("large", 4 * MIB + 1), ("line\nbreak", 9):
            etag = self.put(key, PART[:size])
            self.holds(key, PART[:size])
            head = other_s3.head_object(**self.at(key))
            status = (self.dir / key).stat()
            self.assertEqual((head["ETag"], head["ContentLength"], head["LastModified"].timestamp()), (etag, size, int(status.st_mtime)))
            self.assertEqual((status.st_uid, status.st_mode & 0o777), (1500, 0o644))
        for key in "missing", "d", "d/e/f/g", "d/e/f/":
            self.expect("404 NoSuchKey", "GET", key)
        self.assertEqual(s3.get_object_tagging(**self.at("empty"))["TagSet"], [])

    def test_the_next_read_sees_a_write(self):
        etags = set()
        for n in range(10):
            etags.add(self.put("k", b"s3 %d" % n))
            self.holds("k", b"s3 %d" % n)
            with open(self.dir / "k", "r+b") as file:
                file.write(b"fs")
            self.holds("k", b"fs %d" % n)
            etags.add(self.expect("200", "HEAD", "k").etag)
        self.assertEqual(len(etags), 20)
        (self.dir / "k").rename(self.dir / "l")
        self.expect("404 NoSuchKey", "GET", "k")
        self.assertEqual(self.keys(), ["l"])

    def test_ranges(self):
        data = PART[:1000]
        self.put("k", data)
        for text, first, end in ("0-0", 0, 1), ("10-19", 10, 20), ("990-", 990, 1000), ("-5", 995, 1000), ("900-5000", 900, 1000):
            reply = self.expect("206", "GET", "k", headers={"range": "bytes=" + text})
            self.assertEqual((reply.body, reply.headers["content-range"]), (data[first:end], f"bytes {first}-{end - 1}/1000"))
        self.expect("416 InvalidRange", "GET", "k", headers={"range": "bytes=1000-"})
        for ignored in "bytes=0-1,500-501", "nonsense":
            self.assertEqual(self.expect("200", "GET", "k", headers={"range": ignored}).body, data)
        self.assertEqual(self.expect("206", "GET", "k", query={"partNumber": 1}).body, data)
        self.expect("416 InvalidPartNumber", "GET", "k", query={"partNumber": 2})

    def test_conditions(self):
        etag = self.put("k")
        modified, early = self.expect("200", "HEAD", "k").headers["last-modified"], "Sat, 01 Jan 2000 00:00:00 GMT"
        for status, headers in [
            (200, {"if-match": etag}), (200, {"if-match": etag.strip('"')}), (412, {"if-match": '"other"'}),
            (304, {"if-none-match": etag}), (200, {"if-none-match": '"other"'}),
            (304, {"if-modified-since": modified}), (200, {"if-modified-since": early}),
            (200, {"if-unmodified-since": modified}), (412, {"if-unmodified-since": early}),
            (200, {"if-match": etag, "if-unmodified-since": early}), (304, {"if-none-match": etag, "if-modified-since": early}),
        ]:
            with self.subTest(headers):
                self.assertEqual([two(method, self.top + "/k", headers=headers).status for method in ("GET", "HEAD")], [status] * 2)
                of_source = {"x-amz-copy-source-" + name: value for name, value in headers.items()}
                self.expect("200" if status == 200 else "412 PreconditionFailed", "PUT", "copy", headers={**self.source("k"), **of_source})
        for method, headers in ("PUT", {"if-none-match": "*"}), ("PUT", {"if-match": '"other"'}), ("DELETE", {"if-match": '"other"'}):
            self.expect("412 PreconditionFailed", method, "k", headers=headers)
        self.expect("404 NoSuchKey", "PUT", "d/missing", headers={"if-match": etag})
        self.holds("k", b"old")
        etag = self.expect("200", "PUT", "k", b"new", headers={"if-match": etag}).etag
        self.expect("204", "DELETE", "k", headers={"if-match": etag})
        self.assertEqual(self.names(), ["copy"])

    def test_one_winner(self):
        for turn in range(5):
            key, condition = f"d{turn}/e/k", {"if-none-match": "*"}
            for _ in range(2):
                requests = [Request((one, two)[n % 2], "PUT", f"{self.top}/{key}", b"%d" % n, condition) for n in range(6)]
                replies = at_once([request.send for request in requests])
                outcomes = [reply.outcome for reply in replies]
                self.assertEqual(sorted(outcomes), ["200"] + ["412 PreconditionFailed"] * 5)
                self.holds(key, b"%d" % outcomes.index("200"))
                condition = {"if-match": replies[outcomes.index("200")].etag}

    def test_metadata(self):
        stored = {"ContentType": "a/b; c=d", "CacheControl": "no-cache", "ContentDisposition": 'attachment; filename="x y"',
                  "ContentEncoding": "gzip", "ContentLanguage": "de", "Metadata": {"colour": "a  b&c=%41", "empty": ""}}

        def head(key):
            return {name: value for name, value in other_s3.head_object(**self.at(key)).items() if name in stored}
        self.put("k.txt", **stored)
        self.assertEqual(head("k.txt"), stored)
        s3.copy_object(**self.at("copy"), CopySource=self.at("k.txt"))
        (self.dir / "copy").rename(self.dir / "moved")
        self.assertEqual(head("moved"), stored)
        s3.copy_object(**self.at("moved"), CopySource=self.at("moved"), MetadataDirective="REPLACE", Metadata={"n": "1"}, ContentType="x/y")
        self.assertEqual(head("moved"), {"ContentType": "x/y", "Metadata": {"n": "1"}})
        self.holds("moved", b"old")
        self.assertEqual(s3.get_object(**self.at("moved"), ResponseContentType="y/z")["ContentType"], "y/z")
        self.put("moved")
        self.assertEqual(head("moved")["Metadata"], {})
        with open(self.dir / "k.txt", "r+b") as file:
            file.write(b"new")
        voided = head("k.txt")
        self.assertEqual((voided.pop("ContentType").split(";")[0], voided), ("text/plain", {"Metadata": {}}))

    def test_copies(self):
        self.put("a b+ü?", PART)
        s3.create_bucket(Bucket="copies-too")
        result = other_s3.copy_object(Bucket="copies-too", Key="d/copy", CopySource=self.at("a b+ü?"))["CopyObjectResult"]
        self.assertEqual(result["ETag"], s3.head_object(Bucket="copies-too", Key="d/copy")["ETag"])
        with open(self.dir / "a b+ü?", "r+b") as file:
            file.write(b"changed")
        self.assertTrue((HOME / "copies-too/d/copy").read_bytes() == PART)
        self.expect("404 NoSuchKey", "PUT", "d/k", headers=self.source("missing"))
        self.expect("404 NoSuchBucket", "PUT", "d/k", headers={"x-amz-copy-source": "missing/k"})
        self.assertEqual(self.names(), ["a b+ü?"])

    def test_a_copy_keeps_the_type_and_the_holes(self):
        self.put("a.png", ContentType="image/png")
        for key in "b", "c.html":
            self.expect("200", "PUT", key, headers=self.source("a.png"))
            self.assertEqual(self.expect("200", "HEAD", key).headers["content-type"], "image/png")
        self.expect("501 NotImplemented", "PUT", "b", headers={"x-amz-checksum-crc32": "AAAAAA==", **self.source("a.png")})
        os.truncate(self.dir / "b", 1024 * MIB)
        dfs("quota", "set", self.dir, "20M")
        self.expect("200", "PUT", "sparse", headers=self.source("b"))
        self.assertEqual((self.dir / "sparse").stat().st_size, 1024 * MIB)

    def test_deletes(self):
        keys = ["a/b/c", "a/b/d", "a/e", " <&> ", "kept"]
        for key in keys:
            self.put(key)
        self.expect("204", "DELETE", "missing/key")
        self.expect("204", "DELETE", "a")
        objects = [{"Key": key} for key in keys[:4] + ["missing", "x/../kept"]] + [{"Key": "kept", "VersionId": "7"}]
        result = other_s3.delete_objects(Bucket=self.bucket, Delete={"Objects": objects})
        self.assertEqual([entry["Key"] for entry in result["Deleted"]], keys[:4] + ["missing"])
        self.assertEqual([(e["Key"], e["Code"]) for e in result["Errors"]], [("x/../kept", "InvalidArgument"), ("kept", "NotImplemented")])
        self.assertEqual(self.names(), ["kept"])
        self.assertNotIn("Deleted", s3.delete_objects(Bucket=self.bucket, Delete={"Objects": [{"Key": "kept"}], "Quiet": True}))
        self.assertEqual(self.names(), [])

    def test_folders_and_pruning(self):
        self.put("folder/", b"", Metadata={"a": "b"})
        self.assertEqual(other_s3.head_object(**self.at("folder/"))["Metadata"], {"a": "b"})
        (self.dir / "plain").mkdir()
        os.chown(self.dir / "plain", 1500, 1500)
        keys = [name + "/x/k" for name in ("folder", "implied", "mode", "plain", "quota")]
        for key in keys:
            self.put(key)
        self.assertEqual(self.keys(), ["folder/"] + keys)
        self.expect("404 NoSuchKey", "GET", "implied/")
        (self.dir / "mode").chmod(0o750)
        dfs("quota", "set", self.dir / "quota", "1G")
        for key in keys:
            self.expect("204", "DELETE", key, by=two)
        self.assertEqual(self.names(), ["folder", "mode", "plain", "quota"])
        self.put("folder/k")
        self.expect("204", "DELETE", "folder/")
        self.assertEqual(self.keys(), ["folder/k"])
        self.expect("204", "DELETE", "folder/k")
        self.assertEqual(self.names(), ["mode", "plain", "quota"])
        self.expect("400 InvalidArgument", "PUT", "full/", b"data")

    def test_puts_beside_pruning(self):
        def churn(client, key):
            return {client(method, f"{self.top}/a/b/{key}").outcome for _ in range(15) for method in ("PUT", "GET", "DELETE")}
        self.assertEqual(at_once([lambda: churn(one, "x"), lambda: churn(two, "y")]), [{"200", "204"}] * 2)
        self.assertEqual(self.keys(), [])

    def test_keys_that_are_no_paths(self):
        self.put("file")
        self.put("dir/k")
        for key in "/k", "a//b", ".", "..", "../escaped", "dir/../k", "dir/./k", "nul\0":
            for method in "PUT", "GET", "DELETE":
                with self.subTest(key=key, method=method):
                    self.assertIn(one(method, f"{self.top}/{key}").outcome, ("400 InvalidArgument", "400 InvalidRequest"))
        self.expect("400 InvalidURI", "PUT", "not\udcffutf8")
        for key in "x" * 256, "abc/" * 256 + "k":
            self.expect("400 KeyTooLongError", "PUT", key)
        for key in "file/k", "file/a/b", "file/", "dir":
            self.expect("409 KeyConflict", "PUT", key)
        self.assertEqual(self.names(), ["dir", "dir/k", "file"])
        longest = ("x" * 255 + "/") * 3 + "y" * 254 + "/z"
        self.put(longest)
        self.holds(longest, b"old")

    def test_unsupported(self):
        self.put("k")
        for name in "versioning acl policy encryption lifecycle cors tagging object-lock website replication publicAccessBlock".split():
            for method in ("PUT", "DELETE") if name == "versioning" else ("PUT", "DELETE", "GET"):
                self.expect("501 NotImplemented", method, "", query={name: ""})
        self.expect("501 NotImplemented", "GET", "", query={"versions": ""})
        for method, name in [("PUT", "acl"), ("GET", "acl"), ("PUT", "tagging"), ("DELETE", "tagging"), ("PUT", "retention"),
                             ("POST", "restore"), ("GET", "attributes"), ("GET", "versionId"), ("DELETE", "versionId")]:
            self.expect("501 NotImplemented", method, "k", query={name: "1"})
        for name, value in [("acl", "public-read"), ("grant-read", "id=1"), ("server-side-encryption", "AES256"), ("tagging", "a=b"),
                            ("server-side-encryption-customer-algorithm", "AES256"), ("storage-class", "GLACIER"),
                            ("object-lock-mode", "COMPLIANCE"), ("write-offset-bytes", "3"), ("checksum-unknown", "AAAA")]:
            self.expect("501 NotImplemented", "PUT", "k", b"new", {"x-amz-" + name: value})
            self.expect("501 NotImplemented", "POST", "k", headers={"x-amz-" + name: value}, query={"uploads": ""})
        self.holds("k", b"old")
        self.put("k", ACL="private", StorageClass="STANDARD")
        self.expect("200", "GET", "k", query={"versionId": "null"})

    def test_limits(self):
        self.put("k", Metadata={"a": "x" * 2047})
        self.expect("400 MetadataTooLarge", "PUT", "k", headers={"x-amz-meta-a": "x" * 2048})
        self.assertIn(one("PUT", self.top + "/k", headers={"padding": "x" * 200_000}).status, (400, 431))
        many = b"<Delete>" + b"<Object><Key>k</Key></Object>" * 1001 + b"</Delete>"
        entity = b'<!DOCTYPE d [<!ENTITY e "k">]><Delete><Object><Key>&e;</Key></Object></Delete>'
        for document in many, entity, b"", b"<Delete>", b"<Delete/>", b"<Other/>", b"<Delete>" + b"<a>" * 20_000:
            self.expect("400 MalformedXML", "POST", "", document, query={"delete": ""})
        upload = self.begin("k")
        # The bodies never come.
        self.expect("400 MaxMessageLengthExceeded", "POST", "", headers={"content-length": str(3 * MIB)}, query={"delete": ""})
        self.part("k", upload, 1, b"", "400 EntityTooLarge", headers={"content-length": str((5 << 30) + 1)})
        for number in 0, 10_001, "x":
            self.part("k", upload, number, b"", "400 InvalidArgument")
        self.part("k", upload, 10_000, b"")
        self.holds("k", b"old")


class Listings(InBucket):
    def pages(self, version, **options):
        """Alternates between the gateways."""
        found, position, size = [], options.pop("After"), options["MaxKeys"]
        position = {"StartAfter" if version == 2 else "Marker": position}
        for n in range(1000):
            client = (s3, other_s3)[n % 2]
            page = (client.list_objects_v2 if version == 2 else client.list_objects)(Bucket=self.bucket, **options, **position)
            keys, prefixes = [e["Key"] for e in page.get("Contents", [])], [e["Prefix"] for e in page.get("CommonPrefixes", [])]
            self.assertEqual((keys, prefixes), (sorted(keys), sorted(prefixes)))
            entries = sorted([(key, False) for key in keys] + [(prefix, True) for prefix in prefixes])
            self.assertEqual(page.get("KeyCount", len(entries)), len(entries))
            self.assertTrue(len(entries) == size if page["IsTruncated"] else len(entries) <= size)
            self.assertTrue(entries or n == 0, "the page before was not truncated")
            found += entries
            if not page["IsTruncated"]:
                return found
            position = {"ContinuationToken": page["NextContinuationToken"]} if version == 2 else {"Marker": page["NextMarker"]}
        self.fail("the listing does not end")

    def test_against_a_model(self):
        rng = random.Random(1)
        directories, files = ["a", "a-", "a.b", "b", "é"], ["a!", "a0", "a-b", "ab", "b-a", "b b", "b+", "%41", "z", "日", "😀", "\ufb01"]
        keys = {"/".join(rng.choices(directories, k=rng.randrange(4)) + [rng.choice(files)]) for _ in range(60)}
        for key in keys:
            (self.dir / key).parent.mkdir(parents=True, exist_ok=True)
            (self.dir / key).touch()
        subprocess.run(["chown", "-R", "1500", self.dir], check=True)
        for folder in "a/", "b/empty/":
            self.put(folder, b"")
            keys.add(folder)
        keys = sorted(keys)  # the order of code points is that of UTF-8

        def start():
            key = rng.choice(keys)
            return rng.choice(["", key, key[:rng.randrange(len(key))], key[:rng.randrange(3)], key[:1] + "/"])
        queries = [("", delimiter, "", 7) for delimiter in ("", "/", "-", "a", "/a", "a/", "b/a", "é", "//")]
        queries += [(prefix, "/", "", 1) for prefix in ("a", "a/", "b/", "/", "a//", "../", "missing/", "z/")]
        queries += [(start()[:4], rng.choice(["", "", "/", "/", "-", "b", "/b"]), start(), rng.choice([3, 10, 1000])) for _ in range(60)]
        for n, (prefix, delimiter, after, size) in enumerate(queries):
            model = set()
            for key in keys:
                cut = key.find(delimiter, len(prefix)) if delimiter else -1
                entry = (key, False) if cut < 0 else (key[:cut + len(delimiter)], True)
                if key.startswith(prefix) and entry[0] > after:
                    model.add(entry)
            with self.subTest(version=n % 2 + 1, prefix=prefix, delimiter=delimiter, after=after, size=size):
                self.assertEqual(self.pages(n % 2 + 1, Prefix=prefix, Delimiter=delimiter, After=after, MaxKeys=size), sorted(model))

    def test_entries(self):
        etag = self.put("k", b"12345")
        os.mkfifo(self.dir / "pipe")
        (self.dir / "empty").mkdir()
        (entry,) = s3.list_objects_v2(Bucket=self.bucket, FetchOwner=True)["Contents"]
        self.assertEqual((entry["Key"], entry["ETag"], entry["Size"], entry["Owner"]["ID"]), ("k", etag, 5, "1500"))
        self.assertEqual(entry["LastModified"], s3.head_object(**self.at("k"))["LastModified"])
        self.expect("404 NoSuchKey", "GET", "pipe")
        (self.dir / "latin\udce9").touch()
        self.assertEqual(self.keys(), ["k"])
        self.assertEqual(self.keys(**{"encoding-type": "url"}), ["k", "latin%E9"])
        self.assertEqual(self.keys(**{"max-keys": 0}), [])
        for query in {"max-keys": -1}, {"encoding-type": "x"}, {"list-type": 2, "continuation-token": "x"}:
            self.expect("400 InvalidArgument", "GET", "", query=query)

    def test_a_sorted_directory_is_not_stale(self):
        for n in range(1100):
            (self.dir / f"k{n}").touch()
        stamp = self.dir.stat().st_mtime_ns
        for n in range(5):
            self.assertEqual(self.keys(prefix="new"), [f"new{old}" for old in range(n)])
            (self.dir / f"new{n}").touch()
            os.utime(self.dir, ns=(stamp, stamp))

    def test_a_page_has_1000_keys(self):
        names = [f"{n:04}" for n in range(1003)]
        for name in names:
            (self.dir / name).touch()
        self.assertEqual(self.keys(**{"max-keys": 5000}), names[:1000])
        (self.dir / "1001").rename(self.dir / "1003")
        self.assertEqual(self.keys(marker="0999"), ["1000", "1002", "1003"])


class Multipart(InBucket):
    def test_across_gateways(self):
        self.put("source", PART + b"tail")
        upload = {**self.at("d/k"), "UploadId": s3.create_multipart_upload(**self.at("d/k"), Metadata={"a": "b"})["UploadId"]}
        etags = {9: other_s3.upload_part(**upload, PartNumber=9, Body=b"last")["ETag"]}
        s3.upload_part(**upload, PartNumber=1, Body=b"replaced")
        s3.upload_part(**upload, PartNumber=5, Body=b"left out")
        etags[1] = other_s3.upload_part(**upload, PartNumber=1, Body=PART + b"!")["ETag"]
        etags[2] = s3.upload_part_copy(**upload, PartNumber=2, CopySource=self.at("source"),
                                       CopySourceRange=f"bytes=3-{len(PART) + 2}")["CopyPartResult"]["ETag"]
        self.assertEqual(etags[9], f'"{hashlib.md5(b"last").hexdigest()}"')
        pages = other_s3.get_paginator("list_parts").paginate(**upload, MaxParts=3)
        self.assertEqual([[(p["PartNumber"], p["Size"]) for p in page["Parts"]] for page in pages],
                         [[(1, len(PART) + 1), (2, len(PART)), (5, 8)], [(9, 4)]])
        self.assertEqual(self.names(), ["source"])
        chosen = {"Parts": [{"PartNumber": n, "ETag": etags[n]} for n in sorted(etags)]}
        results = {client.complete_multipart_upload(**upload, MultipartUpload=chosen)["ETag"] for client in (other_s3, s3)}
        head = s3.head_object(**self.at("d/k"))
        self.assertEqual((results, head["Metadata"]), ({head["ETag"]}, {"a": "b"}))
        self.holds("d/k", PART + b"!" + PART[3:] + b"tai" + b"last")
        self.assertEqual((self.dir / "d/k").stat().st_uid, 1500)
        self.assertNotIn(upload["UploadId"], stored_uploads())
        self.put("d/k", b"later")
        with self.refused("404 NoSuchUpload"):
            s3.complete_multipart_upload(**upload, MultipartUpload=chosen)
        self.holds("d/k", b"later")

    def test_managed_transfers(self):
        data = PART * 2 + b"end"
        s3.upload_fileobj(io.BytesIO(data), self.bucket, "k")
        other_s3.copy(self.at("k"), self.bucket, "copy")
        fetched = io.BytesIO()
        s3.download_fileobj(self.bucket, "copy", fetched)
        self.assertTrue(fetched.getvalue() == data)
        self.holds("k", data)

    def test_wrong_completions(self):
        self.put("k")
        upload = self.begin("k")
        etags = [self.part("k", upload, n, b"small") for n in (1, 2)]
        self.part("k", upload, 1, b"wrong", "400 BadDigest", headers={"content-md5": checksum("md5", b"right")})
        self.complete("400 EntityTooSmall", "k", upload, etags)
        self.complete("400 InvalidPart", "k", upload, ['"0123"'])
        self.complete("400 MalformedXML", "k", upload, [])
        self.expect("400 InvalidPartOrder", "POST", "k", completion(etags).replace(b">1<", b">3<"), query={"uploadId": upload})
        self.complete("404 NoSuchUpload", "other", upload, etags[:1])
        self.complete("412 PreconditionFailed", "k", upload, etags[:1], headers={"if-none-match": "*"})
        whole = {"x-amz-checksum-type": "FULL_OBJECT", "x-amz-checksum-crc32": checksum("crc32", b"other")}
        self.complete("400 BadDigest", "k", upload, etags[:1], headers=whole)
        self.holds("k", b"old")
        right = {**whole, "x-amz-checksum-crc32": checksum("crc32", b"small")}
        for _ in range(2):
            self.complete("200", "k", upload, etags[:1], headers=right)
        self.complete("404 NoSuchUpload", "k", upload, etags, headers=right)
        for other in whole, {**right, "x-amz-mp-object-size": "4"}:
            self.complete("404 NoSuchUpload", "k", upload, etags[:1], headers=other)
        self.holds("k", b"small")

    def test_completions_race(self):
        def completing(client, key, upload, data):
            body = completion([self.part(key, upload, 1, data)])
            return Request(client, "POST", f"{self.top}/{key}", body, {"if-none-match": "*"}, {"uploadId": upload}).send
        replies = at_once([completing(client, "k", self.begin("k"), client.url.encode()) for client in (one, two)])
        self.assertEqual(sorted(reply.status for reply in replies), [200, 412])
        self.holds("k", (one if replies[0].status == 200 else two).url.encode())
        upload = self.begin("same")
        replies = at_once([completing(client, "same", upload, b"data") for client in (one, two)])
        self.assertEqual(*(self.check(reply, "200").texts("ETag") for reply in replies))

    def test_listing_and_aborting(self):
        uploads = [(key, self.begin(key)) for key in ("a/x", "a/y", "b", "b", "c")]
        pages = other_s3.get_paginator("list_multipart_uploads").paginate(Bucket=self.bucket, MaxUploads=1)
        self.assertEqual([(u["Key"], u["UploadId"]) for page in pages for u in page["Uploads"]], uploads)
        page = s3.list_multipart_uploads(Bucket=self.bucket, Delimiter="/")
        self.assertEqual((page["CommonPrefixes"], len(page["Uploads"])), ([{"Prefix": "a/"}], 3))
        self.assertEqual(len(s3.list_multipart_uploads(Bucket=self.bucket, Prefix="a/")["Uploads"]), 2)
        for key, upload in uploads:
            etag = self.part(key, upload, 1, b"data")
            other_s3.abort_multipart_upload(**self.at(key), UploadId=upload)
            self.assertNotIn(upload, stored_uploads())
        for gone in upload, "../tokens", "":
            self.part("c", gone, 1, b"", "404 NoSuchUpload")
            self.complete("404 NoSuchUpload", "c", gone, [etag])
            for method in "GET", "DELETE":
                self.expect("404 NoSuchUpload", method, "c", query={"uploadId": gone})
        self.assertEqual(self.names(), [])

    def test_uploads_end_with_their_bucket(self):
        upload = self.begin("k")
        self.part("k", upload, 1, PART)
        self.assertIn(upload, stored_uploads())
        late = Request(one, "PUT", self.top + "/d/late", b"xx", form=UNSIGNED).begin(1)
        s3.delete_bucket(Bucket=self.bucket)
        self.assertNotIn(upload, stored_uploads())
        late.send(b"x")
        self.check(Reply(late.getresponse()), "404 NoSuchBucket")

    def test_expiry(self):
        lasting, abandoned = self.begin("k"), self.begin("k", by=brief)
        self.part("k", abandoned, 1, b"data")
        deadline = time.monotonic() + 30
        while abandoned in stored_uploads():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.1)
        self.part("k", abandoned, 2, b"", "404 NoSuchUpload")
        self.complete("200", "k", lasting, [self.part("k", lasting, 1, b"data", by=brief)])


class Signatures(InBucket):
    DATA = PART[:20_000]

    def rejects(self, outcome, make):
        """make(path) returns a request. It must neither replace an object nor leave a directory."""
        if not (self.dir / "kept").exists():
            self.put("kept")
        for key in "kept", "new/dir/k":
            self.check(make(f"{self.top}/{key}").send(), outcome)
        self.holds("kept", b"old")
        self.assertEqual(self.names(), ["kept"])

    def test_right_bodies(self):
        forms = [(SIGNED_CHUNKS, None)] + [(form, name) for form in (SIGNED_TRAILER, UNSIGNED_CHUNKS) for name in CHECKSUMS]
        for form, name in forms:
            for data in self.DATA, b"":
                with self.subTest(form=form, checksum=name, size=len(data)):
                    reply = self.check(one.chunked(self.top + "/k", data, form, name)[0].send(), "200")
                    self.assertEqual(reply.headers[f"x-amz-checksum-{name}"], name and checksum(name, data))
                    self.holds("k", data)
        self.assertIsNone(self.expect("200", "HEAD", "k").headers["content-encoding"])
        for size in 65_537, 3 * MIB:
            self.check(one.chunked(f"{self.top}/{size}", PART, SIGNED_TRAILER, "crc32", size=size)[0].send(), "200")
            self.holds(str(size), PART)
        for name in CHECKSUMS:
            self.expect("200", "PUT", "k", self.DATA, {"x-amz-checksum-" + name: checksum(name, self.DATA)}, form=UNSIGNED)
        self.holds("k", self.DATA)

    def test_checksums_of_the_sdk(self):
        forms = []

        def note(request, **_):
            forms.append(request.headers["X-Amz-Content-SHA256"])
        client = sdk(one)
        client.meta.events.register("before-send.s3.PutObject", note)
        for name in ["CRC32", "SHA1", "SHA256"] + (["CRC32C", "CRC64NVME", None] if IS_CURRENT else []):
            options = {"ChecksumAlgorithm": name} if name else {}
            client.put_object(**self.at(f"put{name}"), Body=PART, **options)
            self.holds(f"put{name}", PART)
            client.upload_fileobj(io.BytesIO(PART * 2), self.bucket, f"parts{name}", options)
            self.holds(f"parts{name}", PART * 2)
        if one.tls:
            self.assertEqual(set(forms), {UNSIGNED_CHUNKS.encode()})

    def test_wrong_checksums(self):
        for name in CHECKSUMS:
            wrong = checksum(name, b"other")
            self.rejects("400 BadDigest", lambda path: Request(one, "PUT", path, self.DATA, {"x-amz-checksum-" + name: wrong}))
            for form in SIGNED_TRAILER, UNSIGNED_CHUNKS:
                self.rejects("400 BadDigest", lambda path: one.chunked(path, self.DATA, form, name, wrong)[0])
        self.rejects("400 BadDigest", lambda path: Request(one, "PUT", path, self.DATA, {"content-md5": checksum("md5", b"")}))
        self.rejects("400 InvalidDigest", lambda path: Request(one, "PUT", path, self.DATA, {"content-md5": "short"}))
        for data in self.DATA, b"":
            self.rejects("400 XAmzContentSHA256Mismatch", lambda path: Request(one, "PUT", path, data, form="0" * 64))

    def test_wrong_chunks(self):
        def changed(form, change, **options):
            def make(path):
                request, chunks = one.chunked(path, self.DATA, form, None if form == SIGNED_CHUNKS else "crc32", **options)
                request.body = b"".join(change(*chunks))
                return request
            return make
        mismatch = "403 SignatureDoesNotMatch"
        for form in SIGNED_CHUNKS, SIGNED_TRAILER:
            self.rejects(mismatch, changed(form, lambda a, b, c, end: [b, a, c, end]))
            self.rejects(mismatch, changed(form, lambda a, b, c, end: [a, b, end]))
            self.rejects(mismatch, changed(form, lambda a, b, c, end: [a, b, c[:-10] + b"12345678\r\n", end]))
        for signature in b"", b"x-amz-trailer-signature:" + b"0" * 64:
            self.rejects(mismatch, changed(SIGNED_TRAILER, lambda *c: [*c[:3], re.sub(b"x-amz-trailer-signature:\\w+", signature, c[3])]))
        for form in SIGNED_CHUNKS, SIGNED_TRAILER, UNSIGNED_CHUNKS:
            self.rejects("400 IncompleteBody", changed(form, lambda *chunks: chunks[:3]))
            self.rejects("400 InvalidRequest", changed(form, lambda *chunks: [b"zz\r\n", *chunks]))
            for length in "19999", "20001":
                self.rejects("400 IncompleteBody", changed(form, lambda *chunks: chunks, headers={"x-amz-decoded-content-length": length}))
        self.rejects("400 BadDigest", changed(UNSIGNED_CHUNKS, lambda *chunks: [*chunks[:3], b"0\r\n\r\n"]))
        self.rejects("501 NotImplemented", lambda path: Request(one, "PUT", path, form="STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD"))

    def test_cut_uploads(self):
        self.put("kept")
        upload = self.begin("kept")
        requests = [Request(one, "PUT", self.top + "/kept", PART, query={"uploadId": upload, "partNumber": 1}, form=UNSIGNED)]
        for path in self.top + "/kept", self.top + "/new/dir/k":
            requests += [Request(one, "PUT", path, PART, form=UNSIGNED), one.chunked(path, PART, UNSIGNED_CHUNKS, "crc32")[0]]
        connections = [request.begin(-40) for request in requests]
        for _ in range(2):
            self.holds("kept", b"old")
            self.assertEqual(self.names(), ["kept"])
            self.assertEqual(self.expect("200", "GET", "kept", query={"uploadId": upload}).texts("Part"), [])
            while connections:
                connections.pop().close()
                time.sleep(0.1)

    def test_wrong_signatures(self):
        def changed(**headers):
            def make(path):
                request = Request(one, "PUT", path, b"new", {"x-amz-meta-a": "signed"})
                request.headers.update({name.replace("_", "-"): value for name, value in headers.items()})
                return request
            return make
        self.rejects("403 SignatureDoesNotMatch", changed(x_amz_meta_a="changed"))
        self.rejects("403 SignatureDoesNotMatch", changed(x_amz_content_sha256=UNSIGNED))
        self.rejects("403 AccessDenied", changed(x_amz_meta_b="added"))
        self.rejects("400 InvalidRequest", changed(authorization=f"AWS {one.access}:c2lnbmF0dXJl"))
        self.rejects("403 SignatureDoesNotMatch", lambda path: Request(Client(one.url, secret="wrong"), "PUT", path))
        for access in "0" * 24, "AKIAUNKNOWN":
            self.rejects("403 InvalidAccessKeyId", lambda path: Request(Client(one.url, access), "PUT", path))
        for skew in -1000, 1000:
            self.rejects("403 RequestTimeTooSkewed", lambda path: Request(one, "PUT", path, skew=skew))
            self.expect("200", "GET", "kept", skew=skew * 0.8)
        self.check(one.unsigned("GET", self.top + "/kept"), "403 AccessDenied")

    def test_presigned_urls(self):
        def url(operation, seconds=60):
            return s3.generate_presigned_url(operation, self.at("a b/ü+"), seconds)
        short = url("get_object", 1)
        self.check(one.unsigned("PUT", url("put_object"), b"data"), "200")
        self.holds("a b/ü+", b"data")
        self.assertEqual(one.unsigned("GET", url("get_object")).body, b"data")
        self.check(one.unsigned("DELETE", url("get_object")), "403 SignatureDoesNotMatch")
        for old, new in ("Expires=60", "Expires=61"), ("/a%20b/", "/other/"):
            self.check(one.unsigned("GET", url("get_object").replace(old, new)), "403 SignatureDoesNotMatch")
        self.check(one.unsigned("PUT", url("put_object"), headers=self.source("other")), "403 AccessDenied")
        self.check(one.unsigned("GET", url("get_object", 604_801)), "400 AuthorizationQueryParametersError")
        time.sleep(2)
        self.check(one.unsigned("GET", short), "403 AccessDenied")

    def test_the_printed_configuration(self):
        text = ask("token", "create", "1500:1500", "--path", "/home", "--s3")
        (Path.home() / ".aws").mkdir()
        (Path.home() / ".aws/config").write_text(re.sub("(?m)^endpoint_url = .*", "endpoint_url = " + one.url, text))
        client = boto3.Session(profile_name="dfs").client(
            "s3", endpoint_url=None if IS_CURRENT else one.url, verify=str(ROOT / "crt") if one.tls else None)
        self.assertEqual(client.meta.endpoint_url, one.url)
        client.put_object(**self.at("k"), Body=b"data")
        self.assertEqual(one.unsigned("GET", client.generate_presigned_url("get_object", self.at("k"))).body, b"data")


class Rights(InBucket):
    DENIED = "403 AccessDenied"

    def cannot_write(self, key):
        for method, name, options in [("PUT", "k", {}), ("PUT", "d/new", {}), ("PUT", "folder/", {}), ("DELETE", "k", {}),
                                      ("PUT", "copy", {"headers": self.source("k")}), ("POST", "k", {"query": {"uploads": ""}})]:
            self.expect(self.DENIED, method, name, by=key, **options)
        self.check(key("PUT", "/forbidden"), self.DENIED)
        reply = key("POST", self.top, b"<Delete><Object><Key>k</Key></Object></Delete>", query={"delete": ""})
        self.assertIn(b"<Code>AccessDenied</Code>", reply.body)
        self.assertEqual(self.expect("200", "GET", "k", by=key).body, b"old")
        self.assertEqual(self.names(), ["k"])

    def test_unix_rights(self):
        self.put("k")
        stranger = new_key("1501:1501")
        self.cannot_write(stranger)
        self.put("closed/k")
        (self.dir / "closed").chmod(0o700)
        os.chown(self.dir / "k", 0, 1600)
        (self.dir / "k").chmod(0o640)
        self.assertEqual(self.get("k"), b"old")
        self.dir.chmod(0o777)
        for key in "k", "closed/k", "closed/missing":
            self.expect(self.DENIED, "GET", key, by=stranger)
            self.expect(self.DENIED, "PUT", "copy", by=stranger, headers=self.source(key))
        self.assertEqual((self.keys(), self.keys(stranger)), (["closed/k", "k"], ["k"]))
        self.expect(self.DENIED, "GET", "", by=stranger, query={"prefix": "closed/"})
        upload = self.begin("mine")
        self.part("mine", upload, 1, b"", "404 NoSuchUpload", by=stranger)
        self.expect("404 NoSuchUpload", "DELETE", "mine", by=stranger, query={"uploadId": upload})
        self.assertEqual(self.expect("200", "GET", "", by=stranger, query={"uploads": ""}).texts("Upload"), [])
        self.dir.chmod(0o700)
        self.expect("403", "HEAD", "", by=stranger)

    def test_read_only_keys(self):
        self.put("k")
        self.cannot_write(new_key("1500:1500", "--read-only"))

    def test_revoked_keys(self):
        key = new_key("1500:1500")
        clients = key, Client(two.url, key.access, key.secret)
        for client in clients:
            self.expect("200", "PUT", "k", b"old", by=client)
        request = Request(key, "PUT", self.top + "/k", b"new")
        with contextlib.closing(request.begin(-1)) as connection:
            time.sleep(0.2)
            ask("token", "revoke", key.access)
            connection.send(request.body[-1:])
            self.assertEqual(Reply(connection.getresponse()).status, 403)
        for client in clients:
            self.expect("403 InvalidAccessKeyId", "GET", "k", by=client)
        self.holds("k", b"old")

    def test_secrets(self):
        token = ask("token", "create", "1500:1500", "--path", "/home").strip()

        def status(word, path="/"):
            basic = "Basic " + base64.b64encode(b":" + word.encode()).decode()
            return {web.unsigned("GET", path, headers={"Authorization": value}).status for value in (basic, "Bearer " + word)}
        self.assertEqual([status(word) for word in (token, one.access, one.secret)], [{200}, {401}, {401}])
        self.expect("403 InvalidAccessKeyId", "GET", "", by=Client(one.url, hashlib.sha256(token.encode()).hexdigest()[:24], token))
        self.assertNotIn(one.secret, ask("token", "ls") + ask("token", "ls", "--json"))
        logs = "".join(log.read_text(errors="replace") for log in ROOT.glob("c/log/name*.log"))
        self.assertRegex(logs, "audit: .*" + one.access[:12])
        (record,) = (MOUNT / ".dfs/keys").glob(one.access + "*")
        for command in ["cat"], ["getfattr", "-d", "-m", "-"], ["readlink"]:
            said = subprocess.run([*command, record], user=1500, group=1500, extra_groups=[], capture_output=True)
            self.assertNotIn(one.secret.encode(), said.stdout)
            self.assertNotEqual(said.returncode, 0)
        with self.assertRaisesRegex(AssertionError, "root access"):
            new_key("0:0")
        root = new_key("1500:1500", path="/")
        self.assertEqual(root("GET", "/").texts("Buckets/Bucket/Name"), ["home"])
        self.check(root("GET", "/.dfs/keys/" + record.name), "404 NoSuchBucket")
        self.check(root("PUT", f"/home{self.top}/k", headers={"x-amz-copy-source": "/.dfs/keys/" + record.name}), "404 NoSuchBucket")
        self.assertLessEqual(status(ask("token", "create", "1500:1500").strip(), "/.dfs/keys/" + record.name), {403, 404})

    def test_links_stay_in_the_bucket(self):
        s3.create_bucket(Bucket="beside")
        s3.put_object(Bucket="beside", Key="k", Body=b"outside")
        self.put("k")
        for name, target in ("in", "k"), ("up", "../beside/k"), ("dir", "../beside"), ("absolute", HOME / "beside/k"), ("loop", "loop"):
            (self.dir / name).symlink_to(target)
        self.holds("in", b"old")
        self.assertEqual(self.keys(), ["in", "k"])
        self.assertNotIn(b"<Key>", one("GET", self.top, query={"prefix": "dir/"}).body)
        for key in "up", "dir/k", "absolute", "loop":
            with self.subTest(key):
                for reply in one("GET", f"{self.top}/{key}"), one("PUT", self.top + "/copy", headers=self.source(key)):
                    self.assertEqual(reply.status // 100, 4, reply.body)
        self.expect("400 InvalidArgument", "PUT", "copy", headers=self.source("../beside/k"))
        for method in "PUT", "DELETE":
            for key in "up", "dir/k", "dir/new", "dir/d/new", "absolute":
                self.assertLess(one(method, f"{self.top}/{key}").status, 500)
        self.assertEqual([(path.name, path.read_bytes()) for path in (HOME / "beside").iterdir()], [("k", b"outside")])

    def test_changes_follow_no_link(self):
        """Or a move, which is a copy and a delete, would lose the object."""
        etag = self.put("d/report", b"report")
        for name, target in ("latest", "d/report"), ("second", "d/report"), ("third", "d/report"), ("alias", "d"), ("past", ".snap"):
            (self.dir / name).symlink_to(target)
        for key in "alias/report", "alias/new/k", "past/k":
            self.expect("409 KeyConflict", "PUT", key, headers=self.source("d/report"))
            self.expect("409 KeyConflict", "POST", key, query={"uploads": ""})
            self.expect("409 KeyConflict", "DELETE", key)
        self.expect("409 KeyConflict", "PUT", "alias")
        self.expect("204", "DELETE", "alias")
        self.expect("412 PreconditionFailed", "PUT", "latest", headers={"if-none-match": "*"})
        self.expect("412 PreconditionFailed", "DELETE", "second", headers={"if-match": "other"})
        self.expect("204", "DELETE", "second", headers={"if-match": etag})
        self.expect("200", "PUT", "latest", headers={"if-match": etag, **self.source("d/report")})
        self.expect("204", "DELETE", "d/report")
        self.holds("latest", b"report")
        self.put("third", b"new")
        self.assertEqual({path.name: path.is_symlink() for path in self.dir.iterdir()},
                         {"alias": True, "past": True, "latest": False, "third": False})

    def test_history(self):
        self.put("d/k")
        dfs("snapshot", "create", self.dir, "then")
        self.put("d/k", b"new")
        (self.dir / "link").symlink_to(".snap/then/d/k")
        limited = new_key("1500:1500", "--no-history")
        for key in ".snap/then/d/k", "d/.snap/then/k", "link":
            self.assertEqual(self.get(key), b"old")
            self.expect("404 NoSuchKey", "GET", key, by=limited)
            self.expect("404 NoSuchKey", "PUT", "copy", by=limited, headers=self.source(key))
        for key in ".snap/then/d/k", "d/.snap/then/k":
            self.expect(self.DENIED, "PUT", key)
        self.expect(self.DENIED, "DELETE", ".snap/then/d/k")
        self.expect(self.DENIED, "PUT", "d/.snap/new", by=limited)
        self.assertEqual((self.keys(), self.keys(limited)), (["d/k", "link"], ["d/k"]))
        self.assertEqual((self.keys(prefix=".snap/then/"), self.keys(limited, prefix=".snap/then/")), ([".snap/then/d/k"], []))
        self.put("link", b"in place of the link")
        self.expect("200", "PUT", "d/k", headers=self.source(".snap/then/d/k"))
        self.holds("d/k", b"old")

    def test_the_trash(self):
        dfs("keep", self.dir, "--min-age", "0s")
        self.put("d/k")
        before = f"@{time.time():.6f}"
        self.expect("204", "DELETE", "d/k")
        self.assertEqual((self.dir / ".snap" / before / "d/k").read_bytes(), b"old")
        self.assertEqual(self.get(f".snap/{before}/d/k"), b"old")

    def test_quotas(self):
        over = "507 QuotaExceeded"
        s3.create_bucket(Bucket="unlimited")
        s3.put_object(Bucket="unlimited", Key="k", Body=PART * 2)
        self.put("k")
        dfs("quota", "set", self.dir, "8M")
        for key in "k", "d/new":
            self.expect(over, "PUT", key, headers={"content-length": str(9 * MIB)}, form=UNSIGNED)
            self.expect(over, "PUT", key, headers={"x-amz-copy-source": "unlimited/k"})
        first, second = self.begin("d/first"), self.begin("second")
        etag = self.part("d/first", first, 1, PART)
        for key, upload in ("d/first", first), ("second", second):
            self.part(key, upload, 2, b"", over, by=two, headers={"content-length": str(len(PART))})
        half = {"x-amz-copy-source": "unlimited/k", "x-amz-copy-source-range": "bytes=0-4999999"}
        self.part("second", second, 2, b"", over, headers=half)
        self.put("rival", PART)
        self.complete(over, "d/first", first, [etag])
        self.assertEqual(self.names(), ["k", "rival"])
        self.expect("204", "DELETE", "rival")
        self.complete("200", "d/first", first, [etag])
        self.holds("d/first", PART)
        self.holds("k", b"old")

    def test_load_limits(self):
        self.dir.chmod(0o777)
        slow = new_key("1502:1502")
        ask("limit", "set", "--user", "1502", "--write", "2M")
        self.addCleanup(ask, "limit", "rm", "--user", "1502")
        upload, deadline = self.begin("k", by=slow), time.monotonic() + 30
        while True:  # until the gateway has heard of the limit
            start = time.monotonic()
            self.part("k", upload, 1, PART, by=slow)
            self.expect("200", "PUT", "small", b"x", by=slow)
            if time.monotonic() - start > 1.2:
                break
            self.assertLess(start, deadline)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
