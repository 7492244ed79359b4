package sim

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// TestOverlappingPartitions checks that a link stays cut as long as any partition cuts it.
func TestOverlappingPartitions(t *testing.T) {
	isolate := func(who Target, start, end time.Duration) Fault {
		return Partition{Span: Between(start*ms, end*ms), Side: who}
	}
	tests := []struct {
		name     string
		schedule Schedule
		want     []int // number of working links, out of six, at 5, 15, 25, 35 and 45 ms
	}{
		{"the same machine", Schedule{isolate("S1", 10, 30), isolate("S1", 20, 40)}, []int{6, 2, 2, 2, 6}},
		{"two machines", Schedule{isolate("S1", 10, 30), isolate("S2", 20, 40)}, []int{6, 2, 0, 2, 6}},
		{"one within another", Schedule{isolate("S1", 10, 40), isolate("S2", 20, 30)}, []int{6, 2, 0, 2, 6}},
		{"until the end of the run", Schedule{isolate("S1", 10, 0), isolate("S2", 20, 30)}, []int{6, 2, 0, 2, 2}},
		{"both directions by two faults", Schedule{
			Partition{Span: Between(10*ms, 30*ms), Side: "S1", Direction: Outward},
			Partition{Span: Between(20*ms, 40*ms), Side: "S1", Direction: Inward},
		}, []int{6, 4, 2, 4, 6}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var found []int
			for _, at := range []time.Duration{5 * ms, 15 * ms, 25 * ms, 35 * ms, 45 * ms} {
				found = append(found, len(reach(t, 3, 0, at, test.schedule...)))
			}
			require.Equal(t, test.want, found)
		})
	}
}

// changes describes how an effect changes the condition of each machine and link.
func changes(w *World, e effect) string {
	var b strings.Builder
	for _, m := range w.machines {
		if c := (machineCondition{}); e.machine != nil {
			e.machine(m, &c)
			fmt.Fprintf(&b, "%v %+v\n", m.id, c)
		}
		for _, peer := range w.machines {
			if c := (linkCondition{}); e.link != nil {
				e.link(m, peer, &c)
				fmt.Fprintf(&b, "%v %v %+v\n", m.id, peer.id, c)
			}
		}
	}
	return b.String()
}

// TestFaultsAreIndependent checks that removing or reordering faults in a schedule doesn't change
// which machines the other faults select.
func TestFaultsAreIndependent(t *testing.T) {
	all := Schedule{
		Crash{Between(10*ms, 20*ms), AnyOne},
		Crash{Between(30*ms, 40*ms), Minority},
		Partition{Span: Between(35*ms, 60*ms), Side: Minority},
		Disturbance{Span: Between(5*ms, 70*ms), Target: Minority, Loss: 0.5},
		Crash{Between(50*ms, 60*ms), AnyOne},
		Crash{Between(55*ms, 65*ms), Majority},
	}
	// chosen returns the machines that each fault affected.
	chosen := func(seed uint64, schedule Schedule) map[Fault]string {
		w := New(Config{Seed: seed})
		for range 7 {
			w.AddServer(idle)
		}
		w.Inject(schedule)
		found := map[Fault]string{}
		for _, f := range schedule {
			start, _ := f.Window()
			w.At(start, func() { found[f] = changes(w, w.active[len(w.active)-1].effect) })
		}
		require.NoError(t, w.Run(time.Second))
		return found
	}
	want := chosen(1, all)
	require.Len(t, want, len(all))
	require.NotEqual(t, want, chosen(2, all))
	for i := range all {
		var rest Schedule // every fault except the i-th, in reverse order
		for j, a := range slices.Backward(all) {
			if j != i {
				rest = append(rest, a)
			}
		}
		for f, e := range chosen(1, rest) {
			require.Equal(t, want[f], e, "%v without %v", f, all[i])
		}
	}
}

