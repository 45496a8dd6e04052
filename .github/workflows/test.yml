# SPDX-License-Identifier: Apache-2.0
#
# This workflow is checked by actionlint (tools/check-workflows). It has not run on GitHub.
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      target:
        description: The target of make.
        type: string
        required: true

permissions:
  contents: read

env:
  TARGET: ${{ inputs.target || 'test-all' }}

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: tools/run-tests "${TARGET#test-}" --list | jq -Rnr '"suites=\([inputs])"' >>"$GITHUB_OUTPUT"

  test:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    # A container, not sudo on the runner: the tests are written for the compilers and routers of Debian, and the image takes its
    # libraries from there. They need namespaces and mounts (--privileged), cgroups for kubelets (--cgroupns), a /tmp that is no
    # overlay for containerd, memory for etcd's files, and a first process that reaps orphans.
    container:
      image: debian:12
      options: --privileged --cgroupns=host --volume /tmp --shm-size=4g --init
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    steps:
      # GitHub guarantees only 14 GB of free disk space. The packages, the Go caches and the builds can need more.
      - name: Delete the runner's Android and .NET SDKs
        if: runner.environment == 'github-hosted'
        run: rm -rf /unused/android/* /unused/dotnet/*
      # Without git, actions/checkout downloads an archive. The checkout belongs to the runner's user, not to root.
      - name: Install git and make
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git make
          git config --system safe.directory '*'
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the tests build earlier commits
          persist-credentials: false
      # tools/build-cluster names each directory by a hash of its inputs, so an older cache is safe to start from.
      - name: Restore Kubernetes, MetalLB and the other Go programs
        id: go
        uses: actions/cache/restore@v5
        with:
          path: ~/.cache/steellb-tests/cluster-*
          key: go-${{ hashFiles('tools/build-cluster', 'tests/**/go.*', 'tests/**/*.go') }}
          restore-keys: go-
      # The tests of tools/rootless need user namespaces without CAP_SYS_ADMIN, which Ubuntu restricts.
      - name: Allow user namespaces
        if: runner.environment == 'github-hosted' && matrix.suite == 'tools'
        run: echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - run: make "$TARGET" SUITES="$SUITE"
        env:
          SUITE: ${{ matrix.suite }}
      - name: Save the Go programs from one suite that builds them all
        if: matrix.suite == 'image' && steps.go.outputs.cache-hit != 'true'
        uses: actions/cache/save@v5
        with:
          path: ~/.cache/steellb-tests/cluster-*
          key: ${{ steps.go.outputs.cache-primary-key }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs-${{ env.TARGET }}-${{ matrix.suite }}
          path: |
            build/test-logs
            build*/meson-logs
            build-*/findings
          if-no-files-found: ignore
