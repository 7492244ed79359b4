package node

import "time"

// Insight is what a server is waiting for and counting, for pictures that show why things happen. A zero
// field means that the server has no such thing now.
type Insight struct {
	// Role is for servers whose Status has none, such as "acceptor".
	Role string `json:"role,omitempty"`
	// Summary says in a few words what the server must remember besides its term and log, such as
	// "voted for S3". Commas separate lines.
	Summary string `json:"summary,omitempty"`
	// Accepted is the proposal that an acceptor without a log has accepted: its number as Term, and its value as Command.
	Accepted LogEntry `json:"-"`
	// Synced means that the disk holds everything that the server has written.
	Synced bool `json:"-"`

	// Timer makes the server suspect a failure. It is never set to more than Timeout.
	Timer   Timer         `json:"-"`
	Timeout time.Duration `json:"timeout,omitempty"`

	// Votes are the servers whose votes or promises a candidate has. It wins with Needed.
	Votes  []ID `json:"votes,omitempty"`
	Needed int  `json:"needed,omitempty"`
	// Vote names them if they are not the usual ones of Words.Vote, such as "pre-vote".
	Vote string `json:"vote,omitempty"`

	Followers []Progress `json:"followers,omitempty"` // of a leader
}

// Progress is what a leader knows about the log of a follower.
type Progress struct {
	Server ID     `json:"server"`
	Match  uint64 `json:"match"`          // the follower has confirmed this entry
	Next   uint64 `json:"next,omitempty"` // the leader sends this entry next
}

// InsightReporter is implemented by handlers that give an Insight.
type InsightReporter interface{ Insight() Insight }

// Explainer is implemented by messages that say in plain words what they carry.
type Explainer interface {
	// Explain completes the sentence "S1 receives ... from S2", for example with "a heartbeat".
	Explain() string
}

// Refuser is implemented by messages that can say no, such as the answer to a request for a vote.
// Pictures give a refusal its own mark.
type Refuser interface {
	// Refuses reports whether this message refuses the request that it answers.
	Refuses() bool
}
