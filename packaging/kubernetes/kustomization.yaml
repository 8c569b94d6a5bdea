apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: dfs
resources:
  - namespace.yaml
  - priority-classes.yaml
  - network-policy.yaml
  - nameserver.yaml
  - stores
  - gateway.yaml
  - mounts.yaml
images:
  - name: dfs
    newName: localhost/dfs # where you have pushed the image of packaging/image.sh
    newTag: latest # give each build its own tag: nodes keep what they have pulled
