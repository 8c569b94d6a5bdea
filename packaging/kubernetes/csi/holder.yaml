# Runs the mounts of volumes on nodes without systemd or a writable /opt, and idles on the others.
# Deleting a pod ends its mounts: drain the node first. Upgrades need no new pod, since the driver supplies dfs-mount.
# If the kubelet's directory is not /var/lib/kubelet, replace that as in node.yaml.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: dfs-csi-holder
spec:
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-csi-holder}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dfs-csi-holder}
    spec:
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      enableServiceLinks: false # the programs read variables named DFS_* as settings
      hostPID: true # mounts read /proc of their callers
      hostNetwork: true # they call from the node's address, as its services do
      terminationGracePeriodSeconds: 90
      nodeSelector: {kubernetes.io/os: linux}
      tolerations: [{operator: Exists}]
      containers:
        - name: holder # no liveness probe and no memory limit: either could end all mounts
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [dfs-csi-holder, /var/lib/kubelet/plugins/csi.dfs]
          resources:
            requests: {cpu: 10m, memory: 16Mi} # raise these where it has mounts: on a busy node they share this CPU time
          volumeMounts:
            - {name: kubelet, mountPath: /var/lib/kubelet, mountPropagation: Bidirectional}
            - {name: mount-notes, mountPath: /run/dfs/mounts}
            - {name: cache, mountPath: /var/cache/dfs} # for the mount option cache=
          securityContext:
            privileged: true
      volumes:
        - name: kubelet
          hostPath: {path: /var/lib/kubelet, type: Directory}
        - name: mount-notes
          hostPath: {path: /run/dfs/mounts, type: DirectoryOrCreate}
        - name: cache
          hostPath: {path: /var/cache/dfs, type: DirectoryOrCreate}
