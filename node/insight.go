package node

import "time"

// Insight exposes a server's internal progress, such as its election timer and the votes it has
// collected, so that diagrams can show why the server acts. A zero field does not apply to the
// server in its current state.
type Insight struct {
	// Role names the server's role, such as "acceptor", if its [Status] does not report a role.
	Role string `json:"role,omitempty"`
	// Summary briefly describes the server's persistent state other than its term and log, such as
	// "voted for S3". Each comma starts a new line in the diagram.
	Summary string `json:"summary,omitempty"`
	// Accepted is the proposal that a single-decree acceptor has accepted. Term is the proposal
	// number, and Command is the value.
	Accepted LogEntry `json:"-"`
	// Synced reports whether all of the server's writes are durable.
	Synced bool `json:"-"`

	// Timer identifies the timer whose expiry makes the server suspect a failure, and Timeout is
	// the maximum duration of that timer.
	Timer   Timer         `json:"-"`
	Timeout time.Duration `json:"timeout,omitempty"`

	// Votes lists the servers that have sent this candidate a vote or promise, and Needed is the
	// number required to win.
	Votes  []ID `json:"votes,omitempty"`
	Needed int  `json:"needed,omitempty"`
	// Vote overrides Words.Vote as the name for the votes being collected, such as "pre-vote".
	Vote string `json:"vote,omitempty"`

	Followers []Progress `json:"followers,omitempty"` // set only by a leader
}

// Progress is the leader's view of a follower's log.
type Progress struct {
	Server ID     `json:"server"`
	Match  uint64 `json:"match"`          // highest index that the follower has acknowledged
	Next   uint64 `json:"next,omitempty"` // index of the next entry that the leader will send
}

// InsightReporter is implemented by handlers that report an [Insight].
type InsightReporter interface{ Insight() Insight }

// Explainer is implemented by messages that describe themselves in plain English.
type Explainer interface {
	// Explain returns a noun phrase, such as "a heartbeat", that completes the sentence "S1
	// receives ... from S2". Put the noun directly after the article, because the player shortens
	// the phrase to that word when there is no space for the whole label.
	Explain() string
}

// Refuser is implemented by responses that can reject a request, such as a RequestVote response.
// Sequence diagrams draw a rejection in red, and the player marks it with a distinct symbol.
//
// A message that does not implement Refuser is a rejection if it sets [Content.Rejection], or if it
// is a [Voter] or a [Promiser] that withholds its vote or promise.
type Refuser interface {
	// Refuses reports whether this response rejects the request.
	Refuses() bool
}
