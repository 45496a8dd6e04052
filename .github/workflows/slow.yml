# SPDX-License-Identifier: Apache-2.0
#
# Runs the portability tests and the fuzzer once a week.
# This workflow is checked by actionlint (tools/check-workflows). It has not run on GitHub.
name: slow

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml
    with:
      target: test-slow
