package sim

import (
	"bufio"
	"encoding/json"
	"io"
	"reflect"
	"time"

	"quorumlab/node"
)

// PerfettoWriter is an observer that writes the trace in Chrome's Trace Event Format.
// Perfetto (https://ui.perfetto.dev) and chrome://tracing show it on a time axis.
//
// Each machine appears as a process. Its thread shows sent, delivered and dropped
// messages as slices of at most a microsecond, stacked if several occur at the same
// instant. Arrows lead from each send to its deliveries. Next to the thread are the
// times when the machine was down, and marks for timers, syncs, boots, crashes and
// notes. The faults are a separate process. The arguments of an event contain its
// number in the trace, for finding it in the JSON Lines, and the message ID.
type PerfettoWriter struct {
	buffer    *bufio.Writer
	events    *json.Encoder
	separator string
	closed    bool

	now       time.Duration // of the latest event
	processes []*perfettoProcess
	byMachine map[node.ID]*perfettoProcess
	faults    []perfettoFault // active
	spans     uint64          // number of spans so far
	firstSent uint64          // ID of the first message whose sending was observed; zero if there is none yet
}

// perfettoProcess is the state of a machine, or of the faults.
type perfettoProcess struct {
	number  node.ID
	slices  int           // open slices, all of one instant
	sliceAt time.Duration // the instant
	down    *perfettoSpan // nil if the machine is up
}

// perfettoSpan is an open span: something with a duration that has not ended.
type perfettoSpan struct {
	process        *perfettoProcess
	category, name string
	number         uint64
}

// perfettoFault is an active fault.
type perfettoFault struct {
	fault Fault
	span  *perfettoSpan
}

const (
	// sliceLength is the displayed length of events without duration. They need one,
	// because arrows can connect only slices.
	sliceLength = time.Microsecond
	// faultsProcess is the process number of the faults. Other processes have the IDs
	// of their machines.
	faultsProcess node.ID = 1_000_000
)

// NewPerfettoWriter returns a writer of the Trace Event Format. The file is complete
// only after Close. The writer may start in the middle of a run, or get only its last
// events.
func NewPerfettoWriter(w io.Writer) *PerfettoWriter {
	buffer := bufio.NewWriter(w)
	buffer.WriteString("{\"traceEvents\":[\n")
	return &PerfettoWriter{buffer: buffer, events: newLineEncoder(buffer), byMachine: make(map[node.ID]*perfettoProcess)}
}

// Observe implements Observer. After an error, it writes nothing more; Close returns
// the error. It also writes nothing after Close.
func (p *PerfettoWriter) Observe(e *Event) {
	if p.closed {
		return
	}
	p.now = e.At
	process := p.process(e.Machine)
	p.endSlices(process, e.At)
	switch e.Kind {
	case Sent:
		p.beginSlice(process, e)
		p.beginArrow(process, e)
	case Delivered:
		p.beginSlice(process, e)
		p.endArrow(process, e)
	case Dropped: // without an arrow, because it would have no end
		p.beginSlice(process, e)
	case Started:
		p.endDown(process)
		p.mark(process, e)
	case Crashed, Exited:
		p.beginDown(process)
		p.mark(process, e)
	case FaultBegan:
		p.beginFault(process, e)
	case FaultEnded:
		p.endFault(e)
	default:
		p.mark(process, e)
	}
}

// Close ends all open spans, completes the file and returns the first error of the
// underlying writer, if any. It doesn't close that writer.
func (p *PerfettoWriter) Close() error {
	if !p.closed {
		p.closed = true
		for _, process := range p.processes {
			p.endSlices(process, p.now+sliceLength)
			p.endDown(process)
		}
		for _, f := range p.faults {
			p.endSpan(f.span)
		}
		p.buffer.WriteString("]}\n")
	}
	return p.buffer.Flush()
}

// write adds an object to the file. Each process has one thread with the same number.
func (p *PerfettoWriter) write(process *perfettoProcess, event perfettoEvent) {
	p.buffer.WriteString(p.separator)
	p.separator = ","
	event.Process, event.Thread = process.number, process.number
	_ = p.events.Encode(&event) // the only possible error is one of the writer, and the buffer keeps it
}

