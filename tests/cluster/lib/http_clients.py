#!/usr/bin/env python3
"""What curl cannot ask of a gateway: http_clients.py CHECK URL ARGUMENT, with TOKEN in the environment."""
import html
import http.client
import itertools
import json
import os
import re
import resource
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote, unquote_to_bytes, urlsplit
from xml.etree import ElementTree

BEARER = 'Bearer ' + os.environ['TOKEN']
MONITOR = {'Authorization': 'Bearer ' + os.environ.get('STATUS_TOKEN', '')}
TUS = {'Tus-Resumable': '1.0.0', 'Content-Type': 'application/offset+octet-stream'}
MEMORY_MIB_MAX = 400


def ask(url, method, path, body=None, headers=()):
    connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=60)
    connection.request(method, path, body, {'Authorization': BEARER, **dict(headers)})
    response = connection.getresponse()
    response.body = response.read()
    connection.close()
    return response


def begin(url, line, *fields, body=''):
    """A socket on which this much of a request has been sent."""
    s = socket.socket()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8192)
    s.settimeout(60)
    s.connect(('127.0.0.1', urlsplit(url).port))
    s.sendall('\r\n'.join([line + ' HTTP/1.1', 'Host: localhost', 'Authorization: ' + BEARER, *fields, '', body]).encode())
    return s


def status_on(s):
    return int(s.recv(12)[9:])


def listed(url, path):
    """The names in a directory, on which JSON and WebDAV agree."""
    urls = sorted(entry['url'] for entry in json.loads(ask(url, 'GET', path).body)['entries'])
    dav = ElementTree.fromstring(ask(url, 'PROPFIND', path, headers={'Depth': '1'}).body)
    assert sorted(href.text for href in dav.iter('{DAV:}href')) == [path] + urls
    return sorted(unquote_to_bytes(one[len(path):]) for one in urls)


def names(url, home):
    odd = sorted([b'"\'', b'<script>&amp;', b'a\r\nSet-Cookie: b', b'%2F', b'a\\b:*?|', b'\xff\xfe\x01', b' +#;. ', b'x' * 255])
    assert ask(url, 'MKCOL', '/odd').status == 201
    for name in odd:
        path = '/odd/' + quote(name)
        assert ask(url, 'PUT', '/first', b'old').status == 201
        assert ask(url, 'MOVE', '/first', headers={'Destination': url + path}).status == 201
        assert ask(url, 'PUT', path, name).status == 204
        got = ask(url, 'GET', path)
        assert got.body == name and got.getheader('Set-Cookie') is None
    assert listed(url, '/odd/') == odd == sorted(os.listdir(home.encode() + b'/odd'))
    assert '<script>' not in ask(url, 'GET', '/odd/', headers={'Accept': 'text/html'}).body.decode()


def listing(url, home):
    many = [f'entry{i:05}' for i in range(3000)]
    os.mkdir(home + '/many')
    for name in many:
        os.mknod(f'{home}/many/{name}')
    assert listed(url, '/many/') == [name.encode() for name in many]
    pages, links = [], ['/many/']
    while links:
        page = ask(url, 'GET', html.unescape(links[0]), headers={'Accept': 'text/html'}).body.decode()
        pages.append(re.findall('data-name="(.*?)"', page))
        links = re.findall('rel="next" href="(.*?)"', page)
    assert pages == [many[:1000], many[1000:2000], many[2000:]]


def broken(url, home):
    before = sorted(os.listdir(home))
    begin(url, 'PUT /half', 'Content-Length: 10', body='12345').close()
    begin(url, 'PUT /half', 'Transfer-Encoding: chunked', body='5\r\n12345\r\n').close()
    form = b'--b\r\nContent-Disposition: form-data; filename="half"\r\n\r\n1234567890'
    assert ask(url, 'POST', '/', form, {'Content-Type': 'multipart/form-data; boundary=b'}).status == 400
    upload = ask(url, 'POST', '/whole', headers={**TUS, 'Upload-Length': '10'}).getheader('Location')
    fields = [f'{name}: {value}' for name, value in TUS.items()]
    with begin(url, 'PATCH ' + upload, *fields, 'Upload-Offset: 0', 'Content-Length: 10', 'Expect: 100-continue') as s:
        assert b' 100 ' in s.recv(100)
        s.sendall(b'12345')
    assert ask(url, 'HEAD', upload, headers=TUS).getheader('Upload-Offset') == '5'
    assert sorted(os.listdir(home)) == before
    assert ask(url, 'PATCH', upload, iter([b'too long']), {**TUS, 'Upload-Offset': '5'}).status == 413
    assert ask(url, 'PATCH', upload, b'67890', {**TUS, 'Upload-Offset': '5'}).status == 204
    assert ask(url, 'DELETE', upload, headers=TUS).status == 204
    assert ask(url, 'GET', '/whole').body == b'1234567890'


