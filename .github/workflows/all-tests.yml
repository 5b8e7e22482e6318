# Runs every shard of the long tests and of the tests with peers, of which each change runs only one.
# This workflow passes actionlint, but it has not run on GitHub yet.
name: All tests

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  # release.yml calls this workflow before it publishes anything.
  workflow_call:

permissions:
  contents: read

jobs:
  shard:
    name: Shard ${{ matrix.shard }}
    strategy:
      fail-fast: false
      matrix:
        shard: [1/4, 2/4, 3/4, 4/4]
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # test.yml explains the container and the first steps.
    container:
      image: node:26-bookworm
      options: --privileged --init
    env:
      SHARD: ${{ matrix.shard }}
      QUORATE_EXECUTION_APIS: /tmp/execution-apis/tests
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Fetch Ethereum's public tests for JSON-RPC, in the version for which we list the expected failures
        run: |
          git clone https://github.com/ethereum/execution-apis /tmp/execution-apis
          git -C /tmp/execution-apis checkout 033ca6e69da000445840d2060ff47e5e56172a86
      - run: npm run peers
      - run: npm run test:long -- --shard "$SHARD"
      - if: ${{ !cancelled() }}
        run: npm run test:peers -- --shard "$SHARD"

  compose:
    name: The first start with Docker Compose
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      COMPOSE_FILE: deploy/compose.yaml
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # --wait returns when each member passes the image's health check.
      - run: docker compose up --build --wait --wait-timeout 180
      - name: Write at one member, and read at another through its published port
        run: |
          docker compose exec -T n2 quorate kv put greeting hello --endpoints localhost:7502
          key=$(printf greeting | base64)
          curl --fail --silent --data "{\"key\":\"$key\"}" http://127.0.0.1:32379/v3/kv/range | grep "$(printf hello | base64)"
      - if: ${{ failure() }}
        run: docker compose logs
