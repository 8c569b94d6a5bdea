#!/usr/bin/env python3
"""Types into bash, zsh and fish on a terminal, presses Tab and looks at the line: completion.py PREFIX"""
import os
import pty
import re
import select
import subprocess
import sys
import tempfile
from collections.abc import Iterator

PROGRAMS = ['dfs', 'dfs-http', 'dfs-mount', 'dfs-nameserver', 'dfs-s3', 'dfs-storaged']
CASES = [  # what is typed, and what Tab adds
    ('dfs heal', 'th'),
    ('dfs trash rest', 'ore'),
    ('dfs snapshot create pl', 'ace'),
    ('dfs node drain store1 --canc', 'el'),
    ('dfs serve http --keep-u', 'ploads'),
    ('dfs serve s3 --keep-u', 'ploads'),
    ('dfs config init sto', 're'),
    ('dfs config show --file name cli', 'ent'),
    ('dfs status --root pl', 'ace'),
    ('dfs status --root=pl', 'ace'),
    ('dfs put --nameserver localhost:7400 -q plai', 'n'),
    ('dfs cp one two thr', r'ee\ words'),
    ('dfs nonsense plai', ''),
    ('dfs-http --anonymous nobod', 'y'),
    ('dfs-mount plac', 'e'),
    ('dfs-nameserver --replicas plai', ''),
    ('dfs-nameserver --create --nodes-e', 'xpected'),
    ('dfs-s3 --cert plai', 'n'),
    ('dfs-storaged --config plai', 'n'),
]
# How each is started, and the line after which Ctrl-T shows what is typed in <<< >>> and clears it.
SHELLS = {
    'bash --norc': '. /usr/share/bash-completion/bash_completion; '
                   r'''show() { echo "<<""<$READLINE_LINE>>>"; READLINE_LINE=; }; bind -x '"\C-t": show' ''',
    'zsh -f': 'fpath+=($XDG_DATA_DIRS/zsh/site-functions); autoload compinit; compinit -u -D; '
              'show() { print -r "<<""<$BUFFER>>>"; BUFFER=; }; zle -N show; bindkey "^T" show',
    'fish': r'function show; echo "<<""<$(commandline)>>>"; commandline ""; end; bind \ct show',
}


def shown_after(terminal: int, keys: str) -> str:
    os.write(terminal, keys.encode() + b'\x14')
    seen = b''
    while not (line := re.search(rb'<<<(.*)>>>', seen)):
        if not select.select([terminal], [], [], 60)[0]:
            sys.exit(f'no answer to {keys!r}: {seen!r}')
        seen += os.read(terminal, 4096)
    return line[1].decode().rstrip(' /')


def wrong_lines(shell: str) -> Iterator[str]:
    pid, terminal = pty.fork()
    if pid == 0:
        os.execvp(shell.split()[0], shell.split())
    shown_after(terminal, SHELLS[shell] + '\n')
    for typed, added in CASES:
        line = shown_after(terminal, typed + '\t')
        if line != typed + added:
            yield f'{shell}: {typed!r} became {line!r}, not {typed + added!r}'
    os.close(terminal)
    os.waitpid(pid, 0)


def wrong_offers(complete: str, command: list[str]) -> Iterator[str]:
    """Exactly the options and verbs of --help are offered, for a command and all below it."""
    def offered(partial: str) -> list[str]:
        return re.findall(r'^(\S+)\t', subprocess.check_output([complete, *command, partial], text=True), re.M)

    text = subprocess.check_output([*command, '--help'], text=True)
    options = ','.join(re.findall(r'^  (-[\w,-]+)', text, re.M)).split(',')
    verbs = re.findall(r'^  (\S+)', ''.join(re.findall(r'^[A-Z][A-Za-z, ]*commands:\n((?:.+\n)+)', text, re.M)), re.M)
    if offered('-') != options or (verbs and offered('') != verbs):
        yield f'{command}: {offered("-")} and {offered("")} are offered, not {options} and {verbs}'
    for verb in verbs:
        yield from wrong_offers(complete, [*command, verb])


def main() -> int:
    prefix = os.path.abspath(sys.argv[1])
    with tempfile.TemporaryDirectory() as home:
        os.environ.update(HOME=home, TERM='xterm', PATH=f'{prefix}/bin:/usr/bin', XDG_DATA_DIRS=f'{prefix}/share')
        os.chdir(home)
        for folder in '.local/share', '.cache':  # or fish starts to read all man pages
            os.makedirs(f'{folder}/fish/generated_completions')
        os.mkdir('place')
        for name in 'plain', 'three words':
            os.mknod(name)
        problems = [problem for shell in SHELLS for problem in wrong_lines(shell)]
        problems += [problem for program in PROGRAMS for problem in wrong_offers(f'{prefix}/share/dfs/complete', [program])]
    print(*problems, f'{len(CASES)} lines typed in {len(SHELLS)} shells, {len(problems)} problems', sep='\n')
    return 1 if problems else 0


if __name__ == '__main__':
    sys.exit(main())
