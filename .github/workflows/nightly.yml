# No pull request and no release waits for these jobs.
name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    strategy:
      fail-fast: false
      matrix:
        part: [profiles, simulator, rules, sanitizers, fuzz, debian-13, long]
    uses: ./.github/workflows/tests.yml
    with:
      arguments: nightly ${{ matrix.part }}
      minutes: 360
