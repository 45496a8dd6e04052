# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: defaults
description: The default values of the chart steellb, for upgrades with --reuse-values
type: library
version: 1.0.0