// TestFaultDoesNotAffectOtherMachines checks that a fault that targets only S1 doesn't change any
// event among the other machines.
func TestFaultDoesNotAffectOtherMachines(t *testing.T) {
	span := Between(30*ms, 80*ms)
	on := []Fault{
		Crash{span, "S1"}, Pause{span, "S1"}, SlowCPU{span, "S1", Exponential(ms)}, Wipe{Between(85*ms, 90*ms), "S1"},
		Partition{Span: span, Side: "S1"}, Disturbance{Span: span, Target: "S1", Loss: 0.5},
		ClockSkew{span, "S1", Duration(5 * ms)}, ClockDrift{span, "S1", 1}, ClockJump{At(30 * ms), "S1", Duration(9 * ms)},
		ClockStrobe{span, "S1", Duration(3 * ms), Duration(ms)}, Heal{At(95 * ms), "S1"},
	}
	drawn := Schedule{Crash{Between(20*ms, 40*ms), AnyOne}, SlowCPU{Between(10*ms, 90*ms), Minority, Exponential(ms)},
		Disturbance{Span: Between(0, 0), Loss: 0.1, Duplication: 0.1, Reordering: 0.1}, ClockStrobe{span, Majority, Duration(ms), Duration(ms)}}
	elsewhere := func(schedule Schedule) (events []string, all int) {
		w := New(Config{Seed: 5, Network: Network{Latency: Exponential(ms)}, CPU: CPU{PerMessage: Exponential(100 * us)}})
		for _, next := range []node.ID{1, 3, 4, 2, 1} { // S1 receives messages from others but doesn't send them any
			w.AddServer(func(env node.Env) node.Handler { return &chatter{relay{env: env, next: next, message: token{}}} })
		}
		w.Observe(ObserverFunc(func(e *Event) {
			all++
			if e.Machine > 1 && e.Peer != 1 {
				events = append(events, e.String())
			}
		}))
		w.Inject(schedule)
		require.NoError(t, w.Run(100*ms))
		return events, all
	}
	full := append(append(Schedule{}, on...), drawn...)
	want, total := elsewhere(full)
	require.NotEmpty(t, want)
	for i, f := range on {
		without, count := elsewhere(append(append(Schedule{}, full[:i]...), full[i+1:]...))
		require.True(t, slices.Equal(want, without), "without %v", f)
		require.NotEqual(t, total, count)
	}
}

// TestFaultsChooseTargetsIndependently checks that two faults with the same random target select
// the same machine only as often as expected by chance.
func TestFaultsChooseTargetsIndependently(t *testing.T) {
	const n = 1000
	same := 0
	for seed := range uint64(n) {
		w := New(Config{Seed: seed})
		for range 5 {
			w.AddServer(idle)
		}
		w.Inject(Schedule{Crash{Between(ms, 2*ms), AnyOne}, Crash{Between(3*ms, 4*ms), AnyOne}})
		trace := observed(w)
		require.NoError(t, w.Run(time.Second))
		if met := trace.of(Crashed); met[0].Machine == met[1].Machine {
			same++
		}
	}
	requireRate(t, 1.0/5, same, n)
}

func TestScheduleValidate(t *testing.T) {
	good := Crash{Between(ms, 2*ms), "S1"}
	tests := []struct {
		fault Fault
		want  string
	}{
		{Crash{Between(-ms, ms), "S1"}, "fault 2 (crash): start: -1ms is negative"},
		{Crash{Between(2*ms, ms), "S1"}, "end: 1ms is not after the start, 2ms"},
		{Crash{Between(ms, ms), "S1"}, "end: 1ms is not after the start, 1ms"},
		{Crash{Between(0, ms), "nobody"}, `target: "nobody" is not a machine such as S1 or C1, or one of [all one leader`},
		{Crash{Span: Between(0, ms)}, "target: missing; want a machine such as S1 or C1, or one of [all one"},
		{Partition{Span: Between(0, ms)}, "side: missing"},
		{Partition{Span: Between(0, ms), Side: "S1", Other: "X"}, `other: "X" is not a machine`},
		{Partition{Span: Between(0, ms), Side: "S1", Direction: "up"}, `direction: invalid value "up"; want "outward", "inward", or empty`},
		{Partition{Span: Between(-1, ms), Side: "S1"}, "start: -1ns is negative"},
		{Disturbance{Span: Between(0, ms), Target: "X"}, `target: "X" is not a machine`},
		{Disturbance{Span: Between(0, ms), Loss: 1.1}, "loss: 1.1 is not a probability between 0 and 1"},
		{Disturbance{Span: Between(0, ms), Duplication: -1}, "duplication: -1 is not a probability"},
		{Disturbance{Span: Between(0, ms), Reordering: 7}, "reordering: 7 is not a probability"},
		{Disturbance{Span: Between(0, ms), Corruption: 7}, "corruption: 7 is not a probability"},
		{Disturbance{Span: Between(2, 1)}, "end: 1ns is not after the start, 2ns"},
	}
	for _, test := range tests {
		schedule := Schedule{good, test.fault}
		require.ErrorContains(t, schedule.Validate(), test.want)
		require.Panics(t, func() { New(Config{}).Inject(schedule) })
	}
	require.NoError(t, Schedule{good, Disturbance{}, Partition{Side: All, Other: Clients}}.Validate())
}

