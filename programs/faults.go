package programs

import (
	"math/bits"
	"math/rand/v2"
	"strings"
	"time"

	"quorumlab/internal/simulation/draws"
	"quorumlab/node"
	"quorumlab/sim"
)

// Faults generates a random fault schedule that a replicated service, or a single server, should
// survive. Servers crash at arbitrary times, between two calls, during startup, or twice in quick
// succession. The schedule may also include pauses, network partitions, message loss and slow
// disks. Each run uses only a subset of these fault kinds, so that each kind occurs more often.
// Every fault eventually ends.
func Faults(r *rand.Rand, servers int) sim.Schedule {
	b := &scheduleBuilder{Rand: r, servers: servers}
	kinds := []func(){b.crash, b.crashPoint, b.crashPoint, b.crashTwice, b.crashInRecovery, b.degrade}
	if servers > 1 {
		kinds = append(kinds, b.crash, b.partition, b.partitionAndCrash, b.partitionAndCrash, b.majorityReturns, b.degrade)
	}
	r.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	kinds = kinds[:draws.Pick(r, 1, 2, 3, len(kinds))]
	if r.IntN(4) == 0 {
		b.pointInStart(b.oneOrAll(), 2*time.Second)
	}
	b.now = b.between(time.Second, 3*time.Second)
	for count := 3 + r.IntN(4); count > 0 && b.now < 15*time.Second; count-- {
		draws.Pick(r, kinds...)()
		b.now += b.between(0, 2*time.Second)
	}
	return b.all
}

// lostServers generates a schedule in which a minority of the replicas crash permanently, and the
// remaining replicas are restarted later. Package lab requires the service to be available after
// the restart only if it was available without the minority before.
func lostServers(r *rand.Rand, replicas []node.ID) sim.Schedule {
	b := &scheduleBuilder{Rand: r, servers: len(replicas)}
	majority, minority := b.splitAmong(replicas)
	b.now = b.between(2*time.Second, 5*time.Second)
	b.all = sim.Schedule{sim.Crash{Span: sim.Span{Start: sim.Duration(b.now)}, Target: minority}}
	b.now += b.between(5*time.Second, 8*time.Second)
	for range 1 + r.IntN(2) {
		one, _, _ := strings.Cut(string(majority), "+")
		b.add(sim.Crash{Span: b.span(b.downtime()), Target: draws.Pick(r, majority, majority, sim.Target(one))})
		b.now += b.between(0, 3*time.Second)
	}
	return b.all
}

// scheduleBuilder builds a random fault schedule, one fault at a time.
type scheduleBuilder struct {
	*rand.Rand
	servers int
	now     time.Duration // start time of the next fault
	all     sim.Schedule
}

func (b *scheduleBuilder) between(low, high time.Duration) time.Duration {
	return low + b.N(high-low).Truncate(time.Millisecond)
}

// upTo returns a random number from 1 to limit, with a roughly log-uniform distribution.
func (b *scheduleBuilder) upTo(limit int) int {
	return 1 + b.IntN(max(limit>>b.IntN(bits.Len(uint(limit))), 1))
}

func (b *scheduleBuilder) span(length time.Duration) sim.Span {
	return sim.Between(b.now, b.now+length)
}

func (b *scheduleBuilder) downtime() time.Duration {
	return b.between(10*time.Millisecond, draws.Pick(b.Rand, 200*time.Millisecond, 3*time.Second))
}

// add appends a fault to the schedule. The next fault usually starts after this fault ends, but may
// overlap it.
func (b *scheduleBuilder) add(f sim.Fault) {
	b.all = append(b.all, f)
	if _, end := f.Window(); b.servers == 1 || b.IntN(4) > 0 {
		b.now = max(b.now, end)
	}
}

func (b *scheduleBuilder) one() sim.Target { return sim.Machine(node.ID(b.IntN(b.servers) + 1)) }

func (b *scheduleBuilder) oneOrAll() sim.Target {
	if b.servers == 1 {
		return b.one()
	}
	return draws.Pick(b.Rand, b.one(), b.one(), sim.All)
}

// split randomly divides the servers into a minimal majority and the remaining minority.
func (b *scheduleBuilder) split() (majority, minority sim.Target) {
	return b.splitAmong(firstServers(b.servers))
}

func (b *scheduleBuilder) splitAmong(servers []node.ID) (majority, minority sim.Target) {
	var ids []node.ID
	for _, i := range b.Perm(len(servers)) {
		ids = append(ids, servers[i])
	}
	return sim.Machines(ids[:len(ids)/2+1]...), sim.Machines(ids[len(ids)/2+1:]...)
}

// firstServers returns the IDs of the servers S1 to S<count>.
func firstServers(count int) []node.ID {
	ids := make([]node.ID, count)
	for i := range ids {
		ids[i] = node.ID(i + 1)
	}
	return ids
}

func (b *scheduleBuilder) crash() {
	majority, _ := b.split()
	b.add(sim.Crash{Span: b.span(b.downtime()), Target: draws.Pick(b.Rand, b.one(), majority, sim.All, sim.All)})
}

// majorityReturns crashes all servers, and restarts a bare majority well before the rest.
func (b *scheduleBuilder) majorityReturns() {
	majority, minority := b.split()
	down := b.downtime()
	if minority != "" {
		late := b.span(down + b.between(2*time.Second, 6*time.Second))
		b.now += b.between(0, time.Second) * time.Duration(b.IntN(2)) // sometimes let the majority get ahead first
		b.all = append(b.all, sim.Crash{Span: late, Target: minority})
	}
	b.add(sim.Crash{Span: b.span(down), Target: majority})
}

