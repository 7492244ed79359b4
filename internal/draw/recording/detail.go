package recording

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Detail describes a range of events in a run, numbered First to Last, together with the resulting
// changes in server state.
type Detail struct {
	First  uint64                   `json:"first"`
	Last   uint64                   `json:"last"`
	Events []Event                  `json:"events"`
	SentAt map[uint64]time.Duration `json:"sentAt"` // send times of messages sent before First, by message ID
	Base   []runrecord.ServerState  `json:"base"`   // each server's state before First
	States []runrecord.ServerState  `json:"states"`
	// Entries lists the changes to the servers' logs. Each change refers to its event by an index
	// into Events, or by -1 if the change occurred before First.
	Entries    []runrecord.EntryChange   `json:"entries"`
	Insights   []runrecord.InsightChange `json:"insights"`   // indexed like Entries
	Operations []Operation               `json:"operations"` // client operations, in order of invocation
	Picture    *Scene                    `json:"picture,omitempty"`
}

// Event is the JSON form of a simulator event.
type Event struct {
	At      time.Duration `json:"t"`
	Kind    string        `json:"k"`
	Machine int           `json:"m"` // machine index, or -1 for a fault
	Peer    int           `json:"p"`
	ID      uint64        `json:"id,omitempty"` // message ID, which duplicates share
	Name    string        `json:"n,omitempty"`  // message type or timer name
	Text    string        `json:"x,omitempty"`
	Plain   string        `json:"s,omitempty"`  // plain-English description; see node.Explainer
	Label   string        `json:"l,omitempty"`  // short label drawn next to the message
	Beat    bool          `json:"h,omitempty"`  // whether the message is a heartbeat, or only acknowledges one
	Refusal bool          `json:"no,omitempty"` // whether the message is a rejection; see node.Refuser

	Reason string `json:"r,omitempty"` // why the message was dropped
	Fault  string `json:"f,omitempty"` // label of the fault that starts or ends
	Ends   bool   `json:"z,omitempty"` // true if the fault ends, false if it starts

	// Affects and Repairs are the fault's traits; see sim.Traits. Affects is empty for an instantaneous
	// fault, such as a request.
	Affects sim.Part `json:"affects,omitempty"`
	Repairs sim.Part `json:"repairs,omitempty"`
}

// ChunkEvents is the number of events in each Detail that the page requests.
const ChunkEvents = 1000

// maxDetailEvents is the maximum number of events in a Detail.
const maxDetailEvents = 10_000

// Detail describes the events numbered first to last. The range is clamped to the events that are
// in memory, and to at most 10,000 events.
func (r *Run) Detail(first, last uint64) Detail {
	last = min(last, r.before+uint64(len(r.CloseUp.Events)))
	first = max(min(first, last), r.before+1)
	last = min(last, first+maxDetailEvents-1)
	d := Detail{First: first, Last: last, SentAt: make(map[uint64]time.Duration), Events: []Event{}, States: []runrecord.ServerState{}, Entries: []runrecord.EntryChange{}, Operations: []Operation{}}
	begin, end := int(first-1-r.before), int(last-r.before)
	for i := range r.CloseUp.Events[begin:end] {
		d.Events = append(d.Events, r.event(begin+i))
	}
	r.addSentAt(&d, begin)
	d.Base = slices.Clone(r.CloseUp.Base)
	for _, s := range r.CloseUp.States {
		switch {
		case s.Event >= end:
		case s.Event < begin:
			s.Event, d.Base[s.Server] = -1, s
			d.Base[s.Server].Event = -1
		default:
			s.Event -= begin
			d.States = append(d.States, s)
		}
	}
	r.addInsights(&d, begin, end)
	r.addEntries(&d, begin, end)
	d.Picture = r.scene(first, last)
	if len(d.Events) > 0 {
		d.Operations = r.Operations(d.Events[0].At, d.Events[len(d.Events)-1].At)
		r.addValuesRead(&d)
	}
	return d
}

