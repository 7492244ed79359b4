package study

import (
	"fmt"
	"reflect"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// ignoredVariable identifies a varied setting that a protocol receives in lab.Settings but does not
// use. The protocol's runs may still differ, because the settings also affect clients and faults.
type ignoredVariable struct {
	name     string
	protocol int
}

// ignoredWarnings returns a warning for each varied setting that a protocol ignores. These warnings
// are printed first, because the results then do not answer the user's question.
func (t *Table) ignoredWarnings() (all []warning) {
	for _, v := range t.ignored() {
		name := t.Protocols[v.protocol]
		all = append(all, warning{
			brief: fmt.Sprintf("%s ignores the %s setting.", name, v.name),
			text: fmt.Sprintf("%s has no effect on %s in this scenario: its servers behave identically for every value. To use the setting, read lab.Settings in the protocol's Server function.",
				v.name, name),
		})
	}
	return all
}

func (t *Table) findIgnored() (all []ignoredVariable) {
	s := t.plan.study
	values := len(s.Vary.orOne())
	for i, p := range s.Protocols {
		if p.Server == nil || usesBuiltInServers(p) {
			continue
		}
		if t.serversIgnore(i, func(at int) int { return at - at%values }) {
			all = append(all, ignoredVariable{s.Vary.name, i})
		}
		if t.serversIgnore(i, func(at int) int { return at % values }) {
			all = append(all, ignoredVariable{s.By.name, i})
		}
	}
	return all
}

func usesBuiltInServers(p lab.Protocol) bool {
	code := func(p lab.Protocol) uintptr { return reflect.ValueOf(p.Server).Pointer() }
	return code(p) == code(lab.Raft) || code(p) == code(lab.Paxos)
}

// serversIgnore reports whether the protocol's servers ignore a varied setting. They do if they
// receive different values in the configurations i and other(i), yet behave identically. Because
// settings also affect clients and faults, it reruns the first few seeds whose runs differ,
// changing only the settings passed to the servers.
func (t *Table) serversIgnore(protocol int, other func(position int) int) bool {
	p := t.plan.study.Protocols[protocol]
	getsOthers := false
	for i, at := range t.plan.positions {
		others := t.outcomesAt(other(i), protocol)
		repeated := 0
		for seed, o := range t.outcomesAt(i, protocol) {
			if ofServers(o.settings) == ofServers(others[seed].settings) {
				continue
			}
			getsOthers = true
			if o.fingerprint == others[seed].fingerprint || repeated == FewestSeeds {
				continue
			}
			repeated++
			isSame := sameRunAs(at.scenario, withSettingsOf(p, o.settings), t.plan.seedOf(seed, protocol))
			if !isSame(at.scenario, withSettingsOf(p, others[seed].settings)) {
				return false
			}
		}
	}
	return getsOthers
}

// ofServers returns s without the settings that affect only clients.
func ofServers(s lab.Settings) lab.Settings {
	s.Polling = false
	s.EarlyRequests = false
	return s
}

// withSettingsOf returns a copy of p whose servers use the exported fields of other instead of the
// run's settings.
func withSettingsOf(p lab.Protocol, other lab.Settings) lab.Protocol {
	server := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, s lab.Settings) node.Factory {
		for field, value := range reflect.ValueOf(other).Fields() {
			if field.IsExported() {
				reflect.ValueOf(&s).Elem().FieldByIndex(field.Index).Set(value)
			}
		}
		return server(servers, machine, s)
	}
	return p
}
