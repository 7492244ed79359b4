package linearizability

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"quorumlab/internal/text/names"
)

// WriteHTML renders r.Core, the counterexample for a violation, as a self-contained HTML page that
// shows the partial linearizations that were tried. The diagram renumbers the clients from zero,
// but each operation's description includes the original client number. The time axis preserves
// order but is not to scale.
//
// WriteHTML returns an error if the verdict is not a violation, if the report has no Order, or if
// an annotation has no lane. To draw a linearizable history, save it with [WriteHistory] and run
// "quorumlab check FILE --out DIR". To pass a history to Porcupine with your own porcupine.Model,
// copy the adapter in docs/reference/plugins.md.
func (r Report) WriteHTML(w io.Writer, annotations ...Annotation) error {
	if r.Verdict != VerdictViolation {
		return fmt.Errorf("no violation to visualise: the verdict is %v", r.Verdict)
	}
	if r.visualization == nil {
		return fmt.Errorf("cannot visualise a core of %d operations: it exceeds the limit of %d, or the search timed out",
			len(r.Core), maxExplained)
	}
	lanes := make([]porcupine.Annotation, len(annotations))
	for i, a := range annotations {
		if a.Lane == "" {
			return fmt.Errorf("annotation %d: lane: missing", i+1)
		}
		lanes[i] = porcupine.Annotation{Tag: a.Lane, Description: a.Description, Start: a.Start, End: a.End}
	}
	// Work on a copy, so that these annotations do not leak into later calls.
	info := r.visualization.info
	info.AddAnnotations(lanes)
	return porcupine.Visualize(r.visualization.model, info, w)
}

// writePage writes Porcupine's page for the operations on a slide. For a violation, the page shows
// the whole core, because a part of the core may be linearizable.
func (s selector) writePage(w io.Writer, shown selection) error {
	describe := func(op Operation) string {
		op = s.displayed(op)
		key := ""
		if op.Key != "" {
			key = fmt.Sprintf(" key %q", op.Key)
		}
		return fmt.Sprintf("%s%s: %v → %s", s.clientName(op.Client), key, op.Input, op.Answer())
	}
	if s.visualization != nil {
		model := s.visualization.model
		model.DescribeOperation = func(input, _ any) string { return describe(*input.(step).op) }
		return porcupine.Visualize(model, s.visualization.info, w)
	}

	all := slices.Concat(shown.ordered, shown.others)
	var clients []int
	for _, op := range all {
		clients = append(clients, op.Client)
	}
	slices.Sort(clients)
	clients = slices.Compact(clients)
	var operations []porcupine.Operation
	var unordered []porcupine.Annotation
	for i, op := range all {
		if op.Outcome == OutcomeUnknown {
			op.Return = all.end()
		}
		if i < len(shown.ordered) {
			row := slices.Index(clients, op.Client)
			operations = append(operations, porcupine.Operation{ClientId: row, Input: i, Call: op.Call, Return: op.Return})
		} else {
			row := fmt.Sprint("unordered ", len(unordered)+1)
			unordered = append(unordered, porcupine.Annotation{Tag: row, Description: describe(op), Start: op.Call, End: op.Return})
		}
	}
	// The state is the number of operations applied, so that Porcupine can only confirm the slide's
	// order, and cannot choose a different one.
	model := porcupine.Model{
		Init: func() any { return 0 },
		Hash: func(applied any) uint64 { return uint64(applied.(int)) },
		Step: func(applied, input, _ any) (bool, any) {
			i := input.(int)
			op := &all[i]
			_, answer := s.model.apply(s.model.stateIn(s.model.skip(shown, i), op), op.Input)
			matches := op.Outcome == OutcomeUnknown || op.matchesOutput(answer)
			return applied == i && matches, i + 1
		},
		DescribeOperation: func(input, _ any) string { return describe(all[input.(int)]) },
		DescribeState: func(applied any) string {
			return asHTML.Replace(s.describeStates(s.model.skip(shown, applied.(int)), all))
		},
	}
	verdict, info := s.model.checkOperationsVerbose(model, operations, 0)
	if verdict != porcupine.Ok {
		return fmt.Errorf("%w: Porcupine rejects the order on the slide", ErrCertificate)
	}
	first := slices.MinFunc(all, func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
	if len(shown.states) > 0 {
		initial := names.Truncate(formatValue(s.model.stateIn(shown, &first)), 200)
		unordered = append(unordered, porcupine.Annotation{Tag: "initial state", Description: initial, Start: first.Call})
	}
	if shown.extent != "" {
		unordered = append(unordered, porcupine.Annotation{Tag: "excerpt", Description: shown.extent, Start: first.Call})
	}
	info.AddAnnotations(unordered)
	return porcupine.Visualize(model, info, w)
}

// describeStates returns the state in which each object of h starts the selection.
func (s selector) describeStates(shown selection, h History) string {
	var states []string
	parts := s.model.parts(h)
	for _, p := range parts {
		op := p.at(0)
		state := formatValue(s.model.stateIn(shown, &op))
		if o := s.model.objectOf(&op); len(parts) > 1 {
			state = strings.TrimSpace(o.key+" "+o.name) + ": " + state
		}
		states = append(states, state)
	}
	return strings.Join(states, ", ")
}
