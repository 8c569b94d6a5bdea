# Has the node's systemd, or else the pod of holder.yaml, mount the volumes. The mounts stay when this pod is updated, evicted or killed.
# If the kubelet's directory is not /var/lib/kubelet, replace that everywhere below: paths must be the same in the pod and on the node.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: dfs-csi-node
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-csi-node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dfs-csi-node}
    spec:
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      enableServiceLinks: false # the programs read variables named DFS_* as settings
      hostPID: true
      nodeSelector: {kubernetes.io/os: linux}
      tolerations: [{operator: Exists}]
      containers:
        - name: driver
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [dfs-csi-node, run]
          args:
            - --node=$(NODE_NAME)
            - --socket=/var/lib/kubelet/plugins/csi.dfs.sock
            - --registration-socket=/var/lib/kubelet/plugins_registry/csi.dfs-reg.sock
          env:
            - {name: DFS_NAMESERVER, value: "dfs-nameserver-0:7400,dfs-nameserver-1:7400,dfs-nameserver-2:7400"}
            - {name: DFS_KEYS, value: /keys}
            - {name: DFS_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}} # as --zone
            - {name: NODE_PROGRAMS, value: /opt/dfs-csi} # empty: never use systemd
            - {name: NODE_HOLDER, value: /var/lib/kubelet/plugins/csi.dfs}
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          readinessProbe: # an update stops at the first node where the driver does not start
            exec:
              command: [test, -S, /var/lib/kubelet/plugins/csi.dfs.sock]
            timeoutSeconds: 5
          resources:
            requests: {cpu: 10m, memory: 64Mi}
          volumeMounts:
            - {name: kubelet, mountPath: /var/lib/kubelet, mountPropagation: Bidirectional}
            - {name: programs, mountPath: /opt}
            - {name: mount-notes, mountPath: /run/dfs/mounts, readOnly: true}
            - {name: client-key, mountPath: /keys/0-secret, readOnly: true}
          securityContext:
            privileged: true
      volumes:
        - name: kubelet
          hostPath: {path: /var/lib/kubelet, type: Directory}
        - name: programs
          hostPath: {path: /opt, type: DirectoryOrCreate} # with a subdirectory, the pod would not start where /opt is read-only
        - name: mount-notes # they say which volume a mount shows
          hostPath: {path: /run/dfs/mounts, type: DirectoryOrCreate}
        - name: client-key
          secret: {secretName: dfs-client-key, optional: true, defaultMode: 0440}