func TestFaultString(t *testing.T) {
	tests := map[string]Fault{
		"crash of leader, 1s to 2s": Crash{Between(time.Second, 2*time.Second), Leader},
		"crash of S1, from 1ms on":  Crash{Between(ms, 0), "S1"},
		"message loss 0.5, duplication 0, reordering 0.1 on all links, 0s to 1ms":             Disturbance{Span: Between(0, ms), Loss: 0.5, Reordering: 0.1},
		"message loss 0.5, duplication 0, reordering 0 on links to and from leader, 0s to 1s": Disturbance{Span: Between(0, time.Second), Target: Leader, Loss: 0.5},
	}
	filter := Filter{Span: Between(0, ms), Types: "Vote"}
	tests["Vote messages dropped with probability 0, 0s to 1ms"] = filter
	filter.Drop = 0.5
	tests["Vote messages dropped with probability 0.5, 0s to 1ms"] = filter
	filter.Delay = Constant(ms)
	tests["Vote messages dropped with probability 0.5, otherwise delayed by constant(1ms), 0s to 1ms"] = filter
	filter.Drop = 0
	tests["Vote messages delayed by constant(1ms), 0s to 1ms"] = filter
	for want, f := range tests {
		require.Equal(t, want, f.String())
		require.NotEmpty(t, f.Label())
	}
}

// TestDistinctFaultsHaveDistinctIdentities checks that faults that differ in any field use
// different random streams.
func TestDistinctFaultsHaveDistinctIdentities(t *testing.T) {
	span := Between(ms, 2*ms)
	faults := []Fault{
		Crash{span, "S1"}, Crash{span, "S2"}, Crash{Between(ms, 3*ms), "S1"}, Crash{Between(ms+1, 2*ms), "S1"}, Crash{Between(ms, 0), "S1"},
		Partition{Span: span, Side: "S1"}, Partition{Span: span, Side: "S1", Other: "S2"},
		Partition{Span: span, Side: "S1", Direction: Inward}, Partition{Span: span, Side: "S1", Direction: Outward},
		Disturbance{Span: span}, Disturbance{Span: span, Target: "S1"}, Disturbance{Span: span, Loss: 0.1},
		Disturbance{Span: span, Duplication: 0.1}, Disturbance{Span: span, Reordering: 0.1},
		Disturbance{Span: span, Corruption: 0.1},
	}
	for _, examples := range networkFaults {
		faults = append(faults, examples...)
	}
	seen := map[uint64]bool{}
	for _, f := range faults {
		seen[identity(f)] = true
	}
	require.Len(t, seen, len(faults))
}

// TestMachineAddedDuringFault checks that active faults don't select a new machine, but that a
// fault on all links also affects the new machine's links.
func TestMachineAddedDuringFault(t *testing.T) {
	w := New(Config{Seed: 1})
	w.AddServer(idle)
	w.Inject(Schedule{Crash{Between(ms, 0), All}, Partition{Span: Between(ms, 0), Side: "S1"}, Disturbance{Span: Between(ms, 0), Loss: 0.5}})
	var late node.ID
	w.At(2*ms, func() { late = w.AddServer(idle) })
	require.NoError(t, w.Run(time.Second))
	require.NotNil(t, w.Handler(late))
	link := w.link(w.machine(late), w.machines[0])
	require.False(t, link.cut)
	require.Equal(t, 0.5, link.loss)
}

func TestInjectRejectsPastStartTime(t *testing.T) {
	w := New(Config{})
	require.NoError(t, w.Run(time.Second))
	require.PanicsWithValue(t, "sim: At(1ms) is in the past; the current time is 1s", func() { w.Inject(Schedule{Crash{Between(ms, 0), "S1"}}) })
}

func TestLinkDescriptionRefersToEarlierFault(t *testing.T) {
	require.Equal(t, "links to and from the servers affected by crash@1s", Target("crash@1s").links())
}

