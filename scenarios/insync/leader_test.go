package insync

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/sim"
)

// A followerFault is a permanent fault of one follower. S1 is the leader, and C1 is the controller.
type followerFault string

const (
	healthy          followerFault = "healthy"
	crashed          followerFault = "crashed"
	paused           followerFault = "paused"
	cannotReach      followerFault = "partitioned from the leader"
	cannotReceive    followerFault = "cannot receive from the leader"
	fenced           followerFault = "partitioned from the controller"
	fencedAndCrashed followerFault = "partitioned from the controller, then crashed"
	restarted        followerFault = "restarted" // healthy again after the other faults have begun
)

var followerFaults = []followerFault{healthy, crashed, paused, cannotReach, cannotReceive, fenced, fencedAndCrashed, restarted}

func (f followerFault) schedule(id node.ID, start, restart time.Duration) sim.Schedule {
	span, target := sim.Between(start, 0), sim.Machine(id)
	switch f {
	case crashed:
		return sim.Schedule{sim.Crash{Span: span, Target: target}}
	case paused:
		return sim.Schedule{sim.Pause{Span: span, Target: target}}
	case cannotReach:
		return sim.Schedule{sim.Partition{Span: span, Side: target, Other: "S1"}}
	case cannotReceive:
		return sim.Schedule{sim.Partition{Span: span, Side: target, Other: "S1", Direction: sim.Inward}}
	case fenced:
		return sim.Schedule{sim.Partition{Span: span, Side: target, Other: "C1"}}
	case fencedAndCrashed:
		return append(fenced.schedule(id, start, 0), crashed.schedule(id, start+150*time.Millisecond, 0)...)
	case restarted:
		return sim.Schedule{sim.Crash{Span: sim.Between(start, restart), Target: target}}
	}
	return nil
}

// An outage is a combination of follower faults that leaves enough replicas to commit.
type outage struct {
	faults    []followerFault // for S2, S3 and so on, in the order in which the faults begin
	apart     time.Duration   // interval between the starts of the faults
	minInSync int
	busy      bool // whether records are produced while the faults begin
	longPoll  bool
}

// survivors returns the brokers that should be in sync at the end.
func (o outage) survivors() []node.ID {
	ids := []node.ID{1}
	for i, f := range o.faults {
		if f == healthy || f == restarted {
			ids = append(ids, node.ID(i+2))
		}
	}
	return ids
}

// outages returns the outages of a partition with the given number of brokers, for every assignment
// of faults to its followers.
func outages(brokers int) (all []outage) {
	assignments := [][]followerFault{nil}
	for range brokers - 1 {
		var longer [][]followerFault
		for _, faults := range assignments {
			for _, f := range followerFaults {
				longer = append(longer, append(slices.Clone(faults), f))
			}
		}
		assignments = longer
	}
	for _, faults := range assignments {
		o := outage{faults: faults}
		// The faults begin together, one heartbeat apart, or after the previous follower's removal.
		for _, o.apart = range []time.Duration{0, 20 * time.Millisecond, 350 * time.Millisecond} {
			for o.minInSync = 1; o.minInSync <= len(o.survivors()); o.minInSync++ {
				for _, o.busy = range []bool{false, true} {
					for _, o.longPoll = range []bool{false, true} {
						all = append(all, o)
					}
				}
			}
		}
	}
	return all
}

// begin injects the faults into a new partition, and runs it until the last fault has begun.
func (o outage) begin(t *testing.T) *partition {
	p := newPartitionOf(t, len(o.faults)+1, func(c *Config) {
		c.MinInSync = o.minInSync
		c.Flush = true // keeps all invariants enabled after a restart
		c.LongPoll = o.longPoll
		c.FetchInterval = 10 * time.Millisecond
	})
	const first = 150 * time.Millisecond
	last := first + time.Duration(len(o.faults)-1)*o.apart + 200*time.Millisecond
	var schedule sim.Schedule
	for i, f := range o.faults {
		schedule = append(schedule, f.schedule(node.ID(i+2), first+time.Duration(i)*o.apart, last)...)
	}
	p.Inject(schedule)
	p.ask(p.Now(), 1, Produce{Acks: AcksAll}, 30*time.Millisecond)
	for o.busy && p.Now() < last {
		p.ask(p.Now(), 1, Produce{Acks: AcksAll}, 20*time.Millisecond)
	}
	p.until(max(p.Now(), last))
	return p
}

