apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: csi.dfs
spec:
  attachRequired: false
  fsGroupPolicy: File # immutable before Kubernetes 1.29. The kubelet leaves fsGroup to the driver all the same
  volumeLifecycleModes: [Persistent]
---
# Never make this the default class: the servers' own claims must not be on DFS.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: dfs
provisioner: csi.dfs
allowVolumeExpansion: true
reclaimPolicy: Delete
mountOptions: [mem=128M] # for each volume on each node that uses it
