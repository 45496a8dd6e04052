# SPDX-License-Identifier: Apache-2.0
name: SteelLB plan
description: Check MetalLB manifests, and fail if a change would move the address of a Service.

inputs:
  path:
    description: Files or folders of manifests, one per line, from the top of the repository.
    default: .
  command:
    description: plan compares with the base and finds errors; check only finds errors.
    default: plan
  base:
    description: The branch, tag or commit to compare with. By default, what the pull request or the push changes.
    default: ""
  options:
    description: More options of the command, each as --NAME or --NAME=VALUE, separated by spaces.
    default: ""
  program:
    description: The steellb to run. By default, that of the release which `uses` names.
    default: ""
  working-directory:
    description: The checkout, if actions/checkout was given a path.
    default: .

runs:
  using: composite
  steps:
    # Values reach the script only as variables, so none is read as shell code. In `run`, github.action_repository and
    # github.action_ref are empty, and in a container github.action_path is a path of the host.
    - run: '"$GITHUB_ACTION_PATH/hooks/action"'
      shell: sh
      working-directory: ${{ inputs.working-directory }}
      env:
        INPUT_PATH: ${{ inputs.path }}
        INPUT_COMMAND: ${{ inputs.command }}
        INPUT_BASE: ${{ inputs.base }}
        INPUT_OPTIONS: ${{ inputs.options }}
        STEELLB: ${{ inputs.program || env.STEELLB }}
        STEELLB_REPOSITORY: ${{ github.action_repository && format('{0}/{1}', github.server_url, github.action_repository) }}
        STEELLB_REF: ${{ github.action_ref }}
        EVENT_PULL_BASE: ${{ github.event.pull_request.base.ref }}
        EVENT_PULL_HEAD: ${{ github.event.pull_request.head.sha }}
        EVENT_BEFORE: ${{ github.event.merge_group.base_sha || github.event.before }}
        EVENT_DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