// requireCommits checks that the partition commits records again, with only the survivors in sync.
func (o outage) requireCommits(t *testing.T) {
	p := o.begin(t)
	leader := p.broker(1)
	p.until(p.Now() + 50*time.Millisecond) // a restarted follower must rejoin before the leader accepts records

	// A follower that cannot receive is removed only once it has been missing a record for MaxLag.
	removal := leader.config.MaxLag + 3*leader.config.HeartbeatInterval
	for attempt, limit := range []time.Duration{removal, 20 * time.Millisecond} {
		want := Produced{Attempt: uint64(attempt + 1), Offset: leader.log.end()}
		responses := p.ask(p.Now(), 1, Produce{Acks: AcksAll, Attempt: want.Attempt}, limit)
		require.Contains(t, responses, want, "%+v\nS1: %v", o, leader)
	}
	require.Equal(t, o.survivors(), p.controller.Partition().InSync, "%+v", o)
}

// Commits must resume after any follower faults that leave MinInSync replicas working.
func TestCommitsResumeAfterFollowerFaults(t *testing.T) {
	for name, o := range map[string]outage{
		"idle follower crashes":          {faults: []followerFault{healthy, crashed}, minInSync: 2},
		"crash and partition, minimum 1": {faults: []followerFault{crashed, cannotReach}, minInSync: 1},
		"crash and partition, 5 brokers": {faults: []followerFault{crashed, cannotReach, healthy, healthy}, minInSync: 2},
		"fenced follower keeps fetching": {faults: []followerFault{fenced, restarted}, minInSync: 2},
	} {
		t.Run(name, o.requireCommits)
	}
}

func TestCommitsResumeAfterGeneratedFollowerFaults(t *testing.T) {
	testflags.OnlySlow(t)
	// Each stride is a prime, so that the sample covers all values of every field.
	for brokers, stride := range map[int]int{2: 1, 3: 1, 4: testflags.SlowAmount(29, 1), 5: testflags.SlowAmount(101, 7)} {
		t.Run(fmt.Sprint(brokers, " brokers"), func(t *testing.T) {
			all := outages(brokers)
			for i := 0; i < len(all); i += stride {
				all[i].requireCommits(t)
			}
		})
	}
}

// Two followers that fetch but receive nothing both qualify to rejoin while the watermark waits. If
// they start to lag at different times, they must not take turns in the ISR.
func TestLaggingFollowersDoNotReplaceEachOther(t *testing.T) {
	const ms = time.Millisecond
	for interval := ms; interval <= 5*ms; interval += ms {
		for earlier := 10 * ms; earlier <= 40*ms; earlier += 10 * ms {
			p := newPartition(t, func(c *Config) { c.FetchInterval = interval })
			p.Inject(sim.Schedule{
				sim.Partition{Span: sim.Between(200*ms-earlier, 201*ms), Side: "S2", Other: "S1"},
				sim.Partition{Span: sim.Between(200*ms, 0), Side: "S2+S3", Other: "S1", Direction: sim.Inward},
			})
			responses := p.ask(200*ms, 1, p.produce(AcksAll, 1), 330*ms)
			assert.Equal(t, []node.Message{Produced{Attempt: 1}}, responses, "fetch interval %v, S2 lags %v earlier", interval, earlier)
		}
	}
}

