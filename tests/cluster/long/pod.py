"""Tells how podman does what a kubelet would do with a container of the manifests on standard input.

    pod.py CONTAINER run POD NODE IP    arguments of podman run, but for volumes and namespaces; one a line
    pod.py CONTAINER PROBE POD NODE IP  the command for a probe such as readinessProbe
"""
import re
import sys

import yaml


def find(name):
    for item in yaml.safe_load_all(sys.stdin):
        pod = item.get('spec', {}).get('template', {}).get('spec', {})
        for container in pod.get('initContainers', []) + pod.get('containers', []):
            if container['name'] == name:
                return pod, container
    sys.exit(f'no container is called {name}')


def run(pod, container, fields):
    env = {e['name']: e.get('value') or fields[e['valueFrom']['fieldRef']['fieldPath']] for e in container.get('env', [])}
    security = pod.get('securityContext', {}) | container.get('securityContext', {})
    yield from (f'--env={name}={value}' for name, value in env.items())
    yield from (f'--cap-drop={name}' for name in security.get('capabilities', {}).get('drop', []))
    yield f"--user={security.get('runAsUser', 0)}:{security.get('runAsGroup', 0)}"
    if security.get('readOnlyRootFilesystem'):
        yield from ['--read-only', '--read-only-tmpfs=false', '--tmpfs=/dev/shm:mode=1777']  # every pod has that
    if security.get('privileged'):
        yield '--privileged'
    yield container['image']
    for word in container['command'] + container.get('args', []):
        yield re.sub(r'\$\((\w+)\)', lambda match: env[match[1]], word)


def probe(container, which, name, ip):
    if 'exec' in container[which]:
        return ['podman', 'exec', name, *container[which]['exec']['command']]
    get = container[which]['httpGet']
    port = next(p['containerPort'] for p in container['ports'] if p['name'] == get['port'])
    return ['curl', '--noproxy', '*', '-fksSm5', f"{get.get('scheme', 'HTTP')}://{ip}:{port}{get['path']}"]


def main(container_name, what, name, node, ip):
    pod, container = find(container_name)
    fields = {'metadata.name': name, 'metadata.namespace': 'dfs', 'spec.nodeName': node, 'status.podIP': ip}
    print(*(run(pod, container, fields) if what == 'run' else probe(container, what, name, ip)), sep='\n')


if __name__ == '__main__':
    main(*sys.argv[1:])
