# SPDX-License-Identifier: Apache-2.0
#
# always_run: pre-commit does not count a deleted file as a change, and a deleted pool takes addresses away.
- id: steellb-check
  name: steellb check
  description: Find errors in MetalLB manifests.
  entry: hooks/pre-commit check
  language: script
  always_run: true
  pass_filenames: false
  stages: [pre-commit, pre-merge-commit, pre-push, manual]
  minimum_pre_commit_version: 3.2.0
- id: steellb-plan
  name: steellb plan
  description: Fail if the change would move the address of a Service, or if the manifests have errors.
  entry: hooks/pre-commit plan
  language: script
  always_run: true
  pass_filenames: false
  stages: [pre-commit, pre-merge-commit, pre-push, manual]
  minimum_pre_commit_version: 3.2.0
