# In an open cluster, whoever reaches ports 7400 and 7410 owns the data.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: dfs-servers
spec:
  podSelector: {}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
        # Mounts call from the nodes themselves. Put their addresses here; this range belongs to nobody.
        - ipBlock: {cidr: 192.0.2.0/24}
      ports: [{port: 7400}, {port: 7410}]
    - from:
        - namespaceSelector:
            matchLabels: {dfs-monitoring: allowed}
      ports: [{port: 7480}, {port: 7481}]
---
# The gateway speaks TLS and asks for tokens.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: dfs-gateway
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: dfs-gateway}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector: {}
      ports: [{port: 7470}]
