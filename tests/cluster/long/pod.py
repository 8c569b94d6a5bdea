"""Tells how podman does what a kubelet would do with a container of the manifests on standard input.

    pod.py CONTAINER run POD NODE IP    arguments of podman run, but for claims, host paths and namespaces; one a line
    pod.py CONTAINER PROBE POD NODE IP  the command for a probe such as readinessProbe
    pod.py apply                        stores the Secrets on standard input

A Secret is the directory $VOLUMES/NAME, and an emptyDir is $VOLUMES/POD/NAME.
"""
import base64
import os
import pathlib
import re
import sys

import yaml

FS_GROUP = 7400


def find(name):
    for item in yaml.safe_load_all(sys.stdin):
        pod = item.get('spec', {}).get('template', {}).get('spec', {})
        for container in pod.get('initContainers', []) + pod.get('containers', []):
            if container['name'] == name:
                return pod, container
    sys.exit(f'no container is called {name}')


def directory(*names):
    path = pathlib.Path(os.environ['VOLUMES'], *names)
    path.mkdir(parents=True, exist_ok=True)
    os.chown(path, 0, FS_GROUP)
    path.chmod(0o2770)
    return path


def apply():
    for secret in yaml.safe_load_all(sys.stdin):
        assert (secret['apiVersion'], secret['kind']) == ('v1', 'Secret')
        for name, data in secret['data'].items():
            new = directory(secret['metadata']['name']) / '..new'
            new.write_bytes(base64.b64decode(data, validate=True))
            new.chmod(0o440)
            new.rename(new.with_name(name))


def volumes(pod, container, pod_name):
    for mount in container.get('volumeMounts', []):
        volume = next((v for v in pod.get('volumes', []) if v['name'] == mount['name']), {})
        if 'secret' in volume:
            yield f"--volume={directory(volume['secret']['secretName'])}:{mount['mountPath']}:ro"
        elif 'emptyDir' in volume:
            yield f"--volume={directory(pod_name, volume['name'])}:{mount['mountPath']}"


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
    yield from volumes(pod, container, fields['metadata.name'])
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
    fields = {'metadata.name': name, 'metadata.namespace': 'dfs', 'spec.nodeName': node, 'status.podIP': ip,
              "metadata.labels['topology.kubernetes.io/zone']": ''}
    print(*(run(pod, container, fields) if what == 'run' else probe(container, what, name, ip)), sep='\n')


if __name__ == '__main__':
    if sys.argv[1:] == ['apply']:
        apply()
    else:
        main(*sys.argv[1:])
