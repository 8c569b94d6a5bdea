"""A model of a tree with permissions, and of who must and must not read its old states.

It knows nothing of how DFS stores history: it copies the whole tree for each view, and forgets nothing.
"""
from __future__ import annotations

import copy
from dataclasses import dataclass, field
from typing import Iterator

GROUPS = {1501: [1501, 1600], 1502: [1502, 1600], 1503: [1503]}
USERS = list(GROUPS)
READ, SEARCH = 4, 1


@dataclass(eq=False)
class Node:
    number: int
    is_directory: bool
    uid: int
    gid: int
    mode: int
    acl: tuple[int, int] | None = None  # a named user and that user's rights; the mask is in the mode
    text: str = ''
    entries: dict[str, Node] = field(default_factory=dict)

    def allows(self, user: int) -> bool:
        mask = self.mode >> 3 & 7
        if user == self.uid:
            return True
        if self.acl and mask and self.acl[0] == user:
            rights = self.acl[1] & mask
        else:
            rights = mask if self.gid in GROUPS[user] else self.mode
        return bool(rights & (SEARCH if self.is_directory else READ))


@dataclass
class Place:
    names: list[str]
    nodes: list[Node]  # from the root, so one more than there are names

    @property
    def node(self) -> Node:
        return self.nodes[-1]

    @property
    def path(self) -> str:
        return '/'.join(['.'] + self.names)

    def reachable(self, user: int) -> bool:
        return all(node.allows(user) for node in self.nodes[:-1])

    def readable(self, user: int) -> bool:
        return self.reachable(user) and self.node.allows(user)


def walk(place: Place) -> Iterator[Place]:
    yield place
    for name, node in place.node.entries.items():
        yield from walk(Place(place.names + [name], place.nodes + [node]))


@dataclass
class View:
    label: str
    top: Node | None  # of a snapshot; None: the history at a time
    places: list[Place]
    purged: bool = False


class Model:
    def __init__(self) -> None:
        self.nodes = [Node(0, True, 0, 0, 0o755)]
        self.views: list[View] = []
        self.known: set[tuple[int, str]] = set()  # texts and names that a user could ever get
        self.ever_closed: set[int] = set()  # nodes: to anybody, or by another that took the name
        self.given_away: set[int] = set()
        self.replaced: dict[int, int] = {}  # by the node that took its name
        self.last_places: dict[int, list[Place]] = {}
        self.last_reached_by: dict[int, set[int]] = {}

    def places(self) -> list[Place]:
        return list(walk(Place([], self.nodes[:1])))

    def add(self, is_directory: bool, uid: int, gid: int, mode: int) -> Node:
        self.nodes.append(Node(len(self.nodes), is_directory, uid, gid, mode))
        return self.nodes[-1]

    def add_view(self, label: str, top: Node | None) -> None:
        self.views.append(View(label, top, copy.deepcopy([p for p in self.places() if not top or top in p.nodes])))

    def give_away(self, number: int) -> None:
        self.given_away.add(number)
        if number in self.replaced:
            self.give_away(self.replaced[number])

    def observe(self) -> None:
        """After each change."""
        by_node: dict[int, list[Place]] = {}
        for place in self.places():
            by_node.setdefault(place.node.number, []).append(place)
            for user in USERS:
                if place.names and place.reachable(user):
                    self.known.add((user, place.names[-1]))
                if place.readable(user):
                    self.known.add((user, place.node.text))
                else:
                    self.ever_closed.add(place.node.number)
        self.last_places.update(by_node)
        for number, places in by_node.items():
            self.last_reached_by[number] = {user for user in USERS if any(p.reachable(user) for p in places)}

    def why_denied(self, user: int, view: View, old: Place) -> str:
        """Empty if the user may get the file."""
        number = old.node.number
        if not old.reachable(user):
            return 'could not reach it then'
        if view.top and not old.node.allows(user):
            return 'could not read it then'
        if not self.nodes[number].allows(user):
            return 'its last permissions deny it'
        if user == old.node.uid or number in self.given_away or user in self.last_reached_by[number]:
            return ''
        # A directory that it has stayed in may have been opened again since.
        last = self.last_places[number]
        is_live = any(place.node.number == number for place in self.places())
        return 'it lies in a closed directory' if is_live or not any(p.nodes[-2].allows(user) for p in last) else ''

    def must_allow(self, user: int, view: View, old: Place) -> bool:
        def is_unaffected(node: Node) -> bool:
            return node.number not in self.ever_closed or (user == node.uid == old.node.uid and node.number not in self.given_away)
        return not view.purged and all(map(is_unaffected, old.nodes))
