# Two pods append to one file in the cluster's directory /example.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dfs-example
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: dfs-example}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dfs-example}
    spec:
      containers:
        - name: writer
          image: dfs
          imagePullPolicy: IfNotPresent
          command: [sh, -c, "trap exit TERM; while uname -n >> /shared/log; do sleep 1; done"]
          livenessProbe: # if the node's mount has ended for good, only a new container sees the next one
            exec:
              command: [stat, -f, /shared]
            timeoutSeconds: 10
            failureThreshold: 12
          volumeMounts: [{name: shared, mountPath: /shared}]
      volumes:
        - name: shared
          # Always "Directory", and below the mount point: then no container starts while DFS is not mounted.
          hostPath: {path: /mnt/dfs/example, type: Directory}
