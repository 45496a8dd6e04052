# SPDX-License-Identifier: Apache-2.0
"""The GitHub Action and the pre-commit hooks, as their users run them. STEELLB names the program that the release has."""
from lab.forge import forge_fixture  # noqa: F401
