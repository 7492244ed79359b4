package sim

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

func TestPerfettoWriterGolden(t *testing.T) {
	var file strings.Builder
	writer := NewPerfettoWriter(&file)
	runSampleWorld(t, writer)
	require.NoError(t, writer.Close())
	requireGolden(t, "story.perfetto.json", file.String())
}

func TestPerfettoWriterIsDeterministic(t *testing.T) {
	testflags.OnlySlow(t)
	requireSameTwice(t, func(w *World) string {
		var file strings.Builder
		writer := NewPerfettoWriter(&file)
		w.Observe(writer)
		require.NoError(t, w.Run(300*ms))
		require.NoError(t, writer.Close())
		return file.String()
	})
}

// TestPerfettoWriterMatchesEvents parses the output as Perfetto would, and compares the result
// with the original events.
func TestPerfettoWriterMatchesEvents(t *testing.T) {
	testflags.OnlySlow(t)
	rapid.Check(t, func(t *rapid.T) {
		events := recordSome(t)
		var file strings.Builder
		writer := NewPerfettoWriter(&file)
		for _, e := range events {
			writer.Observe(&e)
		}
		require.NoError(t, writer.Close())
		picture := readPerfetto(t, file.String())

		arrows := map[uint64]int{}
		slices, instants := picture.slices, picture.instants
		for _, e := range events {
			switch e.Kind {
			case Sent, Delivered, Dropped:
				requireShows(t, e, slices[0])
				require.Equal(t, e.MessageID, slices[0].Args.MessageID)
				slices = slices[1:]
			case FaultBegan, FaultEnded:
			default:
				requireShows(t, e, instants[0])
				instants = instants[1:]
			}
			if _, sent := arrows[e.MessageID]; e.Kind == Sent {
				arrows[e.MessageID] = 0
			} else if e.Kind == Delivered && sent {
				arrows[e.MessageID]++
			}
		}
		require.Empty(t, slices)
		require.Empty(t, instants)
		require.Equal(t, arrows, picture.arrows)
		require.ElementsMatch(t, intervalsOf(events), picture.spans)
	})
}

func requireShows(t require.TestingT, e Event, o traceObject) {
	require.Equal(t, e.Number, o.Args.Number)
	require.Equal(t, e.At, o.at)
	require.Equal(t, e.Machine, *o.Pid)
	require.Equal(t, caption(&e), o.Name)
}

// intervalsOf returns the times when machines were down and faults were active.
func intervalsOf(events []Event) (intervals []perfettoInterval) {
	if len(events) == 0 {
		return nil
	}
	last := events[len(events)-1].At
	for i, e := range events {
		interval := perfettoInterval{e.Machine, "down", e.At, last}
		ends := func(later Event) bool { return later.Kind == Started && later.Machine == e.Machine }
		switch e.Kind {
		case FaultBegan:
			interval.process, interval.name = faultsProcess, e.Note.(Fault).Label()
			ends = func(later Event) bool { return later.Kind == FaultEnded && later.Note == e.Note }
		case Crashed, Exited:
			if isDown(events[:i], e.Machine) {
				continue
			}
		default:
			continue
		}
		if end := slices.IndexFunc(events[i:], ends); end >= 0 {
			interval.end = events[i+end].At
		}
		intervals = append(intervals, interval)
	}
	return intervals
}

// isDown reports whether a machine is down after the given events.
func isDown(events []Event, id node.ID) (down bool) {
	for _, e := range events {
		if e.Machine == id && (e.Kind == Crashed || e.Kind == Exited || e.Kind == Started) {
			down = e.Kind != Started
		}
	}
	return down
}

