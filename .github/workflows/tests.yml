name: tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "17 4 * * 1"

permissions:
  contents: read

# A new push to a branch or a pull request cancels the run for its earlier commit.
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  tests:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-latest, run: bash .ci/run check }
          - { os: ubuntu-latest, run: bash .ci/run main }
          - { os: ubuntu-latest, run: bash .ci/run further }
          - { os: windows-latest, run: 'python dev.py test -m "not (browser or exhaustive or registry or release or habit)"' }
          - { os: macos-latest, run: 'python dev.py test -m "not (browser or exhaustive or registry or release or habit)"' }
    runs-on: ${{ matrix.os }}
    continue-on-error: ${{ matrix.os != 'ubuntu-latest' }} # groupkit has not yet been tested on the other systems
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6 # Pyodide's version, for tests/platforms/test_pyodide_versions.py
        with:
          python-version: "3.14"
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v6
        with:
          node-version-file: package.json
      - run: ${{ matrix.run }}
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: failures-${{ strategy.job-index }}
          path: |
            .screens/
            build/times/
          include-hidden-files: true
          if-no-files-found: ignore

  all: # every case, also those that .ci/run leaves out
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v6
        with:
          node-version-file: package.json
      - run: bash .ci/tests python dev.py test --all
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: failures-all
          path: |
            .screens/
            build/times/
          include-hidden-files: true
          if-no-files-found: ignore

  unpinned:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        include:
          - { versions: newest, python: "3.x" }
          - { versions: lowest, python: "3.15" }
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - uses: actions/setup-node@v6
        with:
          node-version-file: package.json
      - run: bash .ci/versions ${{ matrix.versions }}
