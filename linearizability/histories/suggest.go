package histories

import (
	"slices"

	"quorumlab/internal/checkers/historyfile"
	"quorumlab/linearizability"
)

// Suggestion is an alternative interpretation of a history file that the user may have intended.
type Suggestion struct {
	History linearizability.History
	// If describes the assumption behind this interpretation, as a past-tense clause that can
	// follow the word "if" in a message.
	If string
	// Flag holds the "quorumlab check" arguments that select this interpretation.
	Flag []string
}

// Suggestions returns alternative interpretations of a history that failed its check: with a
// guessed initial state, or with additions that return the new value instead of the old value. If
// one of these passes, the violation may be due to a misread file rather than a bug in the service.
func (f File) Suggestions(model string) []Suggestion {
	switch model {
	case "counter":
		return append(f.newValues(), f.withInitial(model, "the counter started at this value", f.firstCounts)...)
	case "register", "kv":
		return f.withInitial(model, "the store initially held these values", f.unwritten)
	case "log":
		return f.withInitial(model, "the log started at this offset", f.firstOffsets)
	}
	return nil
}

// withInitial suggests rechecking the history with the per-key initial states that guess returns.
// If those states are all equal, it may also suggest using that state for every key. It does so
// only if the keys that need an initial state outnumber the keys whose first values the history
// explains.
func (f File) withInitial(model, condition string, guess func() (states map[string]any, accounted int)) (all []Suggestion) {
	states, accounted := guess()
	if len(states) == 0 {
		return nil
	}
	var initial []Initial
	same := true // whether all keys start with the same value, as in stores that return "" for missing keys
	for key, state := range states {
		initial = append(initial, Initial{Key: key, State: state})
		same = same && state == initial[0].State
	}
	add := func(initial []Initial, shown any) {
		g := File{History: slices.Clip(f.History), Lines: f.Lines}
		if _, err := g.Begin(model, initial); err == nil {
			all = append(all, Suggestion{History: g.History, If: condition, Flag: []string{"--initial", historyfile.Show(shown)}})
		}
	}
	_, unnamed := states[""]
	everywhere := func() {
		if len(states) > accounted {
			add([]Initial{{AllKeys: true, State: initial[0].State}}, initial[0].State)
		}
	}
	if same && (unnamed || len(states) > 1) {
		everywhere()
	}
	if !unnamed || len(states) > 1 {
		add(initial, states)
	}
	if !unnamed && len(states) == 1 && slices.ContainsFunc(f.History, func(op linearizability.Operation) bool { return op.Key != initial[0].Key }) {
		everywhere()
	}
	return all
}

// newValues returns the suggestion that each addition responds with the counter's new value rather
// than its old value.
func (f File) newValues() []Suggestion {
	h := slices.Clone(f.History)
	for i, op := range h {
		add, adds := op.Input.(linearizability.Add)
		after, known := op.Output.(int64)
		// skip responses for which the subtraction would overflow
		if before := after - add.Delta; adds && known && (before < after) == (add.Delta > 0) {
			h[i].Output = before
		}
	}
	return []Suggestion{{History: h, If: "add returned the new value, as INCR does in Redis", Flag: []string{"--operations", "add=incr"}}}
}
