/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rows of a table: each code of model/problem.h, with its cause and its next step.
 *
 * $1 is an argument of one word, and @1 is a list or a phrase. If a cause gets too long, a phrase
 * loses its end. ~1 loses its beginning instead. Speakers report the codes of probes and hop tests
 * with their arguments, so these must keep their names and their order.
 */
#ifdef CODE
/* clang-format off */

/* --- the Service and its IP --- */
CODE(NOT_LOAD_BALANCER, "it is not of type LoadBalancer", "set spec.type: LoadBalancer")
CODE(OTHER_CLASS, "its loadBalancerClass $1 belongs to another load balancer, which has not given it an address",
     "install that load balancer, or create the Service again @2")
CODE(OTHER_LOAD_BALANCER, "its loadBalancerClass is $1, so SteelLB leaves it alone", "if it does not work, check that load balancer")
CODE(NGINX_CLASS, "NGINX Gateway Fabric has given it a loadBalancerClass of its own", "@1")
CODE(STATUS_CONFLICT, "another load balancer ($1) has written $2 to its status",
     "turn that load balancer off (on k3s, with --disable=servicelb), or select one with spec.loadBalancerClass")
CODE(NO_POOL, "it has no address, since there is no IPAddressPool in namespace $1", "create one")
CODE(POOL_ELSEWHERE, "IPAddressPool $1 is in namespace $2, but SteelLB reads only namespace $3",
     "create the pool and its advertisement in namespace $3")
CODE(POOL_FULL, "it has no address, since pool $1 is full", "add addresses to that IPAddressPool")
CODE(POOL_HAS_NODE, "it has no address, since pool $1 is full: $2 is the address of node $3, and is not assigned",
     "replace the addresses of nodes in that IPAddressPool with unused ones")
CODE(NO_ADDRESS, "it has no address: ~1", "@2")
CODE(NOT_ASSIGNED, "the controller has not assigned an address yet", "if that lasts, check that the controller is ready, and read its log")
CODE(INVALID_CONFIG, "the configuration is invalid: @1", "correct that object. `steellb check` lists all errors")
CODE(NOT_PERMITTED, "this account may not list $1 objects", "bind the ClusterRole steellb-viewer to it")

/* --- advertisements and nodes --- */
CODE(NO_ADVERTISEMENT, "no L2Advertisement and no BGPAdvertisement covers pool $1", "create one, or list $1 in its ipAddressPools")
CODE(UNKNOWN_POOL, "no advertisement covers pool $1: $2 $3 names pool $4, which does not exist", "list $1 in the ipAddressPools of $2 $3")
CODE(SERVICE_NOT_SELECTED, "the serviceSelectors of $1 @2 do not match the labels of the Service (@3)", "label the Service or widen serviceSelectors")
CODE(NODE_NOT_SELECTED, "the nodeSelectors of $1 @2 match no node", "label a node or widen nodeSelectors")
CODE(SHARED_WITH_SELECTORS, "the Service carries the annotation allow-shared-ip and L2Advertisement @1 has serviceSelectors, so no node may announce it",
     "remove the annotation or the serviceSelectors")
CODE(NO_INTERFACE, "no node has the interface @1", "@2")
CODE(NO_NODE, "there is no Node", "add the Node objects to the input")
CODE(NO_ELIGIBLE_NODE, "no node is eligible: @1", "@2")
CODE(POD_WITHOUT_SPEAKER, "it has externalTrafficPolicy Local, but its Pod runs on node $1, which has no speaker",
     "let the speakers run on that node, or set externalTrafficPolicy: Cluster")
CODE(TAINTED_NODE, "it has externalTrafficPolicy Local, but its Pod runs on node $1, which has the taint $2 and no speaker",
     "tolerate that taint in the chart value speaker.tolerations, or set externalTrafficPolicy: Cluster")
CODE(CONFLICTING_ADVERTISEMENTS, "the @1", "@2")
CODE(NO_PEER, "there is no BGPPeer", "create one")
CODE(UNKNOWN_PEER, "the peers of the BGPAdvertisements name no BGPPeer that exists", "correct the names or leave peers empty")
CODE(PEER_WITHOUT_NODE, "no BGPPeer selects a node that may announce", "widen the nodeSelectors of a BGPPeer or label a node")
CODE(PEER_WITHOUT_FAMILY, "no BGPPeer of the nodes that may announce carries $1", "set dualStackAddressFamily or add a peer of that family")
CODE(NO_SOURCE, "node $1 has no interface that can answer for the address", "@2")
CODE(NOT_STEERED, "node $1 announces the shared IP, but has no Pod for @2 and cannot pass the traffic on (@3)",
     "run the Pods of all Services of this IP on one node, use externalTrafficPolicy Cluster, or remove that cause")
