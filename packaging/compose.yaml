# A whole DFS cluster on one machine, for podman-compose and docker compose: see containers/README.md.
# Nothing authenticates anybody between these containers: let only those that you trust into their network.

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

# A store is called by its host name. No service names a store in depends_on, or podman would refuse to replace it.
x-store: &store
  <<: *daemon
  command: [dfs-container, store]
  environment:
    DFS_NAMESERVER: nameserver:7400
  healthcheck:
    <<: *health
    test: dfs-container ready 7481

services:
  nameserver:
    <<: *daemon
    hostname: nameserver
    command: [dfs-container, nameserver, --replicas=2, --nodes-expected=3]
    volumes: ["names:/data", "backups:/backups"]
    healthcheck:
      <<: *health
      test: dfs-container ready 7480

  store1:
    <<: *store
    hostname: store1
    volumes: ["store1:/data"]

  store2:
    <<: *store
    hostname: store2
    volumes: ["store2:/data"]

  store3:
    <<: *store
    hostname: store3
    volumes: ["store3:/data"]

  gateway:
    <<: *daemon
    hostname: gateway
    command: [dfs-container, gateway]
    depends_on: [nameserver]
    environment:
      DFS_NAMESERVER: nameserver:7400
      PUBLISHED_ON: ${DFS_GATEWAY_IP:-127.0.0.1}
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
    depends_on: [nameserver]
    environment:
      DFS_NAMESERVER: nameserver:7400
    devices: ["/dev/fuse:/dev/fuse"]
    cap_add: [SYS_ADMIN]
    security_opt: [apparmor=unconfined] # the engines' profiles forbid mounting
    healthcheck:
      <<: *health
      test: dfs-container ready 7490

volumes:
  names: {}
  backups: {}
  store1: {}
  store2: {}
  store3: {}
