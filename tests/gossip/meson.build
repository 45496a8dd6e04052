# Interoperability with memberlist, which is built with Go on the first run.
gossip_tool = executable('gossip_tool', 'gossip_tool.c', dependencies: [membership, tool])