// point returns a random fault that crashes a running program just after a system call. Call sites
// are numbered in order of first appearance, so the first few handle routine requests, while later
// ones belong to rare work, such as taking a snapshot.
func (b *scheduleBuilder) point(target sim.Target) sim.CrashPoint {
	f := sim.CrashPoint{Span: b.span(time.Second), Target: target, Site: 1 + b.IntN(draws.Pick(b.Rand, 4, 5, 10)), Call: b.upTo(4), Length: sim.Duration(b.downtime())}
	if b.IntN(3) == 0 {
		f.Span = b.span(3 * time.Second)
		f.Site = 5 + b.upTo(40)
		f.Call = 1
	}
	f.By = draws.Pick(b.Rand, "", "", "", sim.ByKill)
	return f
}

func (b *scheduleBuilder) crashPoint() { b.add(b.point(b.oneOrAll())) }

// crashTwice crashes a server at a crash point, and crashes it again shortly afterwards, when it
// has written a little data on top of the state left by the first crash.
func (b *scheduleBuilder) crashTwice() {
	f := b.point(b.oneOrAll())
	b.all = append(b.all, f)
	b.now = time.Duration(f.End) + b.between(0, time.Second)
	b.add(sim.Crash{Span: b.span(b.downtime()), Target: f.Target})
}

// pointInStart adds a crash point that triggers during a program's next startup.
func (b *scheduleBuilder) pointInStart(target sim.Target, within time.Duration) {
	f := sim.CrashPoint{Span: b.span(within), Target: target, Starting: true, Length: sim.Duration(b.between(10*time.Millisecond, 200*time.Millisecond))}
	f.Site, f.By = 1+b.IntN(draws.Pick(b.Rand, 10, 30, 80)), draws.Pick(b.Rand, "", "", sim.ByKill)
	b.all = append(b.all, f)
}

// crashInRecovery crashes a server, and then crashes it again during each of its next one to three
// startups.
func (b *scheduleBuilder) crashInRecovery() {
	target, down := b.oneOrAll(), b.between(10*time.Millisecond, 500*time.Millisecond)
	b.all = append(b.all, sim.Crash{Span: b.span(down), Target: target})
	for range 1 + b.IntN(3) {
		b.pointInStart(target, down+time.Second)
	}
	b.now += down + time.Second
}

func (b *scheduleBuilder) partition() {
	f := sim.Partition{Span: sometimesLonger(b.Rand, b.span(b.between(200*time.Millisecond, 4*time.Second))), Side: b.one()}
	f.Other = draws.Pick[sim.Target](b.Rand, "", "", "all+clients")
	b.add(f)
}

// partitionAndCrash partitions a server from the other servers, but not from the clients, and
// restarts it soon after it has caught up. This tests recovery when data written during the
// partition has since been overwritten.
func (b *scheduleBuilder) partitionAndCrash() {
	f := sim.Partition{Span: b.span(b.between(500*time.Millisecond, 3*time.Second)), Side: b.one()}
	b.all = append(b.all, f)
	b.now = time.Duration(f.End) + b.between(100*time.Millisecond, 1500*time.Millisecond)
	b.add(sim.Crash{Span: b.span(b.downtime()), Target: draws.Pick(b.Rand, f.Side, sim.All)})
}

func (b *scheduleBuilder) degrade() {
	span := b.span(b.between(200*time.Millisecond, 3*time.Second))
	b.add(draws.Pick[sim.Fault](b.Rand,
		sim.Pause{Span: span, Target: b.one()},
		sim.Disturbance{Span: span, Loss: 0.1, Reordering: 0.1},
		sim.SlowDisk{Span: span, Target: b.oneOrAll(), Factor: 20},
		sim.CrashPoint{Span: span, Target: b.one(), Call: b.upTo(32), By: sim.ByDisconnect}))
}

// sometimesLonger extends one span in three by 5 to 14 seconds, so that connections time out and
// failure detectors notice the partition.
func sometimesLonger(r *rand.Rand, s sim.Span) sim.Span {
	if r.IntN(3) == 0 {
		s.End += sim.Duration(5+r.IntN(10)) * sim.Duration(time.Second)
	}
	return s
}

// Crashes generates a random schedule of two or three crashes, each affecting either one server or
// all servers.
func Crashes(r *rand.Rand, servers int) sim.Schedule {
	var schedule sim.Schedule
	for range 2 + r.IntN(2) {
		start := time.Duration(2000+r.IntN(6000)) * time.Millisecond
		target := sim.All
		if r.IntN(2) == 0 {
			target = sim.Target(sim.Name(node.ID(r.IntN(servers) + 1)))
		}
		schedule = append(schedule, sim.Crash{Span: sim.Between(start, start+time.Duration(100+r.IntN(3000))*time.Millisecond), Target: target})
	}
	return schedule
}

// Partitions generates a random schedule of two or three faults, each of which is a network
// partition, a server pause, or a period of message loss and reordering.
func Partitions(r *rand.Rand, servers int) sim.Schedule {
	var schedule sim.Schedule
	for range 2 + r.IntN(2) {
		start := time.Duration(2000+r.IntN(6000)) * time.Millisecond
		span := sim.Between(start, start+time.Duration(200+r.IntN(4000))*time.Millisecond)
		one := sim.Target(sim.Name(node.ID(r.IntN(servers) + 1)))
		switch r.IntN(3) {
		case 0:
			schedule = append(schedule, sim.Partition{Span: sometimesLonger(r, span), Side: one, Other: "all+clients"})
		case 1:
			schedule = append(schedule, sim.Pause{Span: span, Target: one})
		case 2:
			schedule = append(schedule, sim.Disturbance{Span: span, Loss: 0.1, Reordering: 0.1})
		}
	}
	return schedule
}
