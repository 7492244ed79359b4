package draft

import (
	"cmp"

	"quorumlab/paxos/synod"
)

// Messages for the drafts that have no proposal numbers. The type names appear in diagrams.
type (
	// Query asks an acceptor which value it has accepted.
	Query struct{}
	// Report is the response to a Query.
	Report struct{ Value synod.Value }
	// Accept asks an acceptor to accept a value.
	Accept struct{ Value synod.Value }
	// Accepted tells the proposer and the learners that the acceptor has accepted a value.
	Accepted struct{ Value synod.Value }
)

func valueText(v synod.Value) string { return cmp.Or(string(v), "nothing") }

func (m Query) String() string    { return "Query" }
func (m Report) String() string   { return "Report(" + valueText(m.Value) + ")" }
func (m Accept) String() string   { return "Accept(" + valueText(m.Value) + ")" }
func (m Accepted) String() string { return "Accepted(" + valueText(m.Value) + ")" }

// Label returns the value, for display in diagrams.
func (m Report) Label(func([]byte) string) string { return valueText(m.Value) }

// Label returns the value, for display in diagrams.
func (m Accept) Label(func([]byte) string) string { return valueText(m.Value) }

// Label returns the value, for display in diagrams.
func (m Accepted) Label(func([]byte) string) string { return valueText(m.Value) }

// Explain implements node.Explainer.
func (m Query) Explain() string { return "a query" }

// Explain implements node.Explainer.
func (m Report) Explain() string { return `the report "accepted ` + valueText(m.Value) + `"` }

// Explain implements node.Explainer.
func (m Accept) Explain() string { return "the value " + valueText(m.Value) }

// Explain implements node.Explainer.
func (m Accepted) Explain() string { return "an acceptance of " + valueText(m.Value) }
