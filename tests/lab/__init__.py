# SPDX-License-Identifier: Apache-2.0
"""Fixtures shared by the test suites, the benchmarks and the demo: networks, clusters, peers and Kubernetes objects."""
