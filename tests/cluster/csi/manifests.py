"""Checks Kubernetes objects on standard input against the API's published models, and against each other.

Exit code 1 with a line for each fault.
"""
import re
import sys

import yaml
from kubernetes.client import models

API_OF = {'Namespace': 'v1', 'Service': 'v1', 'DaemonSet': 'apps/v1', 'Deployment': 'apps/v1', 'StatefulSet': 'apps/v1',
          'PodDisruptionBudget': 'policy/v1', 'NetworkPolicy': 'networking.k8s.io/v1', 'PriorityClass': 'scheduling.k8s.io/v1',
          'CSIDriver': 'storage.k8s.io/v1', 'StorageClass': 'storage.k8s.io/v1', 'PersistentVolumeClaim': 'v1', 'ServiceAccount': 'v1',
          **dict.fromkeys(['Role', 'RoleBinding', 'ClusterRole', 'ClusterRoleBinding'], 'rbac.authorization.k8s.io/v1')}
CUSTOM = [('snapshot.storage.k8s.io/v1', 'VolumeSnapshotClass')]  # these have no published model
KIND_NAMED_BY = {'priorityClassName': 'PriorityClass', 'serviceAccountName': 'ServiceAccount', 'storageClassName': 'StorageClass',
                 'claimName': 'PersistentVolumeClaim', 'provisioner': 'CSIDriver', 'driver': 'CSIDriver'}
PROVIDED = [('PriorityClass', 'system-node-critical'), ('StorageClass', 'local-ssd')]  # by Kubernetes or its administrator
POD_NAME = 'statefulset.kubernetes.io/pod-name'
SCALARS = {'str': [str], 'int': [int], 'bool': [bool], 'object': [int, str]}  # the models call IntOrString an object


def type_faults(value, kind, path):
    if type(value) not in SCALARS.get(kind, [list if kind.startswith('list[') else dict]):
        yield f'{path}: {value!r} is not of type {kind}'
    elif match := re.fullmatch(r'list\[(.*)\]|dict\(str, (.*)\)', kind):
        for key, item in enumerate(value) if match[1] else value.items():
            yield from type_faults(item, match[1] or match[2], f'{path}[{key}]')
    elif kind not in SCALARS:
        model = getattr(models, kind)
        attribute_of = {field: attribute for attribute, field in model.attribute_map.items()}
        for field, item in value.items():
            if field in attribute_of:
                yield from type_faults(item, model.openapi_types[attribute_of[field]], f'{path}.{field}')
            else:
                yield f'{path}: unknown field {field}'
        try:
            model(**{attribute: value.get(field) for field, attribute in attribute_of.items()})
        except ValueError as missing:
            yield f'{path}: {missing}'


def model_faults(objects):
    for item in objects:
        if API_OF.get(item['kind']) == item['apiVersion']:
            yield from type_faults(item, 'V1' + item['kind'], f"{item['kind']}/{item['metadata']['name']}")
        elif (item['apiVersion'], item['kind']) not in CUSTOM:
            yield f"unknown kind {item['apiVersion']} {item['kind']}"


def pod_faults(spec):
    pod = spec['template']['spec']
    volumes = [v['name'] for v in pod.get('volumes', [])] + [c['metadata']['name'] for c in spec.get('volumeClaimTemplates', [])]
    for c in pod.get('initContainers', []) + pod['containers']:
        for what, used, known in [
            ('volume', [m['name'] for m in c.get('volumeMounts', [])], volumes),
            ('variable', re.findall(r'\$\((\w+)\)', str(c.get('args'))), [e['name'] for e in c.get('env', [])]),
            ('port', [c[key]['httpGet']['port'] for key in c if key.endswith('Probe') and 'httpGet' in c[key]],
             [p['name'] for p in c.get('ports', [])]),
        ]:
            yield from (f"container {c['name']} has no {what} {name}" for name in used if name not in known)