// The controller omits a replica that has restarted since it fetched (KIP-903), but admits the others.
func TestRestartedCandidateIsOmitted(t *testing.T) {
	const ms = time.Millisecond
	p := newPartition(t, func(*Config) {})
	p.Inject(sim.Schedule{sim.Partition{Span: sim.Between(100*ms, 0), Side: "S1", Other: "S2+S3"}})
	p.until(500 * ms)
	require.Equal(t, []node.ID{1}, p.controller.Partition().InSync)
	p.controller.Receive(1, ChangeInSync{
		Version:      p.controller.Partition().Version,
		InSync:       []node.ID{1, 2, 3},
		Incarnations: []uint64{p.broker(1).incarnation, p.broker(2).incarnation + 2, p.broker(3).incarnation},
	})
	assert.Equal(t, []node.ID{1, 3}, p.controller.Partition().InSync)
}

// countProposals returns a counter of the proposals that the leader sends from now on.
func (p *partition) countProposals() *int {
	count := new(int)
	p.Observe(sim.ObserverFunc(func(e *sim.Event) {
		if _, ok := e.Message.(ChangeInSync); ok && e.Kind == sim.Sent {
			*count++
		}
	}))
	return count
}

// In an idle partition, a follower that has stopped fetching still has every record, but the leader
// must not keep proposing it.
func TestSilentFollowerIsNotProposed(t *testing.T) {
	for fault, settling := range map[followerFault]time.Duration{crashed: 0, paused: 0, cannotReach: 300 * time.Millisecond, fencedAndCrashed: 300 * time.Millisecond} {
		p := outage{faults: []followerFault{healthy, fault}, minInSync: 2}.begin(t)
		p.until(p.Now() + settling)
		proposals := p.countProposals()
		p.until(time.Second)
		assert.Zero(t, *proposals, fault)
		assert.Equal(t, []node.ID{1, 2}, p.controller.Partition().InSync, fault)
	}
}

// The leader must wait for a candidate while the controller might admit it. If the proposals were
// lost and the candidate has since crashed, the leader must obtain a new version to stop waiting.
func TestLostProposal(t *testing.T) {
	const ms = time.Millisecond
	p := newPartition(t, func(c *Config) { c.Flush = true })
	p.Inject(sim.Schedule{
		sim.Crash{Span: sim.Between(100*ms, 300*ms), Target: "S3"},
		sim.Filter{Span: sim.Between(300*ms, 800*ms), Types: "ChangeInSync", Drop: 1},
		sim.Crash{Span: sim.Between(350*ms, 0), Target: "S3"},
	})
	assert.Empty(t, p.ask(400*ms, 1, p.produce(AcksAll, 1), 400*ms))
	require.Equal(t, []node.ID{3}, p.broker(1).candidate)
	p.until(850 * ms)
	assert.Equal(t, []node.Message{Produced{Attempt: 1}}, p.take())
}

// A delayed copy of a proposal must not admit a replica for which the leader has stopped waiting.
func TestDecidedProposalIsStale(t *testing.T) {
	const ms = time.Millisecond
	p := newPartition(t, func(*Config) {})
	p.Inject(sim.Schedule{
		sim.Partition{Span: sim.Between(100*ms, 400*ms), Side: "S3", Other: "C1"},
		sim.Partition{Span: sim.Between(300*ms, 0), Side: "S3", Other: "S1"},
	})
	var proposals []ChangeInSync
	p.Observe(sim.ObserverFunc(func(e *sim.Event) {
		if m, ok := e.Message.(ChangeInSync); ok && e.Kind == sim.Sent {
			proposals = append(proposals, m)
		}
	}))
	require.Len(t, p.ask(320*ms, 1, p.produce(AcksAll, 1), 150*ms), 1)
	require.NotEmpty(t, proposals)
	require.True(t, p.controller.isEligible(3, 0))
	for _, m := range proposals {
		p.At(p.Now(), func() { p.controller.Receive(1, m) })
	}
	p.until(p.Now() + ms)
	assert.Equal(t, []node.ID{1, 2}, p.controller.Partition().InSync)
}

