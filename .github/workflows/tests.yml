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

jobs:
  tests:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-latest, python: "3.11", run: bash .ci/run }
          - { os: ubuntu-latest, python: "3.15", run: 'python dev.py test -m "not (browser or exhaustive or registry or release or habit)"' }
          - { os: windows-latest, python: "3.11", run: 'python dev.py test -m "not (browser or exhaustive or registry or release or habit)"' }
          - { os: macos-latest, python: "3.13", run: 'python dev.py test -m "not (browser or exhaustive or registry or release or habit)"' }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - run: ${{ matrix.run }}

  all: # every case, also those that .ci/run leaves out
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: bash .ci/tests python dev.py test --all

  unpinned:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        include:
          - { versions: newest, python: "3.x" }
          - { versions: lowest, python: "3.11" }
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - run: bash .ci/versions ${{ matrix.versions }}
