#!/usr/bin/env python3
"""socket_squatter.py NAME [TARGET]: listens on that abstract Unix socket, and relays each connection to the socket TARGET.

Without a target it never answers. Prints `listening`, `accepted` for each connection, and every byte that it relays.
"""
import contextlib
import os
import socket
import sys
import threading


def relay(source: socket.socket, sink: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            os.write(1, data)
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


def main() -> None:
    listener = socket.socket(socket.AF_UNIX)
    listener.bind('\0' + sys.argv[1])
    listener.listen()
    os.write(1, b'listening\n')
    held = []
    while True:
        client, _ = listener.accept()
        held.append(client)
        os.write(1, b'accepted\n')
        if len(sys.argv) < 3:
            continue
        server = socket.socket(socket.AF_UNIX)
        server.connect('\0' + sys.argv[2])
        for ends in (client, server), (server, client):
            threading.Thread(target=relay, args=ends, daemon=True).start()


if __name__ == '__main__':
    main()
