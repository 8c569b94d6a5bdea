#!/usr/bin/env python3
"""churn.py DIR SEED STEPS: changes a tree at random, in every way but by writing in place."""
import os
import random
import shutil
import sys


def write(path: str, chance: random.Random) -> None:
    with open(path, 'wb') as file:
        file.write(chance.randbytes(5 << 20 if chance.random() < 0.01 else chance.randrange(9000)))


def step(top: str, chance: random.Random) -> None:
    directories = sorted(path for path, _, _ in os.walk(top))
    one, other = (os.path.join(chance.choice(directories), chance.choice(['a', 'b', 'c d', 'e\n', '\udce9'])) for _ in range(2))
    what = chance.randrange(10)
    is_file = os.path.isfile(one)
    if not os.path.lexists(one):
        if what < 2:
            os.mkdir(one)
        elif what == 2:
            os.symlink('/nowhere', one)
        elif what == 3 and os.path.isfile(other):
            os.link(other, one)
        else:
            write(one, chance)
    elif is_file and what < 3:
        write(one, chance)
    elif is_file and what < 6:
        write(one + '~', chance)
        os.rename(one + '~', one)
    elif what < 8:
        if not other.startswith(one) and (not os.path.lexists(other) or (is_file and os.path.isfile(other))):
            os.rename(one, other)
    elif os.path.isdir(one):
        shutil.rmtree(one)
    else:
        os.unlink(one)


if __name__ == '__main__':
    seeded = random.Random(int(sys.argv[2]))
    for _ in range(int(sys.argv[3])):
        step(sys.argv[1], seeded)
