"""model.py SEED ROUNDS: each key is a register. Workers record when each of their reads and writes began and ended.

A version is known by its size, which no other has; 0 is a missing key. A write without an answer may take effect until its
round ends. Then both gateways and the mount must agree on every key.
"""
import concurrent.futures
import contextlib
import dataclasses
import http.client
import itertools
import json
import math
import os
import random
import subprocess
import sys
import threading
import time
from pathlib import Path

from s3_client import SIGNED_CHUNKS, UNSIGNED, UNSIGNED_CHUNKS, Client, completion

ROOT = Path(os.environ["ROOT"])
HOME = ROOT / "c/mount1/home"
KEYS = ["a", "b", "d/a", "d/e/a", "f/g/a"]
PART_BYTES = 5 << 20
UPLOAD_LIFE = 45
WORKERS = 4
now = time.monotonic


def dfs(*words):
    return [os.environ["DFS"], *words, "--root", str(ROOT / "c")]


def contents(version):
    return (random.Random(version).randbytes(4099) * (version // 4099 + 1))[:version]


class Unanswered(Exception):
    pass


class Gateway:
    def __init__(self, name):
        self.log, self.deaths, self.is_up = ROOT / f"c/log/{name}.log", 0, False
        self.start()

    def start(self):
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(dfs("serve", "s3", "--listen", "127.0.0.1:0", "--keep-uploads", f"{UPLOAD_LIFE}s"),
                                            stdout=subprocess.PIPE, stderr=log, text=True)
        self.client, self.is_up = Client(self.process.stdout.readline().split()[1].rstrip("/")), True

    def kill(self):
        assert self.process.poll() is None, "a gateway has ended by itself"
        self.is_up, self.deaths = False, self.deaths + 1
        self.process.kill()
        self.process.communicate()

    def send(self, outcomes, make):
        deaths = self.deaths
        if not self.is_up:
            raise Unanswered
        try:
            reply = make(self.client)
        except http.client.IncompleteRead:  # a download may be cut off if its object changes
            raise Unanswered from None
        except (OSError, http.client.HTTPException):
            assert self.deaths != deaths, "a living gateway has dropped a request"
            raise Unanswered from None
        if reply.status == 503:
            raise Unanswered
        assert reply.outcome in outcomes, (reply.outcome, outcomes, reply.body[:400])
        return reply

    def __call__(self, outcomes, *args, **options):
        return self.send(outcomes, lambda client: client(*args, **options))


@dataclasses.dataclass
class Access:
    how: str
    version: int
    began: float
    ended: float = math.inf


class Register:
    def __init__(self, key, version):
        self.key, self.path, self.file = key, "/model/" + key, HOME / "model" / key
        self.writes, self.reads = [Access("at first", version, -2, -1)], []
        self.etags, self.replaced, self.last_etag = {}, [], None

    @contextlib.contextmanager
    def writing(self, how, version):
        write = Access(how, version, now())
        self.writes.append(write)
        yield write
        write.ended = now()

    def refused(self, write):
        write.began = math.inf  # no read may see it

    def saw(self, how, version, began, etag=None):
        self.reads.append(Access(how, version, began, now()))
        self.tagged(version, etag)

    def tagged(self, version, etag):
        if etag:
            assert self.etags.setdefault(etag, version) == version, f"two versions of {self.key} have the ETag {etag}"
            self.last_etag = etag

    def check(self):
        assert len(set(self.replaced)) == len(self.replaced), f"two writes to {self.key} have won with one If-Match"
        writes = [write for write in self.writes if write.began < math.inf]
        for read in self.reads:  # what was read had taken effect by then
            sources = [write for write in writes if write.version == read.version]
            if len(sources) == 1:
                sources[0].ended = min(sources[0].ended, read.ended)
        for read in self.reads:
            # Whatever had ended before this time was replaced before the read began.
            horizon = max([write.began for write in writes if write.ended < read.began] +
                          [other.began for other in self.reads if other.ended < read.began and other.version != read.version])
            if not any(write.version == read.version and write.began < read.ended and write.ended >= horizon for write in writes):
                history = sorted((a for a in writes + self.reads if a.began < read.ended), key=lambda access: access.began)
                raise AssertionError("\n".join([f"{self.key}: {read} is not allowed after:", *map(str, history[-30:])]))


class Worker:
    serials = itertools.count(1)

    def __init__(self, seed, gateways, registers):
        self.rng, self.gateways, self.registers = random.Random(seed), gateways, registers

    def gateway(self):
        return self.rng.choice(self.gateways)

    def new_version(self, base=None):
        serial = next(self.serials)
        assert serial < 1 << 18
        return serial + (self.rng.choice([0, 0, 0, 1 << 18, 1 << 20]) if base is None else base)

    def put(self, register):
        version, form = self.new_version(), self.rng.choice([None, UNSIGNED, SIGNED_CHUNKS, UNSIGNED_CHUNKS])

        def make(client):
            if form in (None, UNSIGNED):
                return client("PUT", register.path, contents(version), form=form)
            return client.chunked(register.path, contents(version), form, "crc32" if form == UNSIGNED_CHUNKS else None)[0].send()
        with register.writing("PUT", version):
            register.tagged(version, self.gateway().send(["200"], make).etag)

    def put_if(self, register):
        version, etag, began = self.new_version(), self.rng.choice([None, register.last_etag, register.last_etag]), now()
        with register.writing("conditional PUT", version) as write:
            reply = self.gateway()(["200", "412 PreconditionFailed"] + ["404 NoSuchKey"] * bool(etag), "PUT", register.path,
                                   contents(version), {"if-match": etag} if etag else {"if-none-match": "*"})
        if reply.status != 200:
            return register.refused(write)
        register.saw("a condition", register.etags[etag] if etag else 0, began)
        register.tagged(version, reply.etag)
        register.replaced += [etag] * bool(etag)

    def copy(self, register):
        version = self.new_version()
        self.gateway()(["200"], "PUT", f"/sources/{version}", contents(version))
        with register.writing("copy", version):
            self.gateway()(["200"], "PUT", register.path, headers={"x-amz-copy-source": f"sources/{version}"})
        self.gateway()(["204"], "DELETE", f"/sources/{version}")

    def multipart(self, register):
        version, began, gone = self.new_version(self.rng.choice([0, PART_BYTES])), now(), "404 NoSuchUpload"
        data, etags = contents(version), []
        upload = {"uploadId": self.gateway()(["200"], "POST", register.path, query={"uploads": ""}).texts("UploadId")[0]}
        for number, at in enumerate(range(0, version, PART_BYTES), 1):
            reply = persist(lambda: self.gateway()(["200", gone], "PUT", register.path, data[at:at + PART_BYTES],
                                                   query={**upload, "partNumber": number}, form=UNSIGNED))
            etags.append(reply.etag)
        attempts = []

        def complete():
            with register.writing("Complete", version) as write:
                attempts.append(write)
                reply = self.gateway()(["200", gone], "POST", register.path, completion(etags), query=upload)
            if reply.status != 200:
                register.refused(write)
                assert len(attempts) > 1 or now() - began > UPLOAD_LIFE, "an upload is lost"
        persist(complete)

    def delete(self, register):
        with register.writing("DELETE", 0):
            self.gateway()(["204"], "DELETE", register.path)

    def get(self, register, gateway=None):
        began = now()
        reply = (gateway or self.gateway())(["200", "404 NoSuchKey"], "GET", register.path)
        version = len(reply.body) if reply.status == 200 else 0
        assert reply.status == 404 or (version and reply.body == contents(version)), f"GET {register.key}: no whole version"
        register.saw("GET", version, began, reply.etag)
        return version

    def listing(self, _):
        began = now()
        reply = self.gateway()(["200"], "GET", "/model", query={"list-type": 2})
        found = {key: (int(size), etag) for key, size, etag in zip(*(reply.texts("Contents/" + name) for name in ("Key", "Size", "ETag")))}
        assert set(found) <= set(KEYS), found
        for register in self.registers:
            version, etag = found.get(register.key, (0, None))
            register.saw("listing", version, began, etag)

    def mount_write(self, register):
        version = self.new_version()
        staged = HOME / f"sources/{version}"
        with open(staged, "wb", buffering=0) as file:
            os.fchown(file.fileno(), 1500, 1500)
            file.write(contents(version))
            os.fsync(file.fileno())
        with register.writing("rename", version) as write:
            try:
                register.file.parent.mkdir(parents=True, exist_ok=True)
                staged.rename(register.file)
            except (FileNotFoundError, FileExistsError):  # its directory was just pruned
                register.refused(write)
                staged.unlink()

    def mount_delete(self, register):
        with register.writing("unlink", 0):
            register.file.unlink(missing_ok=True)

    def mount_read(self, register):
        began = now()
        try:
            data = register.file.read_bytes()
            assert data and data == contents(len(data)), f"reading {register.key}: no whole version"
        except FileNotFoundError:
            data = b""
        register.saw("read", len(data), began)
        return len(data)

    def run(self, stop):
        steps = [self.put, self.put_if, self.get, self.mount_read] * 3
        steps += [self.copy, self.multipart, self.delete, self.listing, self.mount_write, self.mount_delete]
        while not stop.is_set():
            try:
                self.rng.choice(steps)(self.rng.choice(self.registers))
            except Unanswered:
                time.sleep(0.05)


def persist(call):
    deadline = now() + 120
    while True:
        with contextlib.suppress(Unanswered):
            return call()
        assert now() < deadline, "there is no answer for two minutes"
        time.sleep(0.1)


def strike(victims, gateways):
    leader = None
    while "leader" in victims and not leader:
        status = json.loads(subprocess.run(dfs("status", "--json"), stdout=subprocess.PIPE).stdout)
        leader = next((server["id"] for server in status["nameservers"] if server["leading"]), None)
    if leader:
        subprocess.run(dfs("dev", "kill", leader), check=True, stdout=subprocess.DEVNULL)
    killed = [gateways[victim] for victim in victims if victim != "leader"]
    for gateway in killed:
        gateway.kill()
    time.sleep(1)
    for gateway in killed:
        gateway.start()
    if leader:
        subprocess.run(dfs("dev", "start", leader), check=True, stdout=subprocess.DEVNULL)


def play(rng, victims, gateways, versions):
    """One round. Returns the versions at its end."""
    registers, stop = [Register(key, version) for key, version in zip(KEYS, versions)], threading.Event()
    workers = [Worker(rng.random(), gateways, registers) for _ in range(WORKERS)]
    with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        running = [pool.submit(worker.run, stop) for worker in workers]
        try:
            time.sleep(rng.uniform(1, 3))
            strike(victims, gateways)
            time.sleep(2)
        finally:
            stop.set()
    for future in running:
        future.result()
    versions = []
    for register in registers:
        seen = [persist(lambda: workers[0].get(register, gateway)) for gateway in gateways] + [workers[0].mount_read(register)]
        register.check()
        assert len(set(seen)) == 1, f"the gateways and the mount have the versions {seen} of {register.key}"
        versions.append(seen[0])
    writes = sum(write.began < write.ended < math.inf for register in registers for write in register.writes[1:])
    print(f"killed {victims}: {writes} writes, {sum(len(register.reads) for register in registers)} reads", flush=True)
    assert writes > 0
    return versions


def main(seed, rounds):
    os.umask(0)  # the key's user writes in the mount's directories
    rng, gateways, versions = random.Random(seed), [Gateway("one"), Gateway("two")], [0] * len(KEYS)
    for bucket in "/model", "/sources":
        gateways[0](["200"], "PUT", bucket)
    faults = [[], [0], [1], [0, 1], ["leader"], ["leader"], ["leader", 0]]
    rng.shuffle(faults)
    for victims in itertools.islice(itertools.cycle(faults), rounds):
        versions = play(rng, victims, gateways, versions)
    left = gateways[0](["200"], "GET", "/model", query={"uploads": ""})
    for key, upload in zip(left.texts("Upload/Key"), left.texts("Upload/UploadId")):
        gateways[1](["204", "404 NoSuchUpload"], "DELETE", "/model/" + key, query={"uploadId": upload})
    deadline = now() + 3 * UPLOAD_LIFE  # what a killed gateway had half made or half removed must expire
    while parts := [path for shelf in ("multipart", "parts") for path in (ROOT / "c/mount1/.dfs" / shelf).glob("*")]:
        assert now() < deadline, f"uploads are left: {parts}"
        time.sleep(1)
    files = {str(path.relative_to(HOME / "model")) for path in (HOME / "model").rglob("*") if not path.is_dir()}
    assert files == {key for key, version in zip(KEYS, versions) if version}, (files, versions)
    for key in KEYS:
        gateways[0](["204"], "DELETE", "/model/" + key)
    gateways[1](["204"], "DELETE", "/model")
    assert not (HOME / "model").exists()
    for gateway in gateways:
        gateway.process.terminate()
        assert gateway.process.wait() == 0


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]))
