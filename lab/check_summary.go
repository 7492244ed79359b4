package lab

import (
	"fmt"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// Summary is a result in numbers, as `quorumlab run --json` prints it. New fields may be added,
// but fields are never renamed.
type Summary struct {
	Scenario          string          `json:"scenario"`
	Protocol          string          `json:"protocol"`
	Seed              uint64          `json:"seed"`
	Verdict           string          `json:"verdict"`   // "ok", "violation" or "unknown"
	Violation         string          `json:"violation"` // empty if there is none
	Judge             string          `json:"judge"`     // which checker found it: "inside", "outside", "live", or empty
	Invariant         string          `json:"invariant"` // the invariant that is broken, or empty
	Fingerprint       string          `json:"fingerprint"`
	VirtualSeconds    float64         `json:"virtualSeconds"`
	Operations        OperationCounts `json:"operations"`
	LatencyMs         LatencyMs       `json:"latencyMs"` // of the operations in LatencyOf
	LeaderChanges     int             `json:"leaderChanges"`
	LongestGapMs      float64         `json:"longestGapMs"` // between two answers; see GapMs
	Messages          MessageCounts   `json:"messages"`
	Crashes           int             `json:"crashes"` // of whole machines
	Exits             int             `json:"exits"`   // processes that ended themselves, while their machines kept running
	UnsyncedBytesLost int             `json:"unsyncedBytesLost"`
	Artifacts         []string        `json:"artifacts"`        // paths of the files written
	Faults            sim.Schedule    `json:"faults"`           // in the format of --schedule
	Config            any             `json:"config,omitempty"` // of a swarm
	Marks             map[string]int  `json:"marks"`
	// GapMs is the longest time in which clients waited and none got an answer, as in a study. It is nil in the
	// files of releases before 0.5. GapAtLeast means that a gap had not ended when the run did.
	GapMs      *float64 `json:"gapMs,omitempty"`
	GapAtLeast bool     `json:"gapAtLeast,omitempty"`
	// FirstLeaderMs is the time until the first leader existed; nil if there never was one.
	FirstLeaderMs *float64 `json:"firstLeaderMs,omitempty"`
	// LatencyOf counts the operations behind LatencyMs.
	LatencyOf LatencyCounts `json:"latencyOf"`
	// Retried counts operations for which clients had to ask more than once. It is zero for
	// message queues.
	Retried int `json:"retried"`
	// Queue describes the messages of a message queue; nil if there is none.
	Queue *QueueCounts `json:"queue,omitempty"`
	// Error says why the run is invalid or beyond the limits, if it is.
	Error string `json:"error,omitempty"`
	// TooSlow is that of [Result].
	TooSlow string `json:"tooSlow,omitempty"`
	// Evidence is that of [Result.Evidence]. It is nil in the files of releases before 0.5.
	Evidence *evidence.Evidence `json:"evidence,omitempty"`
	// Judgement says whether that is enough for a pass. Only a command that makes a single run sets it.
	Judgement *evidence.Judgement `json:"judgement,omitempty"`
}

// OperationCounts counts operations by outcome.
type OperationCounts struct {
	OK      int `json:"ok"`
	Failed  int `json:"failed"`
	Unknown int `json:"unknown"`
}

// MessageCounts counts messages by fate.
type MessageCounts struct {
	Sent       int `json:"sent"`
	Delivered  int `json:"delivered"`
	Dropped    int `json:"dropped"`
	Duplicated int `json:"duplicated"`
}

// Summary returns the result in numbers.
func (r *Result) Summary() Summary {
	s := Summary{
		Scenario:       r.Scenario.Name,
		Protocol:       r.Protocol.Name,
		Seed:           r.Seed,
		Verdict:        r.Verdict.String(),
		TooSlow:        r.TooSlow,
		Violation:      r.Violation,
		Judge:          string(r.Failure.Judge),
		Invariant:      r.Failure.Invariant,
		Fingerprint:    fmt.Sprintf("%016x", r.Fingerprint),
		VirtualSeconds: r.Length.Seconds(),
		LeaderChanges:  r.LeaderChanges(),
		Operations:     r.outcomes(),
		LongestGapMs:   milliseconds(r.LongestGap()),
		Messages: MessageCounts{
			Sent:       r.Stats.MessagesSent,
			Delivered:  r.Stats.MessagesDelivered,
			Dropped:    r.Stats.MessagesDropped,
			Duplicated: r.Stats.MessagesDuplicated,
		},
		Crashes:           r.Stats.Crashes,
		Exits:             r.Stats.Exits,
		UnsyncedBytesLost: r.Stats.UnsyncedBytesLost,
		Artifacts:         []string{},
		Faults:            r.Faults,
		Config:            r.Scenario.Config,
		Marks:             r.Marks,
		Queue:             queueCounts(r.Messages),
		Evidence:          new(r.Evidence()),
	}
	if r.Err != nil {
		s.Error = r.Err.Error()
	}
	try := r.planned().times.try
	for _, o := range r.Operations {
		if r.Messages == nil && o.Latency() >= try {
			s.Retried++
		}
	}
	if len(r.Leaders) > 0 {
		s.FirstLeaderMs = new(milliseconds(r.Leaders[0].At))
	}
	r.measure(&s)
	return s
}

func (r *Result) outcomes() (counts OperationCounts) {
	for _, o := range r.Operations {
		switch o.Outcome {
		case linearizability.OutcomeOK:
			counts.OK++
		case linearizability.OutcomeFailed:
			counts.Failed++
		default:
			counts.Unknown++
		}
	}
	return counts
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
