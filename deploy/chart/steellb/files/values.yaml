# SPDX-License-Identifier: Apache-2.0
# Made from the values.yaml of the chart steellb by tools/check-chart --update.
packaged:
  repository: steellb
  tag: ""
