package linearizability

import (
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"
)

// Verdict is the result of a check. The zero Verdict is VerdictUnknown, so that nothing
// passes by accident.
type Verdict uint8

const (
	// VerdictUnknown: the check ran out of time or memory. It never passes.
	VerdictUnknown Verdict = iota
	// VerdictOK: the history is linearizable.
	VerdictOK
	// VerdictViolation: the history is not linearizable.
	VerdictViolation
)

// String returns "ok", "violation" or "unknown".
func (v Verdict) String() string {
	switch v {
	case VerdictUnknown:
		return "unknown"
	case VerdictOK:
		return "ok"
	case VerdictViolation:
		return "violation"
	}
	return fmt.Sprintf("Verdict(%d)", uint8(v))
}

// Judge is the kind of checker that found the verdict.
type Judge uint8

const (
	// JudgePorcupine searched for an order.
	JudgePorcupine Judge = iota
	// JudgeMonitor used a theorem about the model, or found an order of a long history
	// without Porcupine. Its verdicts are proved.
	JudgeMonitor
	// JudgeSearch searched for a sequentially consistent order.
	JudgeSearch
)

// String returns "porcupine", "monitor" or "search".
func (j Judge) String() string {
	switch j {
	case JudgePorcupine:
		return "porcupine"
	case JudgeMonitor:
		return "monitor"
	case JudgeSearch:
		return "search"
	}
	return fmt.Sprintf("Judge(%d)", uint8(j))
}

// Report is the verdict on a history with its reasons.
type Report struct {
	Verdict Verdict
	// Sequential means that the check was for sequential consistency instead of
	// linearizability, see [CheckSequential].
	Sequential bool
	// Judge is the checker that decided: JudgePorcupine if any key needed it, or if
	// Porcupine has confirmed the verdict.
	Judge Judge
	// Agreed means that both a monitor and Porcupine gave the verdict. OverBudget means that
	// Porcupine ran out of steps. Only [CheckerBoth] sets them.
	Agreed, OverBudget bool
	// Unconfirmed means that a monitor found the violation, but that its core was too
	// large for Porcupine. Otherwise Porcupine has confirmed the violation.
	Unconfirmed bool
	// Key is the key with the violation, or the first key without a verdict. It is
	// empty with VerdictOK and for models without keys.
	Key string
	// Core contains a few operations that are a violation by themselves, sorted by
	// call. It is set only with VerdictViolation. A smaller core may exist.
	Core History
	// Renumbered means that counter values and log offsets in the core count only the
	// operations of the core.
	Renumbered bool
	// Stale contains all stale reads of the key with the violation, sorted by call. It
	// is set only for registers and keys, and may be empty.
	Stale []StaleRead
	// Order is the longest order of operations in the core that explains their answers,
	// as indices of Core. If possible, it leaves out the last answer, which completed the
	// violation. No further operation fits at its end. It is nil if the core
	// has more than 3,000 operations or the time ran out.
	Order []int
	// Names contains additional names of clients, by number. Texts and pictures show
	// them as "3 (NAME)". The caller may set it.
	Names map[int]string
	// Times contains calls and returns as the caller wants them in texts, such as
	// "2.5s". The caller may set it.
	Times map[int64]string

	model         Model
	recorded      int  // number of the clients' operations on the key
	whole         part // those operations, with a violation
	visualization *drawing
}

// drawing is the input for Porcupine's picture of a core.
type drawing struct {
	model porcupine.Model
	info  porcupine.LinearizationInfo
}

// maxExplained is the maximum size of a core for which an order and a picture are
// created. Porcupine needs memory for them that grows with the square of the size.
const maxExplained = 3000

// explain fills in the order and the picture, by searching the core.
func (r *Report) explain(clock budget) {
	if len(r.Core) > maxExplained {
		return
	}
	// The picture shows the original inputs, not their replacements.
	model, operations := r.model.search(r.Core, r.Core.inputs())
	// A picture has a row for each client number up to the highest. Clients may get new
	// numbers after unknown outcomes, which would leave most rows empty.
	var clients []int
	for _, op := range r.Core {
		clients = append(clients, op.Client)
	}
	slices.Sort(clients)
	clients = slices.Compact(clients)
	for i, op := range r.Core {
		operations[i].ClientId, _ = slices.BinarySearch(clients, op.Client)
	}
	search, guard := guarded(model, MaxSearchMemory)
	verdict, visualization := r.model.checkOperationsVerbose(search, operations, clock.share(1))
	if verdict != porcupine.Illegal || guard.full.Load() {
		return
	}
	r.visualization = &drawing{model, visualization}
	r.Order = longestOrder(visualization)
	r.endOrderAtLastAnswer(search, operations, clock)
}

// endOrderAtLastAnswer prefers an equally long order that ends where the last answer doesn't fit.
// That answer completed the violation, so it is the best one to blame.
func (r *Report) endOrderAtLastAnswer(model porcupine.Model, operations []porcupine.Operation, clock budget) {
	answered := r.responsesLatestFirst()
	if len(answered) == 0 || !slices.Contains(r.Order, answered[0]) {
		return
	}
	last := &r.Core[answered[0]]
	place := model.Step
	model.Step = func(state, input, output any) (bool, any) {
		if input.(step).op == last {
			return false, state
		}
		return place(state, input, output)
	}
	verdict, found := r.model.checkOperationsVerbose(model, operations, clock.share(1))
	if verdict != porcupine.Illegal {
		return
	}
	order := longestOrder(found)
	machine := r.model.start()
	for _, i := range order {
		machine(r.Core[i].Input)
	}
	if len(order) == len(r.Order) && !last.matchesOutput(machine(last.Input)) {
		r.Order = order
	}
}

// longestOrder returns the longest order that Porcupine has found.
func longestOrder(found porcupine.LinearizationInfo) []int {
	longest := []int{}
	for _, order := range found.PartialLinearizations()[0] {
		longer := len(order) - len(longest)
		// Porcupine returns the orders in random order, but reports must be
		// reproducible.
		if longer > 0 || longer == 0 && slices.Compare(order, longest) < 0 {
			longest = order
		}
	}
	return longest
}
