#!/usr/bin/env python3
"""Checks that what is cited exists: design rules, documents, link targets and their anchors, and a manual entry for each health code.

Run from the top of the source tree. Exit code 1 with a line for each offence.
"""
import os
import re
import subprocess
import sys
import urllib.parse

DESIGN = 'docs/design/'
DEFINITION = re.compile(r'^\s*(?:- )?\*\*([A-Z]\d{1,2}) [^*]+\.\*\*')

# Not part of a word, an option (-O2), a path or a number. Only letters that have rules count, which excludes F2, Q1 and the like.
CITATION = re.compile(r'(?<![\w$%#=+\\-])(?<!\w\.)([A-Z][1-9]\d?)(?!\w|[./-]\w)')
# Names that look like rule ids. S3 is also a rule, so the protocol needs a neighbouring word to be recognized.
NOT_A_RULE = re.compile(
    r'\b(?:X11|C(?:89|90|99|17|23)|P(?:50|90|95|99)|'
    r'L[1-4][ -](?:caches?|load balancer)|(?:ISO|standard) C11|(?:Apple|Mac) M\d|'
    r'(?:Amazon|AWS|an|[Nn]o|or|over|via) S3|S3[ -](?:API|buckets?|clients?|compatible|endpoints?|gateways?|objects?|protocol|storage))\b')

COMMENT_MARKS = {'.c': '//', '.cc': '//', '.h': '//', '.js': '//', '.capnp': '#', '.py': '#', '.sh': '#', '.cmake': '#', '.txt': '#',
                 '.yaml': '#'}
STRING = r'"(?:\\.|[^"\\])*"'
MUTATION_TABLE = 'tests/sim/broken_rules.sh'  # its rows begin with the rule that they break

LINK = re.compile(r'\]\(([^)\s]+)(?: "[^"]*")?\)')
HEADING = re.compile(r' {0,3}#{1,6}\s+(.*?)(?:\s+#+)?\s*$')
DOCUMENT = re.compile(r'(?<![\w./$}*-])((?:[\w.-]+/)*[\w-][\w.-]*\.md)\b')

# Health codes are the only upper-case string literals with an underscore in the name server. Tools add some to the status as JSON.
HEALTH_CODES = {
    'nameserver/': re.compile(r'"([A-Z]+(?:_[A-Z]+)+)"'),
    'tools/': re.compile(r'"code"(?:,|\] =)\s*"([A-Z]+(?:_[A-Z]+)+)"'),
}
RUNBOOK = 'docs/health-codes.md'


def source_files():
    listed = subprocess.run(['git', 'ls-files', '-co', '--exclude-standard'], capture_output=True, text=True)
    files = listed.stdout.splitlines() if listed.returncode == 0 else []
    if not files:
        files = [os.path.join(d, f)[2:] for d, _, names in os.walk('.') for f in names if '/build' not in d]
    return sorted(path for path in set(files) if os.path.isfile(path))


def read_texts(files):
    texts = {}
    for path in files:
        if path == 'tests/check-docs.py' or (path.startswith('tests/compat/') and not path.endswith('.md')):
            continue
        try:
            with open(path, encoding='utf-8') as f:
                texts[path] = f.read()
        except UnicodeDecodeError:
            continue  # an image or an archive
    return texts


def prose_of(path, text):
    """Numbered lines of what is written for people: Markdown outside code blocks, and the comments of code."""
    mark = COMMENT_MARKS.get(os.path.splitext(path)[1])
    fenced = False
    for number, line in enumerate(text.splitlines(), 1):
        if path.endswith('.md'):
            if line.lstrip().startswith('```'):
                fenced = not fenced
            elif not fenced:
                yield number, line
        elif path == MUTATION_TABLE and (row := re.match(r'([A-Z]\d+)-', line)):
            yield number, row.group(1)
        elif mark and (comment := re.match(rf'(?:{STRING}|[^"])*?(?:^|\s){mark}(.*)', line)):
            yield number, comment.group(1)


