"""Random creations, revocations, logins and logouts at several gateways, against a model: token_model.py DFS MOUNT URL...

DFS_SEED and DFS_STEPS choose the history."""
import hashlib
import http.client
import json
import os
import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlencode

DFS, MOUNT, URLS = sys.argv[1], Path(sys.argv[2]), sys.argv[3:]
chance = random.Random(int(os.environ.get('DFS_SEED', 1)))
NEVER = 10**6


def send(secret, method, path, /, **form):
    url = chance.choice(URLS)
    headers = {'Cookie': secret, 'Origin': url} if '=' in secret else {'Authorization': 'Bearer ' + secret}
    connection = http.client.HTTPConnection(url.removeprefix('http://'), timeout=120)
    connection.request(method, path, urlencode(form), headers)
    response = connection.getresponse()
    response.body = response.read()
    connection.close()
    return response


def expect(statuses, *request, **form):
    response = send(*request, **form)
    assert response.status in statuses, (request, form, statuses, response.status, response.body)
    return response


def dfs_token(*words):
    return subprocess.check_output([DFS, 'token', *words, MOUNT], text=True, stderr=subprocess.DEVNULL).strip()


def log_in(secret):
    return expect({303}, '', 'POST', '/.dfs/login', token=secret).headers['Set-Cookie'].split(';')[0]


@dataclass(eq=False)
class Token:
    secret: str
    rights: set
    hours: int
    level: int = 0  # of its directory, /d/d/...
    parent: 'Token | None' = None
    revoked: bool = False

    def id(self):
        return hashlib.sha256(self.secret.encode()).hexdigest()[:12]

    def chain(self):
        return [self] + (self.parent.chain() if self.parent else [])

    def valid(self):
        return not any(one.revoked for one in self.chain())


class Model:
    def __init__(self):
        self.tokens, self.logins, self.ended = [], {}, []
        self.lifetimes = chance.sample(range(1, 80_000), 70_000)  # all differ, so no outcome depends on the clock

    def issue(self):
        rights = {right for right in ('write', 'history', 'admin') if chance.random() < 0.7}
        hours = chance.choice([NEVER, self.lifetimes.pop()])
        flags = {'--read-only': 'write' not in rights, '--no-history': 'history' not in rights, '--admin': 'admin' in rights,
                 f'--for={hours}h': hours != NEVER}
        self.tokens.append(Token(dfs_token('create', chance.choice(['1501:1501', '1502:1502']), *filter(flags.get, flags)), rights, hours))

    def is_full(self, parent):
        level = [one for one in self.tokens if one.valid() and len(one.chain()) == len(parent.chain()) + 1]
        return len(parent.chain()) == 5 or any(sum(above in one.chain() for one in level) >= (10 if above.parent else 100)
                                               for above in parent.chain())

    def derive(self, token, secret):
        form = {right: chance.choice(['', '', '', 'yes', 'no']) for right in ('write', 'history', 'admin')}
        rights = {right for right, word in form.items() if word == 'yes' or (not word and right in token.rights - {'admin'})}
        down, hours = chance.choice([0, 0, 1]), token.hours
        if chance.random() < 0.4:
            hours = self.lifetimes.pop()
            form['for'] = f'{hours}h'
        errors = {403: not rights <= token.rights or hours > token.hours, 400: 'admin' in rights and down, 409: self.is_full(token)}
        response = expect(set(filter(errors.get, errors)) or {201}, secret, 'POST', '/.dfs/tokens', path='d' * down, **form)
        if response.status == 201:
            self.tokens.append(Token(json.loads(response.body)['token'], rights, hours, token.level + down, token))
            self.check(self.tokens[-1], self.tokens[-1].secret)

    def revoke(self, token, secret):
        target = chance.choice(chance.choice([self.tokens, [one for one in self.tokens if token in one.chain()]]))
        status = 204 if target.valid() and token in target.chain() else 404
        if target is token and 'write' not in token.rights:
            status = 403
        expect({status}, secret, 'DELETE', '/.dfs/tokens/' + target.id())
        target.revoked |= status == 204

    def log_in_or_out(self, token, secret):
        if self.logins.pop(secret, None):
            expect({303}, secret, 'POST', '/.dfs/logout')
            self.ended.append(secret)
        else:
            self.logins[log_in(secret)] = token

    def check(self, token, secret):
        if not token.valid():
            expect({401}, secret, 'POST', '/.dfs/tokens')
            return
        assert int(expect({200}, secret, 'GET', '/level').body) == token.level
        for right, status, *request in (('write', 405, 'MKCOL', '/d'), ('history', 200, 'GET', '/?snapshots'),
                                        ('admin', 200, 'GET', '/?settings')):
            expect({status if right in token.rights else 403}, secret, *request)
        listed = {one['id']: one['expires'] is None for one in json.loads(expect({200}, secret, 'GET', '/.dfs/tokens').body)['tokens']}
        assert listed == {one.id(): one.hours == NEVER for one in self.tokens if one.valid() and token in one.chain()}

    def holders(self):
        return [(one, one.secret) for one in self.tokens] + [(token, cookie) for cookie, token in self.logins.items()]

    def run(self, steps):
        for step in range(1, steps + 1):
            while sum(one.valid() and not one.parent for one in self.tokens) < 3:
                self.issue()
            token, secret = chance.choice([one for one in self.holders() if one[0].valid()])
            chance.choice([self.derive, self.derive, self.revoke, self.log_in_or_out])(token, secret)
            origin = token.chain()[-1]
            if step % 50 == 0 and origin.valid():
                dfs_token('revoke', origin.id())
                origin.revoked = True
            self.check(*chance.choice(self.holders()))
        for holder in self.holders():
            self.check(*holder)
        for cookie in self.ended:
            expect({401}, cookie, 'GET', '/')


def create_many(parent, attempts, room):
    with ThreadPoolExecutor(3) as pool:
        responses = pool.map(lambda _: expect({201, 409}, parent, 'POST', '/.dfs/tokens'), range(attempts))
    secrets = [json.loads(one.body)['token'] for one in responses if one.status == 201]
    assert len(secrets) == room, (len(secrets), room)
    return secrets


def check_bounds():
    origin = dfs_token('create', '1503:1503')
    cookies = [log_in(origin) for _ in range(33)]
    assert [send(cookie, 'GET', '/level').status for cookie in cookies] == [401] + [200] * 32
    brief = json.loads(expect({201}, origin, 'POST', '/.dfs/tokens?for=1s').body)['token']
    while send(brief, 'GET', '/level').status != 401:
        time.sleep(0.2)
    chain = [origin]
    for _ in range(4):
        chain += create_many(chain[-1], 1, 1)
    # The deepest first: no token uses up what its creator may create.
    for level, room in (4, 0), (3, 9), (2, 9), (1, 9):
        last = create_many(chain[level], room + 2, room)
    create_many(last[0], 1, 0)  # that level of its branch is full
    guests = create_many(origin, 103, 99)
    for guest in guests[:9]:
        create_many(guest, 11, 10)
    create_many(guests[9], 1, 0)
    assert len(dfs_token('revoke', '--user', '1503').splitlines()) == 1 + 100 + 100 + 10 + 10
    assert not any('ids=1503' in os.readlink(record) for record in (MOUNT / '.dfs/tokens').iterdir())


if __name__ == '__main__':
    for level in range(7):
        (MOUNT / ('d/' * level)).mkdir(exist_ok=True)
        (MOUNT / ('d/' * level) / 'level').write_text(str(level))
    Model().run(int(os.environ.get('DFS_STEPS', 120)))
    check_bounds()
