name: ci

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * 1" # weekly: all tests with new seeds, and advisories, which appear without a change here

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    # The tests need root, and the right to create namespaces and to mount disks.
    container:
      image: rust:1-bookworm
      options: --privileged --init
    timeout-minutes: ${{ github.event_name == 'schedule' && 180 || 60 }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
      - name: The history has the earlier releases
        run: git config --global --add safe.directory "$PWD" && tests/releases/build.sh --check
      - run: rustup component add rustfmt clippy
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: taiki-e/install-action@nextest
      - uses: actions/cache@v6
        with:
          path: |
            /usr/local/cargo/registry
            target
          key: ${{ runner.os }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'tests/previous-release') }}
          restore-keys: ${{ runner.os }}-
      - if: github.event_name != 'schedule'
        run: .ci/run
      - if: github.event_name == 'schedule'
        run: .ci/run --all
        env:
          GRAPEVINE_SEED: ${{ github.run_number }}000

  advisories:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories
          rust-version: "1.100.0" # the action's own toolchain can be older than Cargo.toml requires
