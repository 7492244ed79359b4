package lab

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/swarm"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// faultBytes is the number of input bytes that encode one fault: its kind, its start, its length
// and a seed for its other random choices.
const faultBytes = 1 + 2 + 2 + 8

// scheduleOf decodes a fault schedule from fuzzer input. Changing a few bytes changes only one
// fault, and removing bytes removes faults. The schedule ends by healing a majority, after all
// other faults have ended.
func scheduleOf(input []byte) sim.Schedule {
	const lastStart, healed = 4000, 7 * time.Second
	var schedule sim.Schedule
	nemeses := swarm.Nemeses(new(Swarm))
	for len(input) >= faultBytes && len(schedule) < 40 {
		b := input[:faultBytes]
		input = input[faultBytes:]
		ms := func(bytes []byte, below uint16) time.Duration {
			return time.Duration(binary.LittleEndian.Uint16(bytes)%below) * time.Millisecond
		}
		start := ms(b[1:], lastStart)
		span := sim.Between(start, start+ms(b[3:], 2000)+time.Millisecond)
		r := rand.New(rand.NewPCG(binary.LittleEndian.Uint64(b[5:]), 0))
		schedule = append(schedule, nemeses[int(b[0])%len(nemeses)].Fault(r, span))
	}
	return append(schedule, sim.Heal{Instant: sim.At(healed), Target: sim.Majority + "+" + sim.Clients})
}

// FuzzSchedule uses Go's fuzzer to search for a fault schedule that breaks a protocol. The
// fuzzer keeps and mutates each schedule that reaches new code. By default, it spends up to a
// minute minimizing each such input, which is not worthwhile here, so run it as follows:
//
//	go test ./lab -run '^$' -fuzz FuzzSchedule -fuzztime 10m -fuzzminimizetime 1x
func FuzzSchedule(f *testing.F) {
	testflags.OnlySlow(f)
	for kind := range swarm.Nemeses(new(Swarm)) {
		one := []byte{byte(kind), 0xe8, 0x03, 0xe8, 0x03, 1, 2, 3, 4, 5, 6, 7, 8} // from 1 s to 2 s
		next := []byte{byte(kind + 5), 0xdc, 0x05, 0xe8, 0x03, 8, 7, 6, 5, 4, 3, 2, 1}
		f.Add(uint64(kind), append(one, next...))
	}
	f.Fuzz(func(t *testing.T, seed uint64, input []byte) {
		s := base("fuzz", "What the fuzzer thinks of", "")
		s.Servers, s.Clients = 3, []Load{{Sessions: 2, Think: 20 * time.Millisecond}}
		s.Duration = 11 * time.Second
		s.Workload = KeyValueWorkload(2, false)
		schedule := scheduleOf(input)
		s.Faults = func(*rand.Rand, int) sim.Schedule { return schedule }
		for _, p := range []Protocol{Raft, Paxos} {
			if r := Run(s, p, seed); r.Verdict != linearizability.VerdictOK {
				text, _ := schedule.MarshalJSON()
				t.Fatalf("%s, seed %d: %s %s\n%s", p.Name, seed, r.Verdict, r.Violation, text)
			}
		}
	})
}