// TestPerfettoWriterSlices checks that simultaneous slices are nested, and that they end before
// the next slice begins.
func TestPerfettoWriterSlices(t *testing.T) {
	var file strings.Builder
	writer := NewPerfettoWriter(&file)
	for i, at := range []time.Duration{0, 0, 400, 3000} {
		writer.Observe(&Event{Number: uint64(i + 1), At: at, Kind: Sent, Machine: 1, Peer: 2, MessageID: uint64(i + 1), Message: question{i}})
	}
	require.NoError(t, writer.Close())
	readPerfetto(t, file.String())
	var shape []string
	for line := range strings.Lines(file.String()) {
		var o traceObject
		if err := json.Unmarshal([]byte(strings.TrimPrefix(line, ",")), &o); err == nil && (o.Ph == "B" || o.Ph == "E") {
			shape = append(shape, o.Ph+" "+o.Ts.String())
		}
	}
	require.Equal(t, []string{"B 0.000", "B 0.000", "E 0.400", "E 0.400", "B 0.400", "E 1.400", "B 3.000", "E 4.000"}, shape)
}

func TestPerfettoWriterDownTimes(t *testing.T) {
	tests := []struct {
		name  string
		lives []Kind // one event per millisecond
		want  []perfettoInterval
	}{
		{"up", []Kind{Started, Noted}, nil},
		{"crash and restart", []Kind{Started, Crashed, Started}, []perfettoInterval{{1, "down", ms, 2 * ms}}},
		{"exit and restart", []Kind{Started, Exited, Started}, []perfettoInterval{{1, "down", ms, 2 * ms}}},
		{"crash after exit", []Kind{Started, Exited, Crashed, Started}, []perfettoInterval{{1, "down", ms, 3 * ms}}},
		{"crash before the first boot", []Kind{Crashed, Started}, []perfettoInterval{{1, "down", 0, ms}}},
		{"down to the end", []Kind{Started, Crashed, FaultEnded}, []perfettoInterval{{1, "down", ms, 2 * ms}}},
		{"twice", []Kind{Crashed, Started, Crashed, Started}, []perfettoInterval{{1, "down", 0, ms}, {1, "down", 2 * ms, 3 * ms}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var file strings.Builder
			writer := NewPerfettoWriter(&file)
			for i, kind := range test.lives {
				e := Event{Number: uint64(i + 1), At: time.Duration(i) * ms, Kind: kind, Machine: 1}
				if kind == FaultEnded {
					e.Machine, e.Note = 0, Crash{}
				}
				writer.Observe(&e)
			}
			require.NoError(t, writer.Close())
			require.Equal(t, test.want, readPerfetto(t, file.String()).spans)
		})
	}
}

// TestPerfettoWriterCanCloseAtAnyPoint checks that the output is valid after any number of
// events, including none, and that events after Close are ignored.
func TestPerfettoWriterCanCloseAtAnyPoint(t *testing.T) {
	testflags.OnlySlow(t)
	var events recording
	runSampleWorld(t, &events)
	for count := range len(events.events) + 1 {
		var file strings.Builder
		writer := NewPerfettoWriter(&file)
		for _, e := range events.events[:count] {
			writer.Observe(&e)
		}
		require.NoError(t, writer.Close())
		readPerfetto(t, file.String())
		closed := file.String()
		writer.Observe(&Event{Kind: Started, Machine: 3})
		require.NoError(t, writer.Close())
		require.Equal(t, closed, file.String())
	}
}

func TestPerfettoWriterError(t *testing.T) {
	disk := &smallDisk{room: 1000}
	writer := NewPerfettoWriter(disk)
	requireStickyError(t, disk, writer, writer.Close)
}

// traceObject is an event object in the Trace Event Format.
type traceObject struct {
	Name string
	Cat  string
	Ph   string
	Ts   json.Number
	Pid  *node.ID
	Tid  *node.ID
	ID   uint64
	Bp   string
	S    string
	Args struct {
		Name      string
		SortIndex node.ID `json:"sort_index"`
		Number    uint64
		MessageID uint64
		Fault     string
	}
	at time.Duration
}

// perfettoView is the content of a trace file as Perfetto would display it.
type perfettoView struct {
	processes map[node.ID]string
	slices    []traceObject // sorted by start time
	instants  []traceObject
	spans     []perfettoInterval
	arrows    map[uint64]int // number of arrowheads for each message ID
}

type perfettoInterval struct {
	process    node.ID
	name       string
	begin, end time.Duration
}

