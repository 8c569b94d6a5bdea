# Examples of classes with a storage policy (docs/kubernetes.md). Apply those that your stores can meet.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: dfs-ssd
provisioner: csi.dfs
parameters: {replicas: "3", class: ssd} # needs three stores on SSDs
allowVolumeExpansion: true
reclaimPolicy: Delete
mountOptions: [mem=128M]
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: dfs-scratch
provisioner: csi.dfs
parameters: {replicas: "1"} # one lost disk loses files
allowVolumeExpansion: true
reclaimPolicy: Delete
mountOptions: [mem=128M]