// TestValidationErrorsIdentifyField sets each field of each fault in docs/reference/faults.md to
// an invalid value. The error must carry the field's name, which ReadSchedule needs in order to
// report the line and column.
func TestValidationErrorsIdentifyField(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/faults.md")
	require.NoError(t, err)
	refused := 0
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		schedule, err := ReadSchedule(strings.NewReader(block[1]))
		require.NoError(t, err)
		for _, f := range schedule {
			for _, field := range reflect.VisibleFields(reflect.TypeOf(f)) {
				if err := withInvalidField(f, field.Index).validate(); err != nil {
					refused++
					assert.NotEmpty(t, names.FieldOf(err), "%s: use names.Errorf for %q", f.Kind(), err)
				}
			}
		}
	}
	assert.Greater(t, refused, 100)
}

func withInvalidField(f Fault, index []int) Fault {
	spoiled := reflect.New(reflect.TypeOf(f)).Elem()
	spoiled.Set(reflect.ValueOf(f))
	switch field := spoiled.FieldByIndex(index); {
	case !field.CanSet():
	case field.CanInt():
		field.SetInt(-1)
	case field.CanFloat():
		field.SetFloat(-1)
	case field.Kind() == reflect.String:
		field.SetString("?")
	default:
		field.SetZero()
	}
	return spoiled.Interface().(Fault)
}

// TestDeclaredTraitsMatchFaultEffects starts each fault in docs/reference/faults.md, which lists
// every kind, and compares the fault's effect on the machines with its declared traits.
func TestDeclaredTraitsMatchFaultEffects(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/faults.md")
	require.NoError(t, err)
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		schedule, err := ReadSchedule(strings.NewReader(block[1]))
		require.NoError(t, err)
		for _, f := range schedule {
			traits := TraitsOf(f)
			assert.NotZero(t, traits, "%v must declare its traits", f)
			if traits.Triggered {
				continue // a triggered fault has no immediate effect
			}
			w := idleWorld(t)
			w.Begin(f)
			for _, a := range w.active {
				if a.effect.link != nil {
					assert.Equal(t, PartLinks, traits.Affects, "%v", f)
				}
				if a.effect.machine == nil {
					continue
				}
				var c machineCondition
				for _, m := range w.machines {
					a.effect.machine(m, &c)
				}
				assert.Equal(t, c.down, traits.Stops != "", "stops: %v", f)
				assert.Equal(t, c.paused, traits.Pauses, "pauses: %v", f)
				assert.Equal(t, c.disk.wiped, traits.Wipes, "wipes: %v", f)
				assert.Equal(t, c.paused || !reflect.ValueOf(c.slow).IsZero(), traits.Delays, "delays: %v", f)
				if c.disk.wiped = false; !reflect.ValueOf(c.disk).IsZero() {
					assert.Equal(t, PartDisk, traits.Affects, "%v", f)
				}
				if !reflect.ValueOf(c.clock).IsZero() {
					assert.Equal(t, PartClock, traits.Affects, "%v", f)
				}
			}
		}
	}
}

func TestFaultCommentListsEveryKind(t *testing.T) {
	source, err := os.ReadFile("fault.go")
	require.NoError(t, err)
	var listed, want []string
	for _, item := range regexp.MustCompile(`(?m)^//   [- ] .*`).FindAllString(string(source), -1) {
		listed = append(listed, regexp.MustCompile(`\[\w+\]`).FindAllString(item, -1)...)
	}
	for _, kind := range faultKinds() {
		want = append(want, "["+kinds[kind].Name()+"]")
	}
	assert.ElementsMatch(t, want, listed)
}

// idleWorld returns a world of five servers and two clients that have started and are idle.
func idleWorld(t *testing.T) *World {
	w := New(Config{})
	for range 5 {
		w.AddServer(probing(func(*probe) {}))
	}
	w.AddClient(probing(func(*probe) {}))
	w.AddClient(probing(func(*probe) {}))
	require.NoError(t, w.Run(ms))
	return w
}

// TestFaultsPage checks that the schedules in docs/reference/faults.md are valid, and that
// together they contain every kind of fault. Each fault must also survive a round trip through
// the text format that is used in URLs.
func TestFaultsPage(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/faults.md")
	require.NoError(t, err)
	shown := map[string]bool{}
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		schedule, err := ReadSchedule(strings.NewReader(block[1]))
		require.NoError(t, err)
		for _, f := range schedule {
			shown[f.Kind()] = true
			linked, err := ParseFault(FaultText(f))
			require.NoError(t, err)
			require.Equal(t, f, linked)
		}
	}
	for _, kind := range faultKinds() {
		require.True(t, shown[kind], "docs/reference/faults.md does not show %s", kind)
	}
}