// readPerfetto parses a file in the Trace Event Format. Like Perfetto, it sorts the objects by
// time. Among simultaneous objects, slice ends come first, and the others stay in file order.
func readPerfetto(t require.TestingT, file string) perfettoView {
	var content struct{ TraceEvents []traceObject }
	decoder := json.NewDecoder(strings.NewReader(file))
	decoder.DisallowUnknownFields()
	require.NoError(t, decoder.Decode(&content))
	objects := content.TraceEvents
	picture := perfettoView{processes: map[node.ID]string{}, arrows: map[uint64]int{}}
	for i := range objects {
		o := &objects[i]
		require.NotNil(t, o.Pid)
		require.Equal(t, o.Pid, o.Tid)
		o.at = parseMicroseconds(t, o.Ts)
		if o.Ph == "M" && o.Name == "process_name" {
			require.NotContains(t, picture.processes, *o.Pid)
			picture.processes[*o.Pid] = o.Args.Name
		}
		require.Contains(t, picture.processes, *o.Pid, "a process must be named before it is used")
	}
	slices.SortStableFunc(objects, func(a, b traceObject) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(endsFirst(a), endsFirst(b)))
	})
	reader := perfettoReader{picture: &picture, stacks: map[node.ID][]traceObject{}, spans: map[traceSpan]time.Duration{}}
	for _, o := range objects {
		reader.read(t, o)
	}
	for process, stack := range reader.stacks {
		require.Empty(t, stack, "every slice of process %d must end", process)
	}
	require.Empty(t, reader.spans, "every span must end")
	return picture
}

func endsFirst(o traceObject) int {
	if o.Ph == "E" {
		return 0
	}
	return 1
}

// parseMicroseconds converts a number of microseconds with three decimal places to a duration,
// without rounding.
func parseMicroseconds(t require.TestingT, number json.Number) time.Duration {
	whole, fraction, found := strings.Cut(number.String(), ".")
	require.True(t, found && len(fraction) == 3, "%s", number)
	nanoseconds, err := strconv.ParseInt(whole+fraction, 10, 64)
	require.NoError(t, err)
	return time.Duration(nanoseconds)
}

type perfettoReader struct {
	picture *perfettoView
	stacks  map[node.ID][]traceObject
	spans   map[traceSpan]time.Duration
}

type traceSpan struct {
	process   node.ID
	cat, name string
	id        uint64
}

func (r *perfettoReader) read(t require.TestingT, o traceObject) {
	stack := r.stacks[*o.Pid]
	span := traceSpan{*o.Pid, o.Cat, o.Name, o.ID}
	switch o.Ph {
	case "M":
	case "i":
		require.Equal(t, "p", o.S)
		r.picture.instants = append(r.picture.instants, o)
	case "B":
		r.stacks[*o.Pid] = append(stack, o)
		r.picture.slices = append(r.picture.slices, o)
	case "E":
		require.NotEmpty(t, stack, "an end event must match an open slice")
		length := o.at - stack[len(stack)-1].at
		require.True(t, length > 0 && length <= time.Microsecond, "a slice of %v", length)
		r.stacks[*o.Pid] = stack[:len(stack)-1]
	case "s", "f":
		require.NotEmpty(t, stack, "an arrow must be attached to a slice")
		slice := stack[len(stack)-1]
		require.Equal(t, slice.at, o.at)
		require.Equal(t, slice.Args.MessageID, o.ID, "an arrow must be attached to its message's slice")
		require.Equal(t, []string{"message", "message"}, []string{o.Name, o.Cat})
		_, begun := r.picture.arrows[o.ID]
		require.Equal(t, o.Ph == "f", begun)
		if begun {
			require.Equal(t, "e", o.Bp)
			r.picture.arrows[o.ID]++
		} else {
			r.picture.arrows[o.ID] = 0
		}
	case "b":
		require.NotContains(t, r.spans, span)
		r.spans[span] = o.at
	case "e":
		require.Contains(t, r.spans, span)
		r.picture.spans = append(r.picture.spans, perfettoInterval{*o.Pid, o.Name, r.spans[span], o.at})
		delete(r.spans, span)
	default:
		require.Fail(t, "unknown phase", o.Ph)
	}
}
