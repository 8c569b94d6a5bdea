"""sssd_server.py SOCKET NAME UID: answers lookups of one user in the protocol of libnss-sss."""
import socketserver
import struct
import sys

GET_VERSION, GET_BY_NAME, GET_BY_UID = 0x01, 0x11, 0x12
path, name, uid = sys.argv[1], sys.argv[2].encode(), int(sys.argv[3])
ANSWERS = {
    (GET_BY_NAME, name + b'\0'): struct.pack('4I', 1, 0, uid, uid) + b'\0'.join([name, b'*', b'', b'/', b'/bin/sh', b'']),
}
ANSWERS[GET_BY_UID, struct.pack('I', uid)] = ANSWERS[GET_BY_NAME, name + b'\0']


class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        while header := self.rfile.read(16):
            size, command, _, _ = struct.unpack('4I', header)
            request = self.rfile.read(size - 16)
            body = struct.pack('I', 1) if command == GET_VERSION else ANSWERS.get((command, request), bytes(8))
            self.wfile.write(struct.pack('4I', 16 + len(body), command, 0, 0) + body)


socketserver.ThreadingUnixStreamServer(path, Connection).serve_forever()
