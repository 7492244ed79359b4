package lab

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// anyLeader is the value of the leader setting that lets any server win the first election.
const anyLeader = "any"

// leaderSetting selects the first leader. It is applied by resolveLeader, after all other settings.
var leaderSetting = Setting{
	Name: "leader", About: "server, or region, that wins the first election",
	Label: "first leader", Examples: []string{"S1", "S2", "S3"},
	kind: serverOrRegion, needs: needsConsensus,
}

// serverOrRegion parses a server, such as "S3" or "3", or a region name.
func serverOrRegion(text string) (settingValue, error) {
	if n, ok := serverNumber(text); ok && n >= 1 {
		return settingValue{text: "S" + strconv.Itoa(n), number: math.NaN()}, nil
	} else if ok || !regionName.MatchString(text) {
		return settingValue{}, fmt.Errorf("invalid value %.40q; want a server such as S1, a region, or %s", text, anyLeader)
	}
	return settingValue{text: text, number: math.NaN()}, nil
}

// serverNumber parses a server name, with or without the "S" prefix, and reports whether it is
// valid.
func serverNumber(name string) (int, bool) {
	n, err := strconv.ParseUint(strings.TrimPrefix(strings.ToUpper(name), "S"), 10, 16)
	return int(n), err == nil
}

// resolveLeader determines which server the leader setting refers to. It must run after the
// settings that change the servers and regions.
func (d *draft) resolveLeader() error {
	name := d.valueOf("leader")
	if name == "" || name == anyLeader {
		return nil
	}
	regions := d.World.Network.Regions.Servers
	regions = regions[:min(len(regions), d.Servers)]
	number, isServer := serverNumber(name)
	switch {
	case isServer:
	case slices.Contains(regions, name):
		number = slices.Index(regions, name) + 1
	case len(regions) == 0:
		return fmt.Errorf("leader: %s is not a server, and no regions are set; want S1 to S%d, or also set regions", name, d.Servers)
	default:
		return fmt.Errorf("leader: there is no server in region %s; want S1 to S%d, or one of %s",
			name, d.Servers, strings.Join(regions, ", "))
	}
	d.firstLeader = node.ID(number)
	if int(d.firstLeader) > d.Servers {
		return fmt.Errorf("leader: server S%d does not exist; want S1 to S%d, or add servers", d.firstLeader, d.Servers)
	}
	return nil
}

// checkFirstLeader returns an error if the server that the user chose was not the run's first
// leader.
func (r *Result) checkFirstLeader() error {
	want := r.plan.firstLeader
	switch {
	case want == 0:
	case len(r.Leaders) > 0 && r.Leaders[0].Leader != want:
		return fmt.Errorf("leader: the first leader was %s, not %s; start the faults later, "+
			"or remove the setting if the protocol has a fixed first leader", sim.Name(r.Leaders[0].Leader), sim.Name(want))
	case len(r.Leaders) == 0 && slices.ContainsFunc(r.Operations, func(o Operation) bool { return o.Outcome == linearizability.OutcomeOK }):
		return fmt.Errorf("leader: no %s server reported being the leader; implement node.Leader, or remove the setting", r.Protocol.Name)
	}
	return nil
}
