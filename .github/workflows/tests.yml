# ci.yml and nightly.yml call this workflow, which runs tests/run.sh on Debian 12.
name: Tests

on:
  workflow_call:
    inputs:
      arguments:
        description: The arguments of tests/run.sh.
        type: string
        default: ""
      minutes:
        description: The time limit.
        type: number
        required: true

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests/lint.sh finds the new files in the history, and the upgrade test builds the last release.
          persist-credentials: false

      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none

      - name: Prepare the runner
        run: |
          sudo modprobe -a fuse loop overlay veth bridge
          # Test clusters refuse snapshots on a disk that is 90 % full.
          sudo rm -rf /usr/local/lib/android /usr/share/dotnet
          sudo install -d -m 1777 /mnt/dfs-tmp /mnt/dfs-var-tmp

      # Debian has all the packages that the tests install. The tests need mounts and namespaces (--privileged), new loop devices (/dev),
      # a process that reaps daemons (--init), and a /tmp and /var/tmp that can be layers of an overlay.
      - name: Build and test
        env:
          ARGUMENTS: ${{ inputs.arguments }}
        run: |
          docker run --rm --privileged --init --ulimit nofile=1048576 \
            --volume /dev:/dev --volume /mnt/dfs-tmp:/tmp --volume /mnt/dfs-var-tmp:/var/tmp --volume "$PWD:/checkout:ro" \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            --env ARGUMENTS --env CI --env DFS_KEEP_LOGS=/tmp/logs --env DEBIAN_FRONTEND=noninteractive debian:12 bash -ec '
              apt-get update -q
              apt-get install -y -q --no-install-recommends ca-certificates man-db netbase systemd
              cp -r /checkout /src
              /src/packaging/install-toolchain.sh
              bash /src/.ci/run $ARGUMENTS'

      - name: Collect the logs of failed tests
        if: failure()
        run: sudo tar -czf logs.tar.gz -C /mnt/dfs-tmp --ignore-failed-read logs

      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs ${{ inputs.arguments }}
          path: logs.tar.gz
