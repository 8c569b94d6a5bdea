name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests/lint.sh finds the new files in the history
          persist-credentials: false

      - name: Prepare the runner
        run: |
          sudo modprobe -a fuse loop overlay veth bridge
          # Test clusters refuse snapshots on a disk that is 90 % full.
          sudo rm -rf /usr/local/lib/android /usr/share/dotnet
          sudo install -d -m 1777 /mnt/dfs-tmp

      # In Debian, which has all the packages that the tests install. They need mounts and namespaces (--privileged), new loop
      # devices (/dev), a process that reaps daemons (--init), and a /tmp that can be the upper layer of an overlay.
      - name: Build and test
        run: |
          docker run --rm --privileged --init --ulimit nofile=1048576 \
            --volume /dev:/dev --volume /mnt/dfs-tmp:/tmp --volume "$PWD:/checkout:ro" \
            --env CI --env DFS_KEEP_LOGS=/tmp/logs --env DEBIAN_FRONTEND=noninteractive debian:12 bash -ec '
              apt-get update -q
              apt-get install -y -q --no-install-recommends man-db netbase systemd
              cp -r /checkout /src
              bash /src/.ci/run'

      - name: Collect the logs of failed tests
        if: failure()
        run: sudo tar -czf logs.tar.gz -C /mnt/dfs-tmp --ignore-failed-read logs

      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs
          path: logs.tar.gz
