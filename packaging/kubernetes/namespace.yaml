apiVersion: v1
kind: Namespace
metadata:
  name: dfs
  labels:
    pod-security.kubernetes.io/enforce: privileged # for mounts.yaml alone; all other pods meet "restricted"
