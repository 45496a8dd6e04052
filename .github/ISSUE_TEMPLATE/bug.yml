# SPDX-License-Identifier: Apache-2.0
name: Bug report
description: Something does not work, or works differently than in MetalLB.
body:
  - type: markdown
    attributes:
      value: >-
        Report a vulnerability privately, as SECURITY.md says. This report is public: remove passwords and keys, and replace the
        names and addresses that you do not want to show.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: If MetalLB behaves differently with the same objects, say how.
    validations:
      required: true
  - type: textarea
    id: version
    attributes:
      label: Version
      description: The output of `steellb version`. For a cluster, also the tag of the image and the output of `kubectl version`.
      render: text
    validations:
      required: true
  - type: input
    id: kernel
    attributes:
      label: Kernel version
      description: The output of `uname -srm` on an affected node. `kubectl get nodes -o wide` also shows the version.
  - type: textarea
    id: log
    attributes:
      label: Log
      description: >-
        The end of the log. After a crash, use `kubectl logs --previous`, and include the whole line "steellb crashed" with its backtrace.
      render: text
  - type: textarea
    id: explain
    attributes:
      label: Explanation
      description: >-
        The output of `kubectl steellb explain SERVICE` for a Service that is affected. Without a cluster, that of
        `steellb explain SERVICE -f FOLDER`.
      render: text
  - type: textarea
    id: objects
    attributes:
      label: Objects
      description: The pools, advertisements, peers and Services with which it happens. They can become a test case.
      render: yaml
  - type: input
    id: network
    attributes:
      label: Environment
      description: The distribution of Kubernetes, the network plugin, the mode of kube-proxy, and for BGP the router.
