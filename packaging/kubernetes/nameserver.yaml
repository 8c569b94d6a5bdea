# Each name server has a Service of its own: an address that survives its pod, and that the nodes reach without the cluster's DNS.
# Pods get ready only after they have reached each other through these.
apiVersion: v1
kind: Service
metadata:
  name: dfs-nameserver-0
  labels: {app.kubernetes.io/name: dfs-nameserver}
spec:
  selector: {app.kubernetes.io/name: dfs-nameserver, statefulset.kubernetes.io/pod-name: dfs-nameserver-0}
  publishNotReadyAddresses: true
  ports: [{name: dfs, port: 7400}]
---
apiVersion: v1
kind: Service
metadata:
  name: dfs-nameserver-1
  labels: {app.kubernetes.io/name: dfs-nameserver}
spec:
  selector: {app.kubernetes.io/name: dfs-nameserver, statefulset.kubernetes.io/pod-name: dfs-nameserver-1}
  publishNotReadyAddresses: true
  ports: [{name: dfs, port: 7400}]
---
apiVersion: v1
kind: Service
metadata:
  name: dfs-nameserver-2
  labels: {app.kubernetes.io/name: dfs-nameserver}
spec:
  selector: {app.kubernetes.io/name: dfs-nameserver, statefulset.kubernetes.io/pod-name: dfs-nameserver-2}
  publishNotReadyAddresses: true
  ports: [{name: dfs, port: 7400}]
---
# Any of them: for monitoring, and for mounts that were started when there was only one.
apiVersion: v1
kind: Service
metadata:
  name: dfs-nameserver
  labels: {app.kubernetes.io/name: dfs-nameserver}
spec:
  selector: {app.kubernetes.io/name: dfs-nameserver}
  publishNotReadyAddresses: true
  ports:
    - {name: dfs, port: 7400}
    - {name: status, port: 7480}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dfs-nameserver
  labels: {app.kubernetes.io/name: dfs-nameserver}
spec:
  serviceName: dfs-nameserver
  replicas: 3
  podManagementPolicy: Parallel # none gets ready without a quorum
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-nameserver}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dfs-nameserver}
    spec:
      priorityClassName: dfs-server
      automountServiceAccountToken: false
      enableServiceLinks: false # the programs read variables named DFS_* as settings
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: dfs-nameserver}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: dfs-nameserver}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # With an empty volume it waits for a group to join. Only a person creates a cluster: see docs/kubernetes.md.
        - name: setup
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [dfs-container, await]
          env:
            - {name: DFS_NAMESERVER, value: "dfs-nameserver-0:7400,dfs-nameserver-1:7400,dfs-nameserver-2:7400"}
            - {name: DFS_KEYS, value: /keys}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: new-keys, mountPath: /keys}
            - {name: server-key, mountPath: /keys/0-secret, readOnly: true}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      containers:
        - name: nameserver
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [dfs-container, member]
          args:
            - $(POD_NAME).$(POD_NAMESPACE).svc
            - --nodes-expected=3
            - --listen=0.0.0.0:7400
            - --http=0.0.0.0:7480
          env:
            - {name: DFS_NAMESERVER, value: "dfs-nameserver-0:7400,dfs-nameserver-1:7400,dfs-nameserver-2:7400"}
            - {name: DFS_KEYS, value: /keys}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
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
          readinessProbe: # updates and drains take the next one only when this one has caught up
            httpGet: {path: /readyz, port: status}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: new-keys, mountPath: /keys}
            - {name: server-key, mountPath: /keys/0-secret, readOnly: true}
            - {name: client-key, mountPath: /client-keys/0-secret, readOnly: true}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      volumes:
        # A key that is made in this pod stays here until "dfs-container secrets" exports it. It sorts after 0-secret, and so wins.
        - name: new-keys
          emptyDir: {medium: Memory}
        # An open cluster has neither Secret.
        - name: server-key
          secret: {secretName: dfs-server-key, optional: true, defaultMode: 0440}
        - name: client-key
          secret: {secretName: dfs-client-key, optional: true, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dfs-nameserver
  labels: {app.kubernetes.io/name: dfs-nameserver}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-nameserver}
