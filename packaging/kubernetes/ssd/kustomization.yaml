# A second set of stores, on SSDs, for the cluster of the directory above. For a further disk in each node, copy this directory and
# change the suffix, the label, the class and the StorageClass.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: dfs
resources:
  - ../stores
nameSuffix: -ssd
labels:
  - pairs: {app.kubernetes.io/name: dfs-store-ssd}
    includeSelectors: true
patches:
  - target: {kind: StatefulSet}
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: dfs-store}
      spec:
        template:
          spec:
            containers:
              - name: store
                env:
                  - {name: DFS_CLASS, value: ssd}
        volumeClaimTemplates:
          - metadata: {name: data}
            spec:
              storageClassName: local-ssd # yours for SSDs
              accessModes: [ReadWriteOnce]
              resources:
                requests: {storage: 20Gi}
images:
  - name: dfs
    newName: localhost/dfs # as in the directory above
    newTag: latest
