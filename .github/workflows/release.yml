# SPDX-License-Identifier: Apache-2.0
#
# A pushed tag is tested, on Linux and on a Mac, and only then published. Started by hand, the workflow publishes nothing.
# No check waits for another one to pass, so that one run shows all failures. Only the Mac needs the files of the job `build`.
# This workflow is checked by actionlint (tools/check-workflows). It has not run on GitHub.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

concurrency: release-${{ github.ref }}

env:
  SOURCE_URL: ${{ github.server_url }}/${{ github.repository }} # links the image to this repository

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        target: [test-all, test-release]
    uses: ./.github/workflows/test.yml
    with:
      target: ${{ matrix.target }}

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: debian:12
    steps:
      - &install
        name: Install git and make
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git make
          git config --system safe.directory '*'
      - &checkout
        uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the version comes from the tags
          persist-credentials: false
      - run: make release
      - uses: actions/upload-artifact@v7
        with:
          name: darwin
          path: build/release/steellb-darwin-*
          if-no-files-found: error
          retention-days: 7

  mac:
    needs: build
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - *checkout
      - uses: actions/download-artifact@v8
        with:
          name: darwin
          path: build/release
      - run: make test-command STEELLB=build/release/steellb-darwin-arm64
      # GitHub is retiring its Intel Macs, and Apple is retiring Rosetta. Neither must block a release.
      - name: Test the Intel binary under Rosetta
        if: ${{ !cancelled() }}
        run: |
          arch -x86_64 /usr/bin/true || sudo softwareupdate --install-rosetta --agree-to-license || true
          if arch -x86_64 /usr/bin/true; then
            make test-command STEELLB=build/release/steellb-darwin-amd64
          else
            echo "::warning::This runner has no Rosetta, so steellb-darwin-amd64 was not tested."
          fi

  # tests/release builds the Dockerfile with Podman. No published file comes from it, so the release does not wait for this job.
  docker:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - *checkout
      - run: docker build -t steellb . && docker run --rm steellb version
      - run: make cli CONTAINER_TOOL=docker && build/cli/steellb version
        if: ${{ !cancelled() }}

  # Tries the key and the permissions of the job `push`. It opens an upload to the registry, and cancels it.
  access:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: debian:12
    permissions: &push-permissions
      contents: read
      packages: write # the image and the chart
      id-token: write # cosign signs as this workflow, unless the secret COSIGN_KEY is set
    steps:
      - *install
      - *checkout
      - run: tools/deps build image install
      - run: tools/release --check --registry="ghcr.io/$GITHUB_REPOSITORY_OWNER"
        env: &push-secrets
          REGISTRY_USER: ${{ github.actor }}
          REGISTRY_PASSWORD: ${{ github.token }}
          COSIGN_KEY: ${{ secrets.COSIGN_KEY }}
          COSIGN_PASSWORD: ${{ secrets.COSIGN_PASSWORD }}

  manual:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - *checkout
      - run: sudo apt-get update && sudo apt-get install -y mandoc
      - run: tools/site
      - uses: actions/upload-artifact@v7
        with:
          name: manual
          path: build/site
          if-no-files-found: error
          retention-days: 30

  # A release is reproducible, so this job makes the files that were tested once more.
  push:
    needs: [test, mac, access, manual]
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: debian:12
    permissions: *push-permissions
    steps:
      - *install
      - *checkout
      - run: >-
          make release REGISTRY="ghcr.io/$GITHUB_REPOSITORY_OWNER"
          DOWNLOADS="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME"
        env: *push-secrets
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: build/release
          if-no-files-found: error
          retention-days: 30

  # A job of its own can be repeated; `make release` refuses a version that it has pushed.
  publish:
    needs: push
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # the release and its files
    steps:
      - *checkout
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: build/release
      - run: make publish
        env:
          GH_TOKEN: ${{ github.token }}

  # Publishes the static web UI at / and the manual at /docs/, if the repository variable PUBLISH_PAGE is true.
  page:
    needs: publish
    if: vars.PUBLISH_PAGE == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      pages: write
      id-token: write # GitHub Pages checks where a deployment comes from
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: build/release
      - run: tar -xzf build/release/steellb-page.tar.gz -C build
      - uses: actions/download-artifact@v8
        with:
          name: manual
          path: build/steellb-page/docs
      - uses: actions/upload-pages-artifact@v5
        with:
          path: build/steellb-page
      - id: deploy
        uses: actions/deploy-pages@v5
