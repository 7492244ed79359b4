package draft

import (
	"cmp"

	"quorumlab/paxos/synod"
)

// The messages of the drafts without numbers. Pictures show the names of these types.
type (
	// Query asks an acceptor which value it has accepted.
	Query struct{}
	// Report answers a Query.
	Report struct{ Value synod.Value }
	// Accept asks an acceptor to accept a value.
	Accept struct{ Value synod.Value }
	// Accepted tells the proposer and the learners that the acceptor has done so.
	Accepted struct{ Value synod.Value }
)

func valueText(v synod.Value) string { return cmp.Or(string(v), "nothing") }

func (m Query) String() string    { return "Query" }
func (m Report) String() string   { return "Report(" + valueText(m.Value) + ")" }
func (m Accept) String() string   { return "Accept(" + valueText(m.Value) + ")" }
func (m Accepted) String() string { return "Accepted(" + valueText(m.Value) + ")" }

// Label returns the value, for pictures.
func (m Report) Label(func([]byte) string) string { return valueText(m.Value) }

// Label returns the value, for pictures.
func (m Accept) Label(func([]byte) string) string { return valueText(m.Value) }

// Label returns the value, for pictures.
func (m Accepted) Label(func([]byte) string) string { return valueText(m.Value) }

// Explain implements node.Explainer.
func (m Query) Explain() string { return "a query" }

// Explain implements node.Explainer.
func (m Report) Explain() string { return `the report "accepted ` + valueText(m.Value) + `"` }

// Explain implements node.Explainer.
func (m Accept) Explain() string { return "the value " + valueText(m.Value) }

// Explain implements node.Explainer.
func (m Accepted) Explain() string { return "an acceptance of " + valueText(m.Value) }