CODE(CANNOT_SHARE, "the speaker on node $1 does not support steellb.io/share, so clients may reach a node without an endpoint", "upgrade that speaker")
CODE(STEERED_TO_DEAD_NODE, "its ports are steered to node $1, which is down or has no running speaker", "check that node and its speaker")
CODE(AGGREGATE, "node $1 announces the aggregate $2 for other Services, but drops the traffic of this one, which has externalTrafficPolicy Local and no Pod there",
     "add a BGPAdvertisement without aggregation for pool $3")
CODE(BROADCAST, "$1 is the broadcast address of the nodes' subnet", "remove it from the pool \"$2\"")
CODE(OUTSIDE_SUBNET, "$1 is outside the nodes' subnet $2, and the router does not route it to them", "change the pool \"$3\" to unused IPs in $2")
CODE(INSIDE_SUBNET, "pool $1 is announced only by BGP, but lies in the nodes' subnet $2, whose hosts look for its IPs with ARP or NDP and get no reply",
     "add an L2Advertisement, or use IPs outside that subnet")
CODE(OTHER_INTERFACE, "no host answers for its IP, and spec.interfaces of the L2Advertisement allows only @1",
     "correct that field if the clients are on another link")
CODE(LISTED_NODE_NOT_READY, "node $1 is not ready, but stays listed because no other node can serve it", "run `kubectl describe node $1`")

/* --- Pods and ports --- */
CODE(IDLE, "@1 is scaled to zero", "scale it up when you need the Service")
CODE(NO_POD, "no Pod has the labels $1", "compare the selector of the Service with `kubectl get pods -n $2 --show-labels`")
CODE(NO_POD_ADDRESS, "no Pod has the labels $1, or none has an address yet", "see `kubectl get pods -n $2 -l $1`")
CODE(NO_POD_CREATED, "@1 has not created any Pod", "run `kubectl get events -n $2` to see whether a quota or an admission rule prevents it")
CODE(NO_ENDPOINT, "the Service has no endpoint; its Pods may be starting, unschedulable or scaled to zero, or the selector may match none",
     "in a cluster, `kubectl steellb explain` shows which")
CODE(NO_READY_ENDPOINT, "it has no ready endpoint", "check its Pods, or its EndpointSlices if it has no selector")
CODE(ENDPOINT_NOT_READY, "its only endpoint is neither ready nor serving", "see the Pods and their readiness")
CODE(ENDPOINTS_NOT_READY, "none of its $1 endpoints is ready or serving", "see the Pods and their readiness")
CODE(ENDPOINTS_UNHEALTHY, "the endpoints on @1 fail their probe", "check the servers on these nodes")
CODE(POD_NOT_READY, "Pod $1 @3", "run `kubectl describe pod -n $2 $1`")
CODE(POD_STARTING, "with publishNotReadyAddresses, @1 gets connections, but @2", "wait until it is ready")
CODE(TARGET_PORT, "the Service sends port $1 to port $2 of its Pods, but they declare only @3", "set targetPort@4")
CODE(TARGET_PORT_UNDECLARED, "nothing seems to listen on port $2 of its Pods, to which the Service sends port $1",
     "check that the Pods listen on targetPort $2")
CODE(TARGET_PORT_NAME, "port $1 has targetPort \"$2\", but no ready Pod has a $3 port with that name", "set targetPort@4")
CODE(PORT_NOT_LISTED, "port $1 has no endpoints, because no EndpointSlice lists a $2 port with the name \"$3\"",
     "give the port the same name and protocol in the Service and its EndpointSlices")
CODE(NOT_LISTENING, "its Pods do not listen on the targetPort of port $1, or a firewall resets the connections",
     "compare the targetPort with the port on which the application listens")
CODE(NETWORK_POLICY, "connections do not get through, and its Pods are selected by NetworkPolicy @1",
     "run `kubectl describe networkpolicy -n $2`, and check that the clients are admitted")
