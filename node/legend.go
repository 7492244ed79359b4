package node

// Legend tells the player and the HTML reports how to present a protocol's messages and state.
type Legend struct {
	// Replies lists the message types that are responses between servers. They are drawn as hollow
	// symbols.
	Replies []string `json:"replies"`
	Fields  []Field  `json:"fields"`
	Words   Words    `json:"words"`
}

// Words contains a protocol's terms for the concepts that diagrams show. An empty field defaults to
// a protocol-neutral term.
type Words struct {
	Vote      string `json:"vote,omitempty"`      // name of a response that supports a candidate, such as "promise"
	Entry     string `json:"entry,omitempty"`     // name of a log position, such as "slot"
	Committed string `json:"committed,omitempty"` // adjective for a decided entry, such as "chosen"
	Timer     string `json:"timer,omitempty"`     // name of Insight.Timer
	Match     string `json:"match,omitempty"`     // name of Progress.Match
	Next      string `json:"next,omitempty"`      // name of Progress.Next
	Term      string `json:"term,omitempty"`      // explanation of the number shown on each entry
}

// Field describes one name=value pair in the result of a server's String method.
type Field struct {
	Name   string `json:"name"`   // name in the string, such as "vote" for "vote=3"
	Title  string `json:"title"`  // name to display, such as "votedFor"
	Server bool   `json:"server"` // whether the value is a server ID, where 0 means none
}

// LegendReporter is implemented by handlers that provide a [Legend]. Names that the legend does not
// cover are displayed unchanged.
type LegendReporter interface{ Legend() Legend }
