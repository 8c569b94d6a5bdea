# Each pod has its node's systemd mount the cluster. The mount stays when the pod is updated, evicted or killed.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: dfs-mount
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-mount}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dfs-mount}
    spec:
      priorityClassName: dfs-client
      automountServiceAccountToken: false
      enableServiceLinks: false # the programs read variables named DFS_* as settings
      hostPID: true
      nodeSelector: {kubernetes.io/os: linux}
      containers:
        - name: mount
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [dfs-node-mount, run]
          args: ["--option=nosuid,nodev"]
          env:
            - {name: DFS_NAMESERVER, value: "dfs-nameserver-0:7400,dfs-nameserver-1:7400,dfs-nameserver-2:7400"}
            - {name: DFS_KEYS, value: /keys}
            - {name: DFS_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}} # as --zone
            - {name: NODE_MOUNTPOINT, value: /mnt/dfs}
            - {name: NODE_PROGRAMS, value: /opt/dfs-node}
          readinessProbe:
            exec:
              command: [dfs-node-mount, ready]
            timeoutSeconds: 8
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          volumeMounts:
            - {name: programs, mountPath: /opt/dfs-node}
            - {name: client-key, mountPath: /keys/0-secret, readOnly: true}
          securityContext:
            privileged: true
      volumes:
        - name: client-key
          secret: {secretName: dfs-client-key, optional: true, defaultMode: 0440}
        - name: programs
          hostPath: {path: /opt/dfs-node, type: DirectoryOrCreate}
