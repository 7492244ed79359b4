package report

import (
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/internal/worlds/hosts"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/play"
	"quorumlab/sim"
)

// labeller is the driver of recorded programs that have their own names for clients. Those of the servers are
// in lab.Protocol.
type labeller interface {
	// ClientNames returns the names. Service is that of the driver's auditor if it serves the servers,
	// or else empty.
	ClientNames() (clients []string, service string)
	// Figures returns lines of text for the top of the report.
	Figures() string
}

// labels are the answers of a labeller. The zero value keeps the names of the simulator.
type labels struct {
	clients          []string
	service, figures string
}

// hosts returns the user's names of the servers.
func (r runRenderer) hosts() hosts.Names { return r.Protocol.Hosts }

func labelsOf(r *lab.Result) (l labels) {
	if !r.Protocol.Recorded || r.Scenario.Workload.Driver == nil {
		return l
	}
	ctx := workload.Context{
		Loads: r.Scenario.Clients, Until: r.Scenario.Duration,
		Now:  func() time.Duration { return 0 },
		Rand: func(string) *rand.Rand { return rand.New(rand.NewPCG(0, 0)) },
	}
	for i := range r.Scenario.Servers {
		ctx.Servers = append(ctx.Servers, node.ID(i+1))
	}
	if driver, is := r.Scenario.Workload.Driver(ctx).(labeller); is {
		l.clients, l.service = driver.ClientNames()
		l.figures = driver.Figures()
	}
	return l
}

// client returns the name of a client, counted from 1.
func (l labels) client(number int) string {
	if number < 1 || number > len(l.clients) {
		return sim.Name(workload.ClientID(number))
	}
	return l.clients[number-1]
}

// renameClients renames the clients in the player.
func (l labels) renameClients(run *recordedRun) {
	if l.clients != nil {
		run.Recording.Clients = l.clients
		l.showService(run)
	}
}

// showService gives the service its own place after the servers. The player draws all clients as one,
// and the simulator has the service after them.
func (l labels) showService(run *recordedRun) {
	r := &run.Recording
	if l.service == "" {
		r.Clients = append(slices.Clip(r.Clients), "services") // its start is an event
		return
	}
	index, old := len(r.Servers), len(r.Servers)+len(l.clients)
	moved := func(machine int) int {
		switch {
		case machine == old:
			return index
		case machine >= index:
			return machine + 1
		}
		return machine
	}
	r.Servers = append(r.Servers, l.service)
	r.Roles = append(r.Roles, []play.Turn{{Up: true}})
	for i := range run.Details {
		d := &run.Details[i]
		d.Base = append(d.Base, lab.ServerState{Event: -1, Server: index, View: lab.View{Up: true}, Text: l.service})
		d.Insights = slices.Insert(d.Insights, index, lab.InsightChange{Event: -1, Server: index, Insight: node.Insight{Role: "service", Synced: true}})
		for j, e := range d.Events {
			d.Events[j].Machine, d.Events[j].Peer = moved(e.Machine), moved(e.Peer)
		}
	}
}
