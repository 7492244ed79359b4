package programs

import (
	"math/rand/v2"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// Faults draws two to four faults that a replicated service should survive: servers crash, pause or
// are cut off from each other, and messages are lost. One follows the other, or begins before its end.
func Faults(r *rand.Rand, servers int) sim.Schedule {
	var schedule sim.Schedule
	start := 2 * time.Second
	for range 2 + r.IntN(3) {
		span := sim.Between(start, start+time.Duration(200+r.IntN(4000))*time.Millisecond)
		start += time.Duration(r.IntN(4000)) * time.Millisecond
		one := sim.Target(sim.Name(node.ID(r.IntN(servers) + 1)))
		switch r.IntN(6) {
		case 0, 1:
			schedule = append(schedule, sim.Crash{Span: span, Target: one})
		case 2:
			schedule = append(schedule, sim.Crash{Span: span, Target: sim.All})
		case 3:
			schedule = append(schedule, sim.Partition{Span: sometimesLonger(r, span), Side: one})
		case 4:
			schedule = append(schedule, sim.Pause{Span: span, Target: one})
		case 5:
			schedule = append(schedule, sim.Disturbance{Span: span, Loss: 0.1, Reordering: 0.1})
		}
	}
	return schedule
}

// sometimesLonger makes one span in three so long that connections break, and servers that watch each other
// notice the partition.
func sometimesLonger(r *rand.Rand, s sim.Span) sim.Span {
	if r.IntN(3) == 0 {
		s.End += sim.Duration(5+r.IntN(10)) * sim.Duration(time.Second)
	}
	return s
}

// Crashes draws two or three crashes, each of one server or of all.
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

// Partitions draws two or three partitions, pauses or disturbances of the network.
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