def check_rules(texts, problems):
    defined = {}
    for path, text in texts.items():
        if not path.startswith(DESIGN):
            continue
        for number, line in prose_of(path, text):
            if match := DEFINITION.match(line):
                rule, place = match.group(1), f'{path}:{number}'
                if defined.setdefault(rule, place) != place:
                    problems.append(f'{place}: rule {rule} is also defined in {defined[rule]}')
    if not defined:
        problems.append(f'{DESIGN}: no rules found')
    letters = {rule[0] for rule in defined}
    for path, text in texts.items():
        for number, line in prose_of(path, text):
            for rule in CITATION.findall(NOT_A_RULE.sub('', line)):
                if rule[0] in letters and rule not in defined:
                    problems.append(f'{path}:{number}: rule {rule} is not defined in {DESIGN}')


def slug_of(heading):
    """GitHub's rule: the visible text in lower case, without punctuation except - and _, and with a hyphen for each space."""
    visible = re.sub(r'\[([^\]]*)\]\([^)]*\)', r'\1', heading)
    return re.sub(r'[^\w -]', '', visible.lower()).replace(' ', '-')


def anchors_of(path, text):
    """The anchors of a Markdown file's headings. Repeated ones get the suffixes -1, -2 and so on."""
    anchors = set()
    for _, line in prose_of(path, text):
        if heading := HEADING.match(line):
            anchor = slug = slug_of(heading.group(1))
            repeats = 0
            while anchor in anchors:
                repeats += 1
                anchor = f'{slug}-{repeats}'
            anchors.add(anchor)
    return anchors


def check_links(path, text, anchors, problems):
    for number, line in prose_of(path, text):
        for link in LINK.findall(re.sub(r'`[^`]*`', '', line)):
            url = urllib.parse.urlsplit(link)
            if url.scheme or url.netloc:
                continue
            target = os.path.normpath(os.path.join(os.path.dirname(path), urllib.parse.unquote(url.path))) if url.path else path
            if not os.path.exists(target):
                problems.append(f'{path}:{number}: the link to {link} leads nowhere')
            elif url.fragment and target in anchors and urllib.parse.unquote(url.fragment) not in anchors[target]:
                problems.append(f'{path}:{number}: the link to {link} names no heading of {target}')


def check_named_documents(path, text, problems):
    """A name counts from the file's folder or any above it. Absolute paths, URLs and paths below a variable are not in this tree."""
    folders = [os.path.dirname(path)]
    while folders[-1]:
        folders.append(os.path.dirname(folders[-1]))
    # Code blocks in Markdown hold examples, with the reader's own files.
    markdown = path.endswith('.md')
    for number, line in prose_of(path, text) if markdown else enumerate(text.splitlines(), 1):
        if markdown:
            line = re.sub(r'\[[^\]]*\]\([^)]*\)', '', line)  # check_links has these
        for name in DOCUMENT.findall(line):
            if not any(os.path.exists(os.path.join(folder, name)) for folder in folders):
                problems.append(f'{path}:{number}: there is no document {name}')


def check_health_codes(texts, problems):
    manual = texts.get(RUNBOOK, '')
    codes = {}
    for path, text in texts.items():
        for folder, pattern in HEALTH_CODES.items():
            if path.startswith(folder) and path.endswith('.cc') and not path.endswith('_test.cc'):
                for code in pattern.findall(text):
                    codes.setdefault(code, path)
    if not codes:
        problems.append('nameserver/: no health codes found')
    for code, path in sorted(codes.items()):
        if f'`{code}`' not in manual:
            problems.append(f'{path}: health code {code} has no entry in {RUNBOOK}')


def main():
    texts = read_texts(source_files())
    problems = []
    check_rules(texts, problems)
    anchors = {path: anchors_of(path, text) for path, text in texts.items() if path.endswith('.md')}
    for path, text in texts.items():
        if path.endswith('.md'):
            check_links(path, text, anchors, problems)
        check_named_documents(path, text, problems)
    check_health_codes(texts, problems)
    for problem in problems:
        print(problem)
    print(f'{len(texts)} files checked, {len(problems)} offences')
    return 1 if problems else 0


if __name__ == '__main__':
    sys.exit(main())
