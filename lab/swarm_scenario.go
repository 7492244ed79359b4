package lab

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// The names of the random scenarios.
const (
	swarmName      = "swarm"
	swarmTitle     = "Random faults, a different mix in each run"
	queueSwarmName = "queue-swarm"
)

func swarm() Scenario {
	return named(Scenario{
		Name:     swarmName,
		Title:    swarmTitle,
		Story:    `The seed chooses the faults and how often they happen, the size of the cluster, and the speed and quality of its network. In the first phase everything may fail, and only safety is checked. Then a random quorum is healed while the other servers stay broken, and the service must recover.`,
		Promises: swarmPromises,
	}.withKind(swarmKind{draw: drawingSwarm(drawProfiled)}))
}

// SwarmScenario is the scenario swarm: random faults and a random cluster in each run. The fields
// and settings in set replace random values.
func SwarmScenario(set map[string]string) (Scenario, error) { return swarm().With(settingsOf(set)...) }

// drawingSwarm returns how to draw a run of the swarm, given how to draw its fields and its profile.
func drawingSwarm(drawFields func(seed uint64) Swarm) func(uint64, fieldValues, bool) (Scenario, error) {
	return func(seed uint64, typed fieldValues, version1 bool) (Scenario, error) {
		set, err := fieldsFor(&Swarm{}, typed, commandAliases)
		if err != nil {
			return Scenario{}, err
		}
		c := drawFields(seed)
		if reads, ok := set["reads"]; ok && reads != string(ReadLease) && c.Theme == contested {
			c.Theme = drawTheme(seed) // there is no lease to contest
		}
		if theme, ok := set["theme"]; ok {
			if err := c.Set("theme", theme); err != nil {
				return Scenario{}, err
			}
		}
		c.applyProfile(seed)
		if err := c.override(set); err != nil {
			return Scenario{}, err
		}
		if !version1 {
			c.drawOptions(seed, set)
		}
		return c.scenario(seed), nil
	}
}

// override replaces drawn values by those that the user has set, and adapts the other fields to them.
func (c *Swarm) override(set map[string]string) error {
	for _, field := range sortedKeys(set) {
		if err := c.Set(field, set[field]); err != nil {
			return err
		}
	}
	c.off = keepOff(c, set)
	c.resolve(set)
	return c.Validate()
}

// swarmPromises lists the situations that a batch of runs must reach.
var swarmPromises = map[string][]string{
	"raft": {
		string(raft.MarkSplitVote),
		string(raft.MarkTruncation),
		string(raft.MarkTruncation) + " during partition",
		string(raft.MarkLeaderWithoutQuorum),
		string(raft.MarkLeaderWithoutQuorum) + " during shape",
		string(raft.MarkSnapshotTaken),
		string(raft.MarkSnapshotInstalled),
		string(raft.MarkTransfer),
		string(raft.MarkMembershipChanged),
		string(raft.MarkMembershipChanged) + " during partition",
		string(raft.MarkDamaged),
		string(raft.MarkRepaired),
		string(lostReplaced),
	},
	"paxos": {
		string(paxos.HoleFilled),
		string(paxos.HoleFilled) + " during disturbance",
		string(paxos.CaughtUp),
		string(paxos.CaughtUp) + " during partition",
		string(paxos.SnapshotInstalled),
		string(paxos.HandedOver),
		string(paxos.MembersChanged),
		string(paxos.MembersChanged) + " during partition",
		string(paxos.Repaired),
		string(lostReplaced),
	},
}

// scenario returns the scenario of a configuration.
func (c Swarm) scenario(seed uint64) Scenario {
	s := Scenario{
		Name: swarmName, Title: swarmTitle,
		Servers: c.Servers,
		World: sim.Config{
			Network: sim.Network{
				Latency: c.Latency, Loss: c.Loss, Duplication: c.Duplication, Reordering: c.Reordering,
				Corruption: c.Corruption, Bandwidth: c.Bandwidth,
			},
			Disk:        sim.DiskTiming{Sync: c.Sync},
			CPU:         sim.CPU{PerMessage: c.CPU},
			ShuffleTies: c.ShuffleTies,
		},
		Workload: KeyValueWorkload(c.Keys, c.CompareAndSet),
		Roam:     c.Roam,
		traits: traits{
			isSwarm:       true,
			slowWorkLasts: true, // its delays are short
			neverGivesUp:  c.Patient,
			maxPause:      time.Duration(c.MaxPause),
			calm:          calm{after: time.Duration(c.Duration), lasts: time.Duration(c.Calm)},
		},
		Spares:   c.Spares,
		Settings: c.options(), Transfers: time.Duration(c.Transfers),
		Changes:  Changes{Every: time.Duration(c.Changes), Frail: c.frail(seed), Insist: true, hasty: slices.Contains([]Theme{Turnover, Migration, shortRun}, c.Theme)},
		Settle:   time.Duration(c.Recovery),
		Duration: time.Duration(c.Duration+c.Recovery) + 2*time.Second,
		Bites:    alwaysBites,
		Config:   c,
	}
	if c.Theme == Migration {
		_, s.Changes.moves = c.migration(seed)
	}
	if c.Counter {
		s.Workload = CounterWorkload()
	}
	if machine := s.Workload.Machine; c.Pieces {
		s.Workload.Machine = func() rsm.StateMachine { return &inPieces{StateMachine: machine()} }
	}
	if c.NoLearning {
		// New servers vote before they have caught up, so clients may have to wait for them.
		// Don't add any when clients must get answers.
		s.Changes.Until = time.Duration(c.Duration)
	}
	if slices.Contains([]Theme{Holes, Stops, Answered, Stale, Busy, shortRun, bareRun}, c.Theme) {
		// Most of these profiles transfer the leadership very often. In Busy, messages and disks
		// take about as long as an election timeout, so each transfer may cause an outage.
		s.TransfersUntil = time.Duration(c.Duration)
	}
	if c.Theme.endsDeaf() {
		s.Due = c.deafDue()
		s.Duration = s.Due + 2*time.Second
	}
	s.Clients = c.loads()
	faults := sync.OnceValue(func() sim.Schedule { return c.faults(seed) }) // a replay has its own
	s.Faults = func(*rand.Rand, int) sim.Schedule { return faults() }
	switch c.Theme {
	case Survey:
		s.Clients = append(s.Clients, survey(faults()))
	case Stale:
		s.Clients = append(s.Clients, steadyReads(time.Duration(c.Duration)))
	case contested:
		if c.OpenRate > 0 && c.Clients > 0 { // other clients must show that the service recovers
			s.Clients[c.Clients] = c.contestLoad(seed)
		}
	}
	return s
}

// loads returns the load of each client.
func (c Swarm) loads() (all []Load) {
	for range c.Clients {
		all = append(all, Load{Sessions: 1, Think: time.Duration(c.Think)})
	}
	if c.OpenRate > 0 {
		all = append(all, Load{Rate: c.OpenRate})
	}
	return all
}