// process returns the process of a machine or, for ID 0, of the faults. On first use,
// it writes the name and position of the process to the file. The faults come first.
func (p *PerfettoWriter) process(id node.ID) *perfettoProcess {
	if process := p.byMachine[id]; process != nil {
		return process
	}
	process, name, sortIndex := &perfettoProcess{number: id}, Name(id), id
	if id == 0 {
		process.number = faultsProcess
		name = "faults"
		sortIndex = -1
	}
	p.byMachine[id] = process
	p.processes = append(p.processes, process)
	p.write(process, perfettoEvent{Name: "process_name", Phase: phaseMetadata, Args: &perfettoParameters{Name: name}})
	p.write(process, perfettoEvent{Name: "process_sort_index", Phase: phaseMetadata, Args: &perfettoParameters{SortIndex: sortIndex}})
	return process
}

// mark shows an event without duration next to the thread.
func (p *PerfettoWriter) mark(process *perfettoProcess, e *Event) {
	p.write(process, perfettoEvent{Name: caption(e), Category: e.Kind.String(), Phase: phaseInstant, At: microseconds(e.At),
		Scope: scopeProcess, Args: &perfettoParameters{Number: e.Number}})
}

// beginSlice shows an event of a message. Perfetto sorts the ends of slices before
// other objects of the same instant. A slice must therefore not end when it begins, and
// slices of the same instant are stacked.
func (p *PerfettoWriter) beginSlice(process *perfettoProcess, e *Event) {
	process.slices++
	process.sliceAt = e.At
	p.write(process, perfettoEvent{Name: caption(e), Category: "message", Phase: phaseSliceBegin, At: microseconds(e.At),
		Args: &perfettoParameters{Number: e.Number, MessageID: e.MessageID}})
}

// endSlices ends the slices of an earlier instant.
func (p *PerfettoWriter) endSlices(process *perfettoProcess, now time.Duration) {
	if process.sliceAt == now {
		return
	}
	end := min(process.sliceAt+sliceLength, now)
	for ; process.slices > 0; process.slices-- {
		p.write(process, perfettoEvent{Phase: phaseSliceEnd, At: microseconds(end)})
	}
}

// beginArrow begins an arrow at the latest slice.
func (p *PerfettoWriter) beginArrow(process *perfettoProcess, e *Event) {
	if p.firstSent == 0 {
		p.firstSent = e.MessageID
	}
	p.write(process, perfettoEvent{Name: "message", Category: "message", Phase: phaseArrowBegin, At: microseconds(e.At),
		ID: e.MessageID})
}

// endArrow ends an arrow at the latest slice. If the message was sent before the writer
// started, there is no arrow. Message IDs increase, so this can be seen from the ID.
func (p *PerfettoWriter) endArrow(process *perfettoProcess, e *Event) {
	if p.firstSent == 0 || e.MessageID < p.firstSent {
		return
	}
	p.write(process, perfettoEvent{Name: "message", Category: "message", Phase: phaseArrowEnd, At: microseconds(e.At),
		ID: e.MessageID, Binding: bindToEnclosing})
}

// beginSpan shows something with a duration, above the thread.
func (p *PerfettoWriter) beginSpan(process *perfettoProcess, category, name string, parameters *perfettoParameters) *perfettoSpan {
	p.spans++
	p.write(process, perfettoEvent{Name: name, Category: category, Phase: phaseSpanBegin, At: microseconds(p.now),
		ID: p.spans, Args: parameters})
	return &perfettoSpan{process, category, name, p.spans}
}

func (p *PerfettoWriter) endSpan(s *perfettoSpan) {
	p.write(s.process, perfettoEvent{Name: s.name, Category: s.category, Phase: phaseSpanEnd, At: microseconds(p.now),
		ID: s.number})
}

// beginDown shows that a machine is down. A machine may crash after its process has
// exited; it is then already shown as down.
func (p *PerfettoWriter) beginDown(process *perfettoProcess) {
	if process.down == nil {
		process.down = p.beginSpan(process, "down", "down", nil)
	}
}

func (p *PerfettoWriter) endDown(process *perfettoProcess) {
	if process.down != nil {
		p.endSpan(process.down)
		process.down = nil
	}
}

func (p *PerfettoWriter) beginFault(process *perfettoProcess, e *Event) {
	fault := e.Note.(Fault)
	span := p.beginSpan(process, "fault", fault.Label(), &perfettoParameters{Number: e.Number, Fault: fault.String()})
	p.faults = append(p.faults, perfettoFault{fault, span})
}

func (p *PerfettoWriter) endFault(e *Event) {
	for i, f := range p.faults {
		if reflect.DeepEqual(f.fault, e.Note) { // == would panic if a fault contained a slice
			p.endSpan(f.span)
			p.faults = append(p.faults[:i], p.faults[i+1:]...)
			return
		}
	}
}
