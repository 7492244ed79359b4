package transactions

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"quorumlab/linearizability"
)

// maxRows is the maximum number of a cycle's transactions that a report shows.
const maxRows = 40

// String returns the verdict, followed by a description of each anomaly.
func (r Report) String() string {
	switch r.Verdict {
	case linearizability.VerdictOK:
		if r.Unexamined != "" {
			return fmt.Sprintf("ok: %v, as far as clients could observe; %s\n", r.Level, r.Unexamined)
		}
		return fmt.Sprintf("ok: %v\n", r.Level)
	case linearizability.VerdictUnknown:
		if r.unread {
			return fmt.Sprintf("unknown: %v: %s\n", r.Level, r.Reason())
		}
		return "unknown: " + r.Reason() + "\n"
	}
	return fmt.Sprintf("violation: not %v\n", r.Level) + r.Details()
}

// Reason explains why the verdict is unknown. It returns "" for other verdicts.
func (r Report) Reason() string {
	switch b := r.between; {
	case r.Verdict != linearizability.VerdictUnknown:
		return ""
	case r.unread:
		return "no read received a response"
	case r.doubt != "":
		return r.doubt
	case b.weaker != "":
		return fmt.Sprintf("the history satisfies %s but not %s, which is inconclusive because %v lies between them", b.weaker, b.stronger, r.Level)
	}
	return fmt.Sprintf("ran out of time or memory while checking %v", r.Level)
}

// Details returns a description of each anomaly, preceded by a blank line.
func (r Report) Details() string {
	var text strings.Builder
	for _, a := range r.Anomalies {
		text.WriteString("\n" + r.Describe(a))
	}
	return text.String()
}

// Describe formats an anomaly as its name, the transactions involved and an explanation.
func (r Report) Describe(a Anomaly) string {
	var text strings.Builder
	text.WriteString(a.Name)
	if a.Also != "" {
		fmt.Fprintf(&text, " (%s)", a.Also)
	}
	text.WriteString("\n")
	for i, t := range a.Transactions[:min(len(a.Transactions), maxRows)] {
		fmt.Fprintf(&text, "  T%d  %s\n", i+1, r.Row(t))
	}
	if len(a.Edges) > 0 {
		text.WriteString("  T1")
		for i, kind := range a.Edges[:min(len(a.Edges), maxRows)] {
			fmt.Fprintf(&text, " --%s--> T%d", kind, (i+1)%len(a.Edges)+1)
		}
		text.WriteString("\n")
	}
	for _, reason := range a.Reasons[:min(len(a.Reasons), maxRows)] {
		fmt.Fprintf(&text, "  %s.\n", reason)
	}
	if n := len(a.Edges); n == 2 {
		text.WriteString("  Each transaction must therefore precede the other, so no order can explain their reads.\n")
	} else if n > 2 {
		fmt.Fprintf(&text, "  Each transaction must therefore precede the next, and T%d must precede T1, so no order can explain their reads.\n", n)
	}
	return text.String()
}

// Row returns a one-line description of the transaction at index t in the history.
func (r Report) Row(t int) string {
	tx := &r.history[t]
	if len(r.Lines) > 0 && r.Lines[t] == 0 {
		return "initial state: " + tx.String()
	}
	location := fmt.Sprintf("transaction %d", t+1)
	if len(r.Lines) > 0 {
		location = fmt.Sprintf("line %d", r.Lines[t])
	}
	state := ""
	if tx.Outcome != linearizability.OutcomeOK {
		state = ", " + tx.Outcome.String()
	}
	return fmt.Sprintf("%s, client %s%s: %v", location, cmp.Or(r.Names[tx.Client], strconv.Itoa(tx.Client)), state, tx)
}
