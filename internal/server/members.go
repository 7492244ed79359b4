package server

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"quorumlab/host"
	"quorumlab/node"
)

// members describes the servers in the cluster.
type members struct {
	all       []node.ID
	peers     map[node.ID]string       // addresses of all servers
	listeners map[node.ID]net.Listener // peer listeners of the servers in this process
}

// members returns the cluster membership that the flags specify, and opens the peer listeners for
// the servers in this process. By default, the process runs three servers on ephemeral ports.
func (c *Config) members(security security) (*members, error) {
	m := &members{peers: make(map[node.ID]string), listeners: make(map[node.ID]net.Listener)}
	if c.Join && c.ID == 0 {
		return nil, errors.New("--join: add --id with a higher ID than the cluster has ever used, and --peers with the addresses of all servers")
	}
	if len(c.Peers) == 0 && c.ID == 0 {
		m.all = []node.ID{1, 2, 3}
		for _, id := range m.all {
			if err := m.listen(id); err != nil {
				return m, err
			}
		}
		return m, nil
	}
	for _, text := range c.Peers {
		if err := m.add(text); err != nil {
			return nil, err
		}
	}
	m.all = slices.Sorted(maps.Keys(m.peers))
	switch id := node.ID(c.ID); {
	case len(m.all) == 0:
		return nil, errors.New("--id: add --peers with the addresses of all servers, such as --peers 1=:7001,2=:7002,3=:7003")
	case c.Join && len(m.all) == 1:
		return nil, errors.New("--join: add the addresses of the other servers to --peers")
	case m.peers[id] == "":
		return nil, fmt.Errorf("--id: want one of the server IDs in --peers: %s", strings.Trim(fmt.Sprint(m.all), "[]"))
	default:
		if err := security.checkExposure(peersFlag, m.peers[id]); err != nil {
			return nil, err
		}
		if err := security.checkPeerPort(); err != nil {
			return nil, err
		}
		return m, m.listen(id)
	}
}

// others returns the addresses of all servers but one.
func (m *members) others(id node.ID) map[node.ID]string {
	others := maps.Clone(m.peers)
	delete(others, id)
	return others
}

// maxServerID is the highest server ID that Paxos supports.
const maxServerID = 999

// add parses and adds one --peers entry, such as 1=127.0.0.1:7001.
func (m *members) add(text string) error {
	number, address, _ := strings.Cut(text, "=")
	id, err := strconv.Atoi(number)
	host, port, badAddress := net.SplitHostPort(address)
	if err != nil || id < 1 || id > maxServerID || badAddress != nil || port == "" || port == "0" {
		return fmt.Errorf("--peers: invalid entry %q; want a server ID from 1 to %d and an address, such as 1=127.0.0.1:7001", text, maxServerID)
	}
	if m.peers[node.ID(id)] != "" {
		return fmt.Errorf("--peers: server %d is listed twice", id)
	}
	if host == "" {
		address = net.JoinHostPort("127.0.0.1", port)
	}
	m.peers[node.ID(id)] = address
	return nil
}

func (m *members) listen(id node.ID) error {
	l, err := host.Listen(m.peers[id])
	if err != nil {
		return portError("--peers", err)
	}
	m.listeners[id] = l
	if m.peers[id] == "" { // keep --peers addresses verbatim, because they form part of the cluster name
		m.peers[id] = l.Addr().String()
	}
	return nil
}

// name returns a name for a new cluster, derived from the peer addresses so that all processes
// compute the same name. It returns "" if all servers run in this process.
func (m *members) name() string {
	if len(m.listeners) == len(m.all) {
		return ""
	}
	var servers []string
	for _, id := range m.all {
		servers = append(servers, fmt.Sprintf("%d=%s", id, m.peers[id]))
	}
	return strings.Join(servers, ",")
}

// firstPeers returns the initial peer addresses encoded in a cluster name, or nil if the name was
// randomly generated.
func firstPeers(name string) map[node.ID]string {
	first := members{peers: make(map[node.ID]string)}
	for text := range strings.SplitSeq(name, ",") {
		if first.add(text) != nil {
			return nil
		}
	}
	return first.peers
}

// overlaps reports whether any server still has the peer address that it had when the cluster was
// created, as listed in first. Older releases stored the local address in resolved form, so only
// the port is compared for a local server.
func (m *members) overlaps(first map[node.ID]string) bool {
	port := func(address string) string { return address[strings.LastIndex(address, ":")+1:] }
	for id, address := range first {
		if m.peers[id] == address || m.listeners[id] != nil && port(m.peers[id]) == port(address) {
			return true
		}
	}
	return false
}

// close closes the listeners that have not been passed to a replica.
func (m *members) close() error {
	if m == nil {
		return nil
	}
	var all error
	for _, l := range m.listeners {
		all = errors.Join(all, l.Close())
	}
	return all
}

// PeersOn returns a value for Config.Peers with one server on port 7000 of each host. Server IDs
// start at 1.
func PeersOn(hosts []string) (peers []string) {
	for i, name := range hosts {
		peers = append(peers, fmt.Sprintf("%d=%s:7000", i+1, name))
	}
	return peers
}
