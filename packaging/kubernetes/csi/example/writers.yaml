# Two pods, on different nodes if possible, append to one file in a volume. They meet the restricted Pod Security level.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: shared
spec:
  storageClassName: dfs
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 100Mi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dfs-csi-example
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-csi-example}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dfs-csi-example}
    spec:
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: dfs-csi-example}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: writer
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [sh, -c, "trap exit TERM; while sleep 1; do uname -n >> /shared/log; done"]
          volumeMounts: [{name: shared, mountPath: /shared}]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: shared
          persistentVolumeClaim: {claimName: shared}
