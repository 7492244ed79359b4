package programs

import (
	"strconv"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// Machine describes the simulated machine on which a server or client runs. To the program it looks
// like a separate host, on which packages net, time and os work as usual.
type Machine struct {
	id      node.ID
	servers int
	layout  layout
	timeout time.Duration
	report  func(record)
}

// Name returns the machine's name: S1, S2 and so on for servers, and C1, C2 and so on for clients.
// The host name is the same name in lower case. Servers that run [Named] programs have names such
// as db2 instead.
func (m *Machine) Name() string {
	if s := m.layout.at(m.id); s != nil {
		return s.Name
	}
	return sim.Name(m.id)
}

// Number returns the number in the machine's name, or 1 if the name has no number.
func (m *Machine) Number() int {
	if s := m.layout.at(m.id); s != nil {
		return s.Number
	}
	if m.id >= firstClient {
		return int(m.id) - firstClient + 1
	}
	return int(m.id)
}

// Folder returns the directory in which the program should store its files. The directory already
// exists.
func (m *Machine) Folder() string { return "/srv/" + m.Name() }

// Address returns the machine's IP address.
func (m *Machine) Address() string { return addressOf(m.id).String() }

// Servers returns the IP addresses of all servers. On a server that runs a [Named] program, it
// returns only the servers that run the same program.
func (m *Machine) Servers() []string {
	count, before := m.servers, m.before()
	if s := m.layout.at(m.id); s != nil {
		count = len(m.layout.named(s.Program))
	}
	all := make([]string, count)
	for i := range all {
		all[i] = addressOf(before + node.ID(i+1)).String()
	}
	return all
}

// before returns the ID offset of the machines that run the same named program as m, that is, the
// number of servers with lower IDs than all of them.
func (m *Machine) before() node.ID {
	if s := m.layout.at(m.id); s != nil {
		return m.id - node.ID(s.Number)
	}
	return 0
}

// Endpoint returns the "address:port" string for a server, given its 1-based position in
// [Machine.Servers].
func (m *Machine) Endpoint(server, port int) string {
	return addressOf(m.before()+node.ID(server)).String() + ":" + strconv.Itoa(port)
}

// Hosts returns the host names of the machines that run a [Named] program, such as db1, db2 and
// db3.
func (m *Machine) Hosts(program string) (names []string) {
	for _, id := range m.layout.named(program) {
		names = append(names, m.layout.at(id).Name)
	}
	return names
}

// Leads tells the simulator whether this server is the leader, and in which term. Faults that
// target the leader depend on this information.
func (m *Machine) Leads(term uint64, leading bool) {
	r := record{Kind: leads, ID: term}
	if leading {
		r.Number = 1
	}
	m.report(r)
}