// addValuesRead adds the returned value to the description of each read response. Without the
// value, a stale read would look like any other read.
func (r *Run) addValuesRead(d *Detail) {
	for _, o := range r.Result.Operations {
		inRange := o.Ended >= d.Events[0].At && o.Ended <= d.Events[len(d.Events)-1].At
		if !inRange {
			continue
		}
		o = r.Result.Readable(o)
		completedRead := o.Input == linearizability.Read{} && o.Outcome == linearizability.OutcomeOK
		if !completedRead {
			continue
		}
		i, _ := slices.BinarySearchFunc(d.Events, o.Ended, func(e Event, at time.Duration) int { return cmp.Compare(e.At, at) })
		for ; i < len(d.Events) && d.Events[i].At == o.Ended; i++ {
			if e := &d.Events[i]; e.Kind == "delivered" && e.Name == "Reply" && e.Machine == len(r.Servers)+o.Machine-1 {
				e.Plain = "the value " + o.Answer()
				if o.Output == nil {
					e.Plain = `the response "no value"`
				}
				break
			}
		}
	}
}

// addSentAt fills in d.SentAt for the messages that are delivered or dropped within d but were sent
// before it.
func (r *Run) addSentAt(d *Detail, begin int) {
	sent, missing := make(map[uint64]bool), make(map[uint64]bool)
	for _, e := range d.Events {
		switch e.Kind {
		case "sent":
			sent[e.ID] = true
		case "delivered", "dropped":
			missing[e.ID] = !sent[e.ID]
		}
	}
	maps.DeleteFunc(missing, func(_ uint64, missing bool) bool { return !missing })
	for i := begin - 1; i >= 0 && len(missing) > 0; i-- {
		if e := &r.CloseUp.Events[i]; e.Kind == sim.Sent && missing[e.MessageID] {
			d.SentAt[e.MessageID] = e.At
			delete(missing, e.MessageID)
		}
	}
	for id := range missing {
		if at, known := r.CloseUp.SentAt[id]; known {
			d.SentAt[id] = at
		}
	}
}

// addInsights fills in d.Insights with the internal state that each server reports for display (a
// node.Insight): first the state at the start of the event range, and then each change within it.
func (r *Run) addInsights(d *Detail, begin, end int) {
	d.Insights = make([]runrecord.InsightChange, len(d.Base))
	for i := range d.Insights {
		d.Insights[i].Event, d.Insights[i].Server = -1, i
	}
	for _, in := range r.CloseUp.Insights {
		switch {
		case in.Event < begin:
			in.Event = -1
			d.Insights[in.Server] = in
		case in.Event < end:
			in.Event -= begin
			d.Insights = append(d.Insights, in)
		}
	}
}

// shownEntries is the number of entries at the end of each log that a Detail includes in its
// initial state.
const shownEntries = 48

// nearAnEnd reports whether a log index is near the end of any server's log. The page shows these
// indexes for every server.
func nearAnEnd(position uint64, ends []uint64) bool {
	return slices.ContainsFunc(ends, func(last uint64) bool { return position+shownEntries > last && position < last+shownEntries/4 })
}

func (r *Run) addEntries(d *Detail, begin, end int) {
	type position struct {
		server int
		index  uint64
	}
	ends := make([]uint64, len(d.Base))
	for i, s := range d.Base {
		ends[i] = s.View.Last
		if d.Insights[i].Disk != nil {
			ends[i] = d.Insights[i].Disk.Last
		}
	}
	before := make(map[position]runrecord.EntryChange)
	for _, e := range r.CloseUp.Entries {
		if e.Event >= begin {
			break
		}
		if nearAnEnd(e.Place, ends) {
			e.Event = -1
			before[position{e.Server, e.Place}] = e
		}
	}
	for _, e := range before {
		if e.Place <= ends[e.Server] {
			d.Entries = append(d.Entries, e)
		}
	}
	slices.SortFunc(d.Entries, func(a, b runrecord.EntryChange) int {
		return cmp.Or(cmp.Compare(a.Server, b.Server), cmp.Compare(a.Place, b.Place))
	})
	for _, e := range r.CloseUp.Entries {
		if e.Event >= begin && e.Event < end {
			e.Event -= begin
			d.Entries = append(d.Entries, e)
		}
	}
}