CODE(OTHER_PROXY, "the Service has the label $1, so kube-proxy ignores it", "remove the label, or check the proxy that it names")
CODE(NO_PROXY, "node $1 has no kube-proxy Pod", "run `kubectl get pods -n kube-system -l k8s-app=kube-proxy -o wide`")
CODE(PROXY_NOT_READY, "the kube-proxy on $1 is not ready: Pod $2 @3", "run `kubectl describe pod -n kube-system $2`")
CODE(PROXY_NOT_FORWARDING, "the proxy of $1 does not forward it yet", "wait, or check kube-proxy on that node")

/* --- the controller, speakers and nodes --- */
CODE(NO_CONTROLLER, "no controller is ready in $1, so that no Service gets an address", "run `kubectl describe pods -n $1`, and read the log of the controller")
CODE(NO_SPEAKERS, "no node has a speaker Pod, so that nothing is announced", "see the DaemonSet of the speakers")
CODE(SPEAKER_NOT_READY, "node $1 has a speaker that is not ready", "run `kubectl describe pod -n $2 $3`")
CODE(SPEAKERS_NOT_READY, "the speaker is not ready on @1", "see its Pod, its log and the node")
CODE(NO_CONFIG_REPORT, "the speaker on @1 has not reported a configuration since it started", "see its log")
CODE(CONFIG_REFUSED, "the configuration is refused by @1: @2", "correct that object. Until then, @3")
CODE(NOT_REPORTED, "no speaker reports it", "check that the speakers are running and ready")
CODE(SPEAKER_SILENT, "no speaker reports it: the speaker on $1 may be starting or stuck, or may have lost its connection to the API server",
     "run `kubectl logs -n $2 $3` to see which")
CODE(NODE_DOWN, "node $1 is down or disconnected: its Ready condition is Unknown", "check its power and its network cable")
CODE(NODE_WITHOUT_API, "node $1 is running, but it has lost its connection to the API server, or its kubelet has stopped, so it may use outdated endpoints",
     "run `journalctl -u kubelet` on the node to see which")
CODE(NODE_LOST, "the other speakers have lost $1: the node is down or disconnected, or its speaker is not responding",
     "run `kubectl get node $1`. If the node is down, that shows NotReady within a minute")
CODE(NODE_KEPT_OUT, "node $1 is back after a failure, and is kept out of elections for up to a minute", "if that recurs, see its network and load")
CODE(NO_CARRIER, "node $1 has no carrier towards @2, and announces nothing there", "see its cable, switch port or bond")
CODE(LINK_UNREACHABLE, "node $1 does not answer other nodes by @2 in $3", "see its switch port, VLAN and bridge, and nodeUnreachable in its log")
CODE(PORT_UNREACHABLE, "node $1 does not accept connections to $2 port $3, though another node does", "see its proxy, firewall and Pods")
CODE(GOSSIP_FAILS, "gossip fails from $1 to @2, so several nodes may announce one IP",
     "if `kubectl get nodes` still shows them as Ready after a minute, open the gossip port (7946 by default, TCP and UDP) between them")
CODE(GOSSIP_KEYS, "gossip fails from $1 to @2, because the speakers have different gossip keys",
     "restart all speakers, so that they read the same memberlist Secret")
CODE(GOSSIP_LINK, "gossip fails from $1 to @2, and a link of $1 is down", "check its cable")
CODE(TWO_OWNERS, "several nodes announce $1 by Layer 2: @2",
     "if that lasts, check that they are all running, and that the gossip port (7946 by default, TCP and UDP) is open between them")
CODE(MISSING_PERMISSION, "@1", "apply the roles of this release")
CODE(OBJECT_WARNING, "@1", "run `kubectl steellb check` for details")

/* --- BGP sessions --- */
CODE(SESSION_DOWN, "the BGP session with peer $1 is not established on @2 ~3",
     "compare the addresses, AS numbers and password of that BGPPeer with the router, and check that port 179 is open")
CODE(NEIGHBOR_UNKNOWN, "the BGP session with peer $1 is not established on @2 ~3, but other nodes have one",
     "on the router, add @2 as a neighbor, with the same settings as the other nodes")
CODE(PEER_NOT_ADJACENT, "the BGP session with peer $1 is not established on @2 ~3",
     "the router is in another subnet, so allow eBGP multihop on it. Also compare the addresses, AS numbers and password")
CODE(FAMILY_REFUSED, "no route to $1 is sent, because the router of BGPPeer $2 has not negotiated $3", "on the router, activate $3 unicast for the nodes")
CODE(ANNOTATION_NOT_APPLIED, "BGPPeer $1 on @2: the speaker has not applied $3", "upgrade it if it is older than this program")