def pod_labels(workload):
    """The labels of each of its pods."""
    spec = workload['spec']
    labels = spec['template']['metadata']['labels']
    if workload['kind'] != 'StatefulSet':
        return [labels]
    return [labels | {POD_NAME: f"{workload['metadata']['name']}-{n}"} for n in range(spec['replicas'])]


def group_faults(objects, workloads):
    """Every name server has a Service of its own, and every container is told all of them."""
    services = {item['metadata']['name']: item['spec'] for item in objects if item['kind'] == 'Service'}
    members = [labels[POD_NAME] for w in workloads if w['metadata']['name'] == 'dfs-nameserver' for labels in pod_labels(w)]
    for name in members:
        service = services.get(name, {})
        if service.get('selector', {}).get(POD_NAME) != name or not service.get('publishNotReadyAddresses'):
            yield f'no Service leads to {name} before it is ready'
    for workload in workloads:
        pod = workload['spec']['template']['spec']
        for c in pod.get('initContainers', []) + pod['containers']:
            told = [e['value'] for e in c.get('env', []) if e['name'] == 'DFS_NAMESERVER']
            if told and told != [','.join(f'{name}:7400' for name in members)]:
                yield f"container {c['name']} is not told all name servers"


def key_faults(workload):
    """Only servers get the server key, an open cluster needs no Secret, and each container looks where its key is."""
    name, pod = workload['metadata']['name'], workload['spec']['template']['spec']
    wanted = 'dfs-server-key' if workload['kind'] == 'StatefulSet' else 'dfs-client-key'
    secrets = {v['name']: v['secret'] for v in pod.get('volumes', []) if v.get('secret', {}).get('secretName', '').endswith('-key')}
    yield from (f"{name} cannot start without {s['secretName']}" for s in secrets.values() if not s.get('optional'))
    for c in pod.get('initContainers', []) + pod['containers']:
        env = {e['name']: e.get('value') for e in c.get('env', [])}
        found = [secrets[m['name']]['secretName'] for m in c.get('volumeMounts', [])
                 if m['name'] in secrets and m['mountPath'].rpartition('/')[0] == env.get('DFS_KEYS')]
        if 'DFS_NAMESERVER' in env and found != [wanted]:
            yield f"container {c['name']} does not use {wanted}"


def zone_faults(workload):
    for c in workload['spec']['template']['spec']['containers']:
        needs_zone = c.get('command', [''])[0] in ('dfs-storaged', 'dfs-node-mount', 'dfs-csi-node')
        if needs_zone and 'DFS_ZONE' not in [e['name'] for e in c['env']]:
            yield f"container {c['name']} is not told its zone"


def references(value):
    """The kind and name of each object that it names, at any depth."""
    if isinstance(value, dict):
        yield from ((kind, value[field]) for field, kind in KIND_NAMED_BY.items() if field in value)
        if 'kind' in value and 'name' in value:
            yield value['kind'], value['name']
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from references(item)


def reference_faults(objects):
    known = [(item['kind'], item['metadata']['name']) for item in objects] + PROVIDED
    yield from (f'there is no {kind} {name}' for kind, name in references(objects) if (kind, name) not in known)
    workloads = [item for item in objects if 'template' in item.get('spec', {})]
    for workload in workloads:
        yield from pod_faults(workload['spec'])
        yield from key_faults(workload)
        yield from zone_faults(workload)
    for item in objects:
        spec = item.get('spec', {})
        selector = spec.get('selector', spec.get('podSelector', {}))
        if not any(selector.get('matchLabels', selector).items() <= labels.items() for w in workloads for labels in pod_labels(w)):
            yield f"{item['kind']}/{item['metadata']['name']} selects no pod"
    yield from group_faults(objects, workloads)


def main():
    objects = list(yaml.safe_load_all(sys.stdin))
    faults = list(model_faults(objects)) or list(reference_faults(objects))
    print(*faults, f'{len(objects)} objects, {len(faults)} faults', sep='\n')
    return 1 if faults or not objects else 0


if __name__ == '__main__':
    sys.exit(main())
