package report

import (
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// labeller is implemented by workload drivers that supply custom client names and statistics for
// the HTML report. Custom server names come from lab.Protocol instead.
type labeller interface {
	// ClientNames returns the names of the clients. If the driver's auditor also provides a service
	// to the servers, service is the name of that service; otherwise it is empty.
	ClientNames() (clients []string, service string)
	// Figures returns summary statistics, as lines of text to show at the top of the report.
	Figures() string
}

// labels holds the custom client names and statistics that a workload driver supplies for the
// report. The zero value selects the simulator's default names.
type labels struct {
	clients          []string
	service, figures string
}

// hosts returns the user-defined server names.
func (r runRenderer) hosts() hosts.Names { return r.Result.Protocol.Hosts }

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

// client returns the name of a client. Clients are numbered from 1.
func (l labels) client(number int) string {
	if number < 1 || number > len(l.clients) {
		return sim.Name(workload.ClientID(number))
	}
	return l.clients[number-1]
}

// renameClients applies the custom client names to a recording for the player.
func (l labels) renameClients(run *recordedRun) {
	if l.clients != nil {
		run.Recording.Clients = l.clients
		l.showService(run)
	}
}

// showService moves the service to a separate position directly after the servers. The simulator
// numbers the service after the clients, so the player, which draws all clients as one box, would
// otherwise hide it among them.
func (l labels) showService(run *recordedRun) {
	r := &run.Recording
	if l.service == "" {
		// The simulator's extra service machine appears in a start event, so the player needs a
		// name for it.
		r.Clients = append(slices.Clip(r.Clients), "services")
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
	r.Roles = append(r.Roles, []recording.Turn{{Up: true}})
	for i := range run.Details {
		d := &run.Details[i]
		d.Base = append(d.Base, runrecord.ServerState{Event: -1, Server: index, View: runrecord.View{Up: true}, Text: l.service})
		d.Insights = slices.Insert(d.Insights, index, runrecord.InsightChange{Event: -1, Server: index, Insight: node.Insight{Role: "service", Synced: true}})
		for j, e := range d.Events {
			d.Events[j].Machine, d.Events[j].Peer = moved(e.Machine), moved(e.Peer)
		}
	}
}
