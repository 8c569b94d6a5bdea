# An addition to compose.yaml: its stores are on hard disks, and each gets a second one on an SSD. See docs/containers.md.
# Stores with the same DFS_HOST fail together, so they get no two replicas of a block. It defaults to the container's host name.

x-ssd: &ssd
  image: ${DFS_IMAGE:-localhost/dfs:latest}
  restart: unless-stopped
  stop_grace_period: 30s
  user: "7400:7400"
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  command: [dfs-container, store]
  healthcheck:
    interval: 10s
    timeout: 5s
    retries: 3
    start_period: 30s
    test: dfs-container ready 7481

x-ssd-settings: &settings
  DFS_NAMESERVER: nameserver:7400,nameserver2:7400,nameserver3:7400
  DFS_KEYS: /keys
  DFS_CLASS: ssd

services:
  store1:
    environment:
      DFS_CLASS: hdd

  store1-ssd:
    <<: *ssd
    hostname: store1-ssd
    environment:
      <<: *settings
      DFS_HOST: store1
    volumes: ["store1-ssd:/data", "keys:/keys"]

  store2:
    environment:
      DFS_CLASS: hdd

  store2-ssd:
    <<: *ssd
    hostname: store2-ssd
    environment:
      <<: *settings
      DFS_HOST: store2
    volumes: ["store2-ssd:/data", "keys:/keys"]

  store3:
    environment:
      DFS_CLASS: hdd

  store3-ssd:
    <<: *ssd
    hostname: store3-ssd
    environment:
      <<: *settings
      DFS_HOST: store3
    volumes: ["store3-ssd:/data", "keys:/keys"]

volumes:
  store1-ssd: {}
  store2-ssd: {}
  store3-ssd: {}