/* --- probes --- */
CODE(UNRESOLVED, "no host answers for $1 by @2",
     "see the link and the interfaces of @3, and whether the network filters these frames (on Wi-Fi, try promiscuous mode)")
CODE(PORT_SILENT, "@3 answers for $1, but port $2 does not", "see kube-proxy, the network plugin and firewalls on that node")
CODE(PORT_SILENT_ROUTED, "$1 port $2 is silent behind the router $3",
     "see whether the router has the route, and kube-proxy, the network plugin and firewalls on the nodes")
CODE(PORT_REFUSES, "$1 port $2 refuses connections", "see whether the Pods listen there")
CODE(ONLY_ICMP, "$1 port $2 answers only with an ICMP error", "see @3kube-proxy, the network plugin and firewalls on the nodes")
CODE(ROUTER_WITHOUT_ROUTE, "$1 port $2 is rejected by an ICMP error: the router $3 has no route to it", "see its @4")
CODE(FIREWALL_REJECTS, "$1 port $2 is rejected by an ICMP error: a firewall @3rejects it", "allow that port in the firewall")
CODE(PORT_REJECTED, "$1 port $2 is rejected by an ICMP error: kube-proxy has no endpoint for it, an endpoint is on an unreachable node, or a firewall rejects it",
     "check the nodes of its Pods, and their firewalls")
CODE(IP_CONFLICT, "$1 is announced by $2, but @3 has it, too", "@4")
CODE(IP_TAKEN, "$1 should be announced by $2, but @3 has it", "@4")
CODE(IP_IN_USE, "@1 has $2, which is new here", "@3")
CODE(IP_HELD, "@1 has $2, which is therefore not announced (annotation steellb.io/in-use)", "@3")
CODE(IP_OF_GATEWAY, "the default gateway ($1) has $2, which is therefore not announced", "take it out of the pool")
CODE(PORTS_ISOLATED, "$1 cannot be probed: the router $2 answers by @3, but other nodes do not, as with isolated switch ports", "try it from a client")
CODE(INCONCLUSIVE, "the probe proves nothing: @1", "try it from a client")
CODE(NOT_PROBED, "there is no probe result for $1: @2", "try it from a client")
CODE(NODE_IPS, "node IPs are not probed, because each node's own kube-proxy would answer", "test them from a client")
CODE(NO_TCP_PORT, "probes cannot test $1 ports", "try it from a client. If that fails, check that the firewalls of the nodes allow $1 to its ports")
CODE(SOURCE_RANGES, "only clients in @1 may connect (loadBalancerSourceRanges)", "try it from such a client, or add your client's subnet there")
CODE(EARLIER_REPORT, "node $1 reports: ~2", "@3")

/* --- hop tests --- */
CODE(LOST_AT_ROUTER, "packets are lost before they reach @1", "on the router $2, check the route to $3, its next hops, @4and the firewall")
CODE(LOST_AT_SWITCH, "packets are lost before they reach @1", "check the cable and the switch port, and filters for $2 in the switch or hypervisor")
CODE(LOST_AT_GATEWAY, "$1 responds in its subnet, but not through the router $2, which does forward other packets there",
     "check the path between the router and node $3. On the router, check the $4 entry, the routes and the firewall rules for this IP")
CODE(LOST_SOMEWHERE, "connections fail, but the captures are incomplete", "check both the network and @1")
CODE(NOT_CAPTURED, "$1 of $2 test connections to $3 got no reply, and no announcing node could capture them", "try it from a client")
CODE(PROBES_BLOCKED, "probes from nodes to $1 are blocked, but $2 of $3 client connections succeeded", "admit the nodes if you want the IP to be monitored")
CODE(FORWARDING_OFF, "node $1 receives the packets, but does not forward them to a Pod: the sysctl $2 is 0 there",
     "set that sysctl to 1, or check the firewall if the server uses the host network")
CODE(NO_ROUTE_BACK, "node $1 receives the packets, but has no route back to the client", "add one")
CODE(CLIENT_DROPPED, "node $1 receives the packets, but does not forward those of $2 to a Pod",
     "check whether @3a firewall rule, a NetworkPolicy or rp_filter on that node excludes that client")
CODE(NODE_DROPS_SOME, "node $1 receives the packets, but does not forward all of them to a Pod",
     "check that node's routes to the Pods (`ip route get POD_IP`), its firewall and rate limits (`nft list ruleset`) and its conntrack table (`conntrack -S`)")
