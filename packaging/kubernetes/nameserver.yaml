# Not headless: mounts on the nodes keep its address for as long as they run.
apiVersion: v1
kind: Service
metadata:
  name: dfs-nameserver
spec:
  selector: {app.kubernetes.io/name: dfs-nameserver}
  publishNotReadyAddresses: true # it gets ready only when stores have reached it through this Service
  ports:
    - {name: dfs, port: 7400}
    - {name: status, port: 7480}
---
# There is exactly one. So it has no disruption budget, which would block each drain of its node.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dfs-nameserver
spec:
  serviceName: dfs-nameserver
  replicas: 1
  podManagementPolicy: Parallel # lets an update replace a pod that is not ready
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-nameserver}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dfs-nameserver}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # the programs read variables named DFS_* as settings
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # A lost volume looks like a new one, so a person says which it is: see README.md.
        - name: setup
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [dfs-container, await]
          volumeMounts: [{name: data, mountPath: /data}]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      containers:
        - name: nameserver
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [dfs-nameserver]
          args:
            - --data=/data/name
            - --nodes-expected=3
            - --listen=0.0.0.0:7400
            - --advertise=dfs-nameserver:7400
            - --http=0.0.0.0:7480
          env:
            - {name: DFS_NAMESERVER, value: "127.0.0.1:7400"} # for the dfs command
          ports:
            - {name: dfs, containerPort: 7400}
            - {name: status, containerPort: 7480}
          startupProbe:
            httpGet: {path: /healthz, port: status}
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /healthz, port: status}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: status}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          volumeMounts: [{name: data, mountPath: /data}]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