// event converts the recorded event at index i to its JSON form.
func (r *Run) event(i int) Event {
	e := &r.CloseUp.Events[i]
	shown := Event{At: e.At, Kind: e.Kind.String(), Machine: r.MachineIndex(e.Machine), Peer: r.MachineIndex(e.Peer), ID: e.MessageID}
	switch e.Kind {
	case sim.Sent, sim.Delivered, sim.Dropped:
		shown.Name, shown.Text = describe.Name(e.Message), lab.MessageText(e.Message)
		if m, ok := e.Message.(node.Explainer); ok {
			shown.Plain = m.Explain()
		}
		shown.Refusal = describe.IsRefusal(e.Message)
		shown.Label = describe.Label(e.Message, r.commandText)
		shown.Beat = describe.Content(e.Message).Heartbeat || r.acknowledgesHeartbeat(i)
		if request := r.CloseUp.RequestText(e.Message); request != "" {
			shown.Text, shown.Plain = shown.Name+"("+request+")", "the request "+request
		} else if text := r.textWithCommands(e.Message); text != "" {
			shown.Text = text
		}
		if e.Kind == sim.Dropped {
			shown.Reason = e.Reason.String()
			shown.Text += " (" + shown.Reason + ")"
		}
	case sim.Expired:
		shown.Name = r.CloseUp.Timers[i]
	case sim.Noted:
		shown.Text = r.hosts().Note(e.Note)
	case sim.FaultBegan, sim.FaultEnded:
		shown.Kind = "fault"
		shown.Fault = r.hosts().Replace(sim.Describe(e.Note.(sim.Fault)).Short)
		traits := sim.TraitsOf(e.Note.(sim.Fault))
		shown.Repairs = traits.Repairs
		if start, end := e.Note.(sim.Fault).Window(); end == 0 || start < end {
			shown.Affects = traits.Affects
		}
		shown.Ends = e.Kind == sim.FaultEnded
		shown.Text = "begins: " + shown.Fault
		if shown.Ends {
			shown.Text = "ends: " + shown.Fault
		}
	default:
		if e.Err != nil {
			shown.Text = e.Err.Error()
		}
	}
	return shown
}

// acknowledgesHeartbeat reports whether the event at index i sends a server's only response to a
// heartbeat. A rejection, or one of multiple responses, means that the server needs something from
// its leader, which the player must not skip.
func (r *Run) acknowledgesHeartbeat(i int) bool {
	events := r.CloseUp.Events
	e := &events[i]
	if e.Kind != sim.Sent || i == 0 || describe.IsRefusal(e.Message) {
		return false
	}
	cause := &events[i-1]
	isResponse := cause.Kind == sim.Delivered && cause.Machine == e.Machine && cause.Peer == e.Peer
	if !isResponse || !describe.Content(cause.Message).Heartbeat {
		return false
	}
	next := i + 1
	if next < len(events) && events[next].Kind == sim.Dropped && events[next].MessageID == e.MessageID {
		next++
	}
	return next == len(events) || events[next].Kind != sim.Sent
}

// textWithCommands formats a message that carries state machine commands, which its String method
// cannot decode. It returns "" for any other message.
func (r *Run) textWithCommands(m node.Message) string {
	if r.CloseUp.Describer == nil {
		return ""
	}
	hasCommand := false
	fields := describe.Fields(m, func(command []byte) string {
		hasCommand = true
		return r.commandText(command)
	})
	if !hasCommand {
		return ""
	}
	return describe.Name(m) + "(" + strings.ReplaceAll(strings.TrimSpace(fields), "\n", ", ") + ")"
}

// commandText returns a human-readable description of a state machine command.
func (r *Run) commandText(command []byte) string {
	return cmp.Or(r.CloseUp.RequestText(rsm.Request{Command: command}), fmt.Sprintf("%d bytes", len(command)))
}

// SendEvent returns the event that sent the message with the given ID, or the zero Event if there is
// none.
func (r *Run) SendEvent(id uint64) sim.Event {
	for _, e := range r.CloseUp.Events {
		if e.Kind == sim.Sent && e.MessageID == id {
			return e
		}
	}
	return sim.Event{}
}

// MessageFields formats a message's fields, with one "name: value" line per field.
func (r *Run) MessageFields(id uint64) string {
	return describe.Fields(r.SendEvent(id).Message, r.commandText)
}