CODE(NODE_DROPS, "node $1 receives the packets, but does not forward them to a Pod",
     "check that the firewall of that node allows forwarded traffic@3, and check NetworkPolicies and the routes to the Pods. If `(iptables-save; nft list ruleset; ipvsadm -Ln) | grep $2` shows no rule there, check kube-proxy")
CODE(PASSED_ON, "node $1 balances the connections, and some that it passes on are not accepted by @2",
     "check the Pods, kube-proxy and the firewall there. If they work, check that kube-proxy on $1 has rules for this IP")
CODE(NODE_WITHOUT_RULES, "node $1 routes the packets away instead of sending them to a Pod",
     "check that kube-proxy, or its replacement, runs there and has rules for this IP")
CODE(NODE_REFUSES, "node $1 itself refuses the connections", "check its firewall and kube-proxy, and the targetPort if a Pod runs there")
CODE(POD_SILENT, "node $1 forwards the connections, but gets no reply from @2",
     "check the Pod, the Pod network and NetworkPolicies, and that the EndpointSlices and kube-proxy are up to date")
CODE(POD_REFUSES, "node $1 forwards the connections, but they are refused by @2", "check the targetPort, and that the application listens on the Pod IP")
CODE(POD_HANGS, "node $1 forwards the connections, but requests get no response from @2",
     "check the application and the MTU of the Pod network, because the TCP handshake succeeds")
CODE(REPLY_DROPPED, "the Pods reply, but node $1 does not send the replies on from the Service IP",
     "check its route to the client (`ip route get CLIENT_IP`), its firewall and its conntrack rules")
CODE(REPLY_FILTERED, "the replies leave node $1, but do not even reach a node in the same subnet",
     "check its cable and switch port, and source IP filters in the switch or hypervisor")
CODE(REPLY_UNACKNOWLEDGED, "the replies leave node $1, but the client does not acknowledge them",
     "check the return route of that node, and whether a stateful firewall sees only one direction (asymmetric routing)")
CODE(REPLY_LOST, "the replies leave node $1, but do not reach the client", "check the return route of that node, and the routers and firewalls on the way back")
CODE(DATA_LOST, "connections through node $1 open, but their data is lost",
     "check the MTU along the path, and firewalls that drop ICMP or established connections")
CODE(HOP_FAILS, "connections @1 fail", "run `kubectl steellb explain` for one of these Services")

/* --- connections of `explain` --- */
CODE(POD_NETWORK, "node $1 cannot connect to @2, but node $3 can", "check the Pod network between these nodes, and NetworkPolicies")
CODE(POD_UNREACHABLE, "node $1 cannot connect to @2: @3", "check that Pod, and that it listens on the targetPort")
CODE(CLIENTS_WAIT, "$1 of $2 client connections were opened, but got no data from the Pods",
     "if they expect a quick response, check the application, and the MTU between the clients and the Pods")
CODE(NO_CLIENTS, "no client reached $1 during the test", "if one is trying, check its DNS and ARP entries, and the routers and firewalls on its way")
CODE(CANNOT_CONNECT, "connecting to $1 port $2 fails (@3)",
     "if this machine should have access, check the routes, ARP caches and firewalls between it and the nodes")
CODE(CLIENT_EXCLUDED, "this machine's IP $1 is not in loadBalancerSourceRanges", "if it should have access, add its subnet there")
CODE(NEVER_ARRIVES, "no node saw a packet of this machine ($1)",
     "if it should have access, check the routes, ARP caches and firewalls of the routers between it and the nodes")
CODE(STALE_NEIGHBOR, "no node saw a packet of this machine ($1), which is in their subnet, so it probably has a stale MAC address for $2",
     "delete its ARP or neighbor entry, on Linux with `ip neigh flush to $2`. If that does not help, check its firewall")
CODE(ASYMMETRIC_ROUTING, "the routing is asymmetric: requests pass the router, but replies go straight to this machine, so the router's stateful firewall drops the connection",
     "accept traffic to the pool before the router's rule for invalid packets, or set steellb.io/return: same-way on the BGPPeer together with the chart value speaker.returnPath")
CODE(ONE_WAY, "the handshake succeeds, but later packets are lost, as when the routing is asymmetric and a stateful firewall sees only one direction",
     "check that requests and replies take the same way")

/* clang-format on */
#endif
