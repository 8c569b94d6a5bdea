apiVersion: v1
kind: Service
metadata:
  name: dfs-store
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: dfs-store}
  publishNotReadyAddresses: true
  ports:
    - {name: dfs, port: 7410}
    - {name: status, port: 7481}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dfs-store
spec:
  serviceName: dfs-store
  replicas: 3
  podManagementPolicy: Parallel # after an outage a store may need the others to get ready
  minReadySeconds: 20
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-store}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dfs-store}
    spec:
      priorityClassName: dfs-server
      automountServiceAccountToken: false
      enableServiceLinks: false # the programs read variables named DFS_* as settings
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: dfs-store}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: dfs-store}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: store
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [dfs-storaged]
          args:
            - --data=/data/store
            - --name=$(POD_NAME)
            - --host=$(NODE_NAME)
            - --listen=0.0.0.0:7410
            - --advertise=$(POD_IP):7410 # nodes do not know the names of the cluster's DNS
            - --http=0.0.0.0:7481
          env:
            - {name: DFS_NAMESERVER, value: "dfs-nameserver-0:7400,dfs-nameserver-1:7400,dfs-nameserver-2:7400"}
            - {name: DFS_KEYS, value: /keys}
            - {name: DFS_CLASS, value: auto} # ssd or hdd; virtual disks are often detected wrongly
            - {name: DFS_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}} # as --zone
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          ports:
            - {name: dfs, containerPort: 7410}
            - {name: status, containerPort: 7481}
          startupProbe: # a day: on an empty volume it has no pages while it waits for the name server or for a person
            httpGet: {path: /healthz, port: status}
            periodSeconds: 5
            failureThreshold: 17280
          livenessProbe:
            httpGet: {path: /healthz, port: status}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe: # updates and drains take the next store only when this one has caught up
            exec:
              command: [dfs-container, caught-up, "7481"]
            periodSeconds: 5
            timeoutSeconds: 8
            successThreshold: 2
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: server-key, mountPath: /keys/0-secret, readOnly: true}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      volumes:
        - name: server-key
          secret: {secretName: dfs-server-key, optional: true, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dfs-store
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-store}