// S2 stores a record, but the fetch that reports it is delayed until S2 has crashed and lost the record.
func TestFetchFromBeforeCrashCommitsNothing(t *testing.T) {
	const ms = time.Millisecond
	for name, faults := range map[string]sim.Schedule{
		"S2 has rejoined": nil,
		"S2 is a candidate": {
			sim.Filter{Span: sim.Between(220*ms, 400*ms), Types: "ChangeInSync", Delay: sim.Constant(100 * ms)},
			sim.Filter{Span: sim.Between(290*ms, 400*ms), Types: "Fetch", Drop: 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPartitionOf(t, 2, func(c *Config) { c.MinInSync = 2 })
			p.Inject(append(faults,
				sim.SlowDisk{Span: sim.Between(100*ms, 0), Target: "S2", PerSync: sim.Constant(50 * ms)},
				sim.Filter{Span: sim.Between(203*ms, 210*ms), Types: "Fetch", Delay: sim.Constant(100 * ms)},
				sim.Crash{Span: sim.Between(210*ms, 220*ms), Target: "S2"},
				sim.Filter{Span: sim.Between(210*ms, 400*ms), Types: "Fetched", Drop: 1},
			))
			assert.Empty(t, p.ask(200*ms, 1, p.produce(AcksAll, 1), 9*ms))
			require.Len(t, p.broker(2).log.records, 1)
			p.until(400 * ms)
			require.Empty(t, p.broker(2).log.records)
			require.Equal(t, []node.ID{1, 2}, p.controller.Partition().InSync)
			assert.Empty(t, p.take())
			p.until(450 * ms)
			assert.Equal(t, []node.Message{Produced{Attempt: 1}}, p.take())
		})
	}
}

// A leader that cannot hear the controller never learns that a restarted follower has left the ISR, so
// it must accept the progress of the new incarnation.
func TestCommitsResumeAfterUnannouncedRestart(t *testing.T) {
	const ms = time.Millisecond
	for _, longPoll := range []bool{false, true} {
		p := newPartition(t, func(c *Config) { c.LongPoll = longPoll })
		p.Inject(sim.Schedule{
			sim.Partition{Span: sim.Between(150*ms, 0), Side: "S1", Other: "C1", Direction: sim.Inward},
			sim.Crash{Span: sim.Between(200*ms, 220*ms), Target: "S3"},
		})
		assert.Len(t, p.ask(100*ms, 1, p.produce(AcksAll, 1), 20*ms), 1)
		assert.Len(t, p.ask(300*ms, 1, p.produce(AcksAll, 2), 20*ms), 1)
		assert.Equal(t, []node.ID{1, 2, 3}, p.broker(1).partition.InSync)
	}
}

// checkElectable checks the guarantee that mayPredateRestart protects: even without Config.Flush, a
// follower in the controller's ISR has every committed record, unless it has crashed since it joined.
func (p *partition) checkElectable(b *Broker) error {
	if !b.leads() || b.partition.Epoch != p.controller.partition.Epoch {
		return nil
	}
	for _, id := range p.controller.partition.InSync {
		f, isRunning := p.Handler(id).(*Broker)
		if isRunning && f.log != nil && p.controller.isEligible(id, f.incarnation) && f.log.end() < b.high {
			return fmt.Errorf("the controller could elect S%d, whose log ends before the high watermark %d", id, b.high)
		}
	}
	return nil
}

// checkMaximalISR checks the premise of the safety argument in propose: the leader waits for every
// replica in the controller's ISR.
func (p *partition) checkMaximalISR(b *Broker) error {
	if !b.leads() || b.partition.Epoch != p.controller.partition.Epoch {
		return nil
	}
	for _, id := range p.controller.partition.InSync {
		if !b.inMaximalISR(id) {
			return fmt.Errorf("the controller could elect S%d, but the leader does not wait for it", id)
		}
	}
	return nil
}