def malformed(url, home):
    for fields in (['Content-Length: 5', 'Transfer-Encoding: chunked'], ['Content-Length: 5', 'Content-Length: 0'],
                   ['Content-Length : 5'], ['Content-Length: -1'], ['Transfer-Encoding: gzip, chunked']):
        with begin(url, 'PUT /bad', *fields, body='0\r\n\r\n') as s:
            assert status_on(s) in (400, 501), fields
            s.makefile('rb').read()  # it is closed
    assert not os.path.exists(home + '/bad')
    assert ask(url, 'GET', '/', headers={'Long': 'x' * 40000}).status == 431
    assert ask(url, 'PROPFIND', '/', b' ' * 70000, {'Depth': '0'}).status == 413
    assert ask(url, 'PROPFIND', '/', b'<!DOCTYPE a><propfind xmlns="DAV:"><allprop/></propfind>', {'Depth': '0'}).status == 400


def races(*urls):
    def race(path, headers):
        with ThreadPoolExecutor(6) as pool:
            return list(pool.map(lambda i: ask(urls[i % 2], 'PUT', path, b'%d' % i, headers).status, range(6)))

    for number in range(15):
        path, condition = f'/race{number}', {'If-None-Match': '*'}
        for won in (201, 204):
            statuses = race(path, condition)
            assert sorted(statuses) == [won] + [412] * 5, statuses
            got = ask(urls[number % 2], 'GET', path)
            assert int(got.body) == statuses.index(won)
            condition = {'If-Match': got.getheader('ETag')}
        statuses = race(path + 'free', {})
        assert sorted(statuses) == [201] + [204] * 5, statuses


def appends(url, directory):
    """A program appends to a file while a client keeps saving it conditionally. No line that reached the named file may go."""
    def append():
        kept = []
        for number in range(150):
            with open(directory + '/shared', 'ab', 0) as file:
                file.write(b'%d\n' % number)
                os.fsync(file)
                if os.fstat(file.fileno()).st_nlink:
                    kept.append(b'%d' % number)
            time.sleep(number % 10 * 0.003)
        return kept

    assert ask(url, 'PUT', '/shared', b'').status == 201
    os.chmod(directory + '/shared', 0o600)
    assert ask(url, 'PUT', '/shared.new', b'', {'X-OC-Mtime': '1000'}).status == 201
    condition = {'If-Match': ask(url, 'GET', '/shared.new').getheader('ETag')}
    assert ask(url, 'MOVE', '/shared.new', None, {'Destination': '/shared', **condition}).status == 204
    methods = itertools.cycle(('PUT', 'MOVE', 'COPY'))
    with ThreadPoolExecutor(1) as pool:
        appending = pool.submit(append)
        while not appending.done():
            got = ask(url, 'GET', '/shared')
            etag = got.getheader('ETag', '"none"')
            method = next(methods)
            if method == 'PUT':
                saved = ask(url, method, '/shared', got.body, {'If-Match': etag})
            else:
                ask(url, 'PUT', '/shared.new', got.body)
                saved = ask(url, method, '/shared.new', None, {'Destination': '/shared', 'If': f'</shared> ([{etag}])'})
            assert saved.status in (204, 412), (method, saved.status)
    lost = set(appending.result()) - set(ask(url, 'GET', '/shared').body.split())
    assert not lost, lost


def slow(url, pid):
    resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
    readers = [begin(url, 'GET /big') for _ in range(500)]
    writers = [begin(url, f'PUT /slow{i}', 'Content-Length: 99999999', body='x' * 200000) for i in range(500)]
    assert all(status_on(s) == 200 for s in readers)
    for _ in range(6):
        time.sleep(0.3)
        for reader, writer in zip(readers, writers):
            assert reader.recv(4096)
            writer.sendall(b'x' * 4096)
    began = time.monotonic()
    assert ask(url, 'PUT', '/fast', ask(url, 'GET', '/big').body).status == 201
    with open(f'/proc/{pid}/status', encoding='ascii') as f:
        peak = int(f.read().split('VmHWM:')[1].split()[0]) // 1024
    print(f'1000 slow clients: {peak} MiB at most; a fast one beside them took {time.monotonic() - began:.1f} s')
    assert peak < MEMORY_MIB_MAX
    for s in readers + writers:
        s.close()
    while b'\ndfs_http_buffer_bytes 0\n' not in ask(url, 'GET', '/.dfs/metrics', None, MONITOR).body:
        assert time.monotonic() - began < 60, 'buffers were not given back'
        time.sleep(0.2)


def crowd(url, other_token):
    """One user opens more connections than the gateway's 20, in each way that holds one; another user is still served."""
    place = urlsplit(url)
    for hold in (lambda: socket.create_connection((place.hostname, place.port)), lambda: begin(url, 'GET /big'),
                 lambda: begin(url, 'PUT /slow', 'Content-Length: 99', body='x')):
        held = [hold() for _ in range(30)]
        began = time.monotonic()
        assert ask(url, 'GET', '/', headers={'Authorization': 'Bearer ' + other_token}).status == 200
        assert time.monotonic() - began < 12, 'served only when the others timed out'
        for s in held:
            s.close()


if __name__ == '__main__':
    {check.__name__: check for check in (names, listing, broken, malformed, races, appends, slow, crowd)}[sys.argv[1]](*sys.argv[2:])
