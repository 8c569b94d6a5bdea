# A whole DFS cluster on one machine, for podman-compose and docker compose: see docs/containers.md.
# A new cluster is secure: the servers share the key in the volume "keys", the client and the gateway the one in "client-keys".
# An existing open cluster stays open.

x-daemon: &daemon
  image: ${DFS_IMAGE:-localhost/dfs:latest}
  restart: unless-stopped
  stop_grace_period: 30s
  user: "7400:7400"
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-health: &health
  interval: 10s
  timeout: 5s
  retries: 3
  start_period: 30s

x-cluster: &cluster
  DFS_NAMESERVER: nameserver:7400,nameserver2:7400,nameserver3:7400
  DFS_KEYS: /keys

# Servers are called by their host names. No service names one in depends_on, or podman would refuse to replace it.
x-nameserver: &nameserver
  <<: *daemon
  command: [dfs-container, nameserver, --closed, --replicas=2, --nodes-expected=3]
  environment: *cluster
  healthcheck:
    <<: *health
    test: dfs-container ready 7480

x-store: &store
  <<: *daemon
  command: [dfs-container, store]
  environment: *cluster
  healthcheck:
    <<: *health
    test: dfs-container ready 7481

services:
  nameserver: # creates the cluster
    <<: *nameserver
    hostname: nameserver
    volumes: ["names:/data", "backups:/backups", "keys:/keys", "client-keys:/client-keys"]

  nameserver2:
    <<: *nameserver
    hostname: nameserver2
    volumes: ["names2:/data", "backups:/backups", "keys:/keys", "client-keys:/client-keys"]

  nameserver3:
    <<: *nameserver
    hostname: nameserver3
    volumes: ["names3:/data", "backups:/backups", "keys:/keys", "client-keys:/client-keys"]

  store1:
    <<: *store
    hostname: store1
    volumes: ["store1:/data", "keys:/keys"]

  store2:
    <<: *store
    hostname: store2
    volumes: ["store2:/data", "keys:/keys"]

  store3:
    <<: *store
    hostname: store3
    volumes: ["store3:/data", "keys:/keys"]

  gateway:
    <<: *daemon
    hostname: gateway
    command: [dfs-container, gateway]
    environment:
      <<: *cluster
      PUBLISHED_ON: ${DFS_GATEWAY_IP:-127.0.0.1}
    volumes: ["client-keys:/keys"]
    ports: ["${DFS_GATEWAY_IP:-127.0.0.1}:${DFS_GATEWAY_PORT:-7470}:7470"]
    healthcheck:
      <<: *health
      test: dfs-container ready 7470

  client: # has the cluster at /mnt/dfs
    image: ${DFS_IMAGE:-localhost/dfs:latest}
    restart: unless-stopped
    stop_grace_period: 30s
    hostname: client
    command: [dfs-container, client]
    environment: *cluster
    volumes: ["client-keys:/keys"]
    devices: ["/dev/fuse:/dev/fuse"]
    cap_add: [SYS_ADMIN]
    security_opt: [apparmor=unconfined] # the engines' profiles forbid mounting
    healthcheck:
      <<: *health
      test: dfs-container ready 7490

volumes:
  names: {}
  names2: {}
  names3: {}
  backups: {}
  keys: {}
  client-keys: {}
  store1: {}
  store2: {}
  store3: {}
