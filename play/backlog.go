package play

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
	"quorumlab/scenarios/mqjudge"
)

// backlog is the result of the "backlog" call. It describes the queue length and wait times in a
// run with a single queue, for the figures in docs/course/backlog.js. All times are in seconds.
type backlog struct {
	Duration float64         `json:"duration"`
	Samples  []backlogSample `json:"samples"` // one per backlogInterval, starting at time zero
	Waits    []backlogWait   `json:"waits"`   // in the order in which processing starts
	MeanWait float64         `json:"meanWait"`
}

// backlogSample counts the messages in each state at one point in time.
type backlogSample struct {
	Blocked int   `json:"blocked"` // created but not yet stored
	Queued  int   `json:"queued"`  // stored but not yet delivered
	Busy    []int `json:"busy"`    // numbers of the clients that are processing a message

	// Done, Dropped and Refused are cumulative counts since the start of the run.
	Done    int `json:"done"`
	Dropped int `json:"dropped"`
	Refused int `json:"refused"`
}

// backlogWait records how long a message waited between its creation and the start of its
// processing.
type backlogWait struct {
	Began  float64 `json:"began"`
	Waited float64 `json:"waited"`
}

func (b *backlog) end() backlogSample { return b.Samples[len(b.Samples)-1] }

func (b *backlog) maxWait() (seconds float64) {
	for _, w := range b.Waits {
		seconds = max(seconds, w.Waited)
	}
	return seconds
}

const (
	backlogInterval    = 50 * time.Millisecond
	maxBacklogDuration = 2 * time.Minute
)

func handleBacklog(name string, input []byte) (any, error) {
	var a arguments
	if err := json.Unmarshal(input, &a); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return backlogOf(a.Link)
}

// backlogOf runs the scenario that a link identifies and summarises its backlog. It ignores the
// final phase of the run, in which the consumers drain the queue.
func backlogOf(link string) (*backlog, error) {
	l, err := recording.ParseLink(link)
	if err != nil {
		return nil, err
	}
	s, p, err := l.Setting()
	if err != nil {
		return nil, err
	}
	if l.Scenario != "queue-simple" || s.Duration > maxBacklogDuration {
		return nil, fmt.Errorf("link: want a queue-simple run that lasts at most %v", maxBacklogDuration)
	}
	r := lab.Run(s, p, l.Seed)
	switch {
	case r.Err != nil:
		return nil, r.Err
	case r.Violation != "":
		return nil, fmt.Errorf("the run failed with a violation: %s", r.Violation)
	}
	b := &backlog{Duration: s.Duration.Seconds(), Waits: []backlogWait{}}
	messages := messageTimesOf(r.Messages, queueLimit(l))
	for at := time.Duration(0); at <= s.Duration; at += backlogInterval {
		b.Samples = append(b.Samples, sampleAt(at, messages))
	}
	slices.SortStableFunc(messages, func(a, b messageTimes) int { return cmp.Compare(a.left, b.left) })
	for _, m := range messages {
		if m.consumer != 0 && m.left < s.Duration {
			b.Waits = append(b.Waits, backlogWait{m.left.Seconds(), (m.left - m.created).Seconds()})
		}
	}
	for _, w := range b.Waits {
		b.MeanWait += w.Waited / float64(len(b.Waits))
	}
	return b, nil
}

// queueLimit returns the value of the queue-limit setting in a valid link, or zero if it is not
// set.
func queueLimit(l recording.Link) (limit int) {
	for _, setting := range l.Set {
		if name, value, _ := strings.Cut(setting, "="); strings.TrimSpace(name) == "queue-limit" {
			limit, _ = strconv.Atoi(strings.TrimSpace(value))
		}
	}
	return limit
}

// messageTimes records when a message changes state. A message leaves the queue when a consumer
// starts processing it, or when the queue drops it.
type messageTimes struct {
	created, stored, left, done time.Duration

	refused  bool // whether the queue rejected the message instead of storing it
	consumer int  // number of the client that processed the message, or zero
}

// messageTimesOf returns the state change times of every message in a run. The limit is the queue's
// maximum length.
func messageTimesOf(record *mqjudge.Record, limit int) []messageTimes {
	work := make(map[string]mqjudge.Work)
	for _, w := range slices.Backward(record.Worked) { // iterate backwards so that the first attempt takes precedence
		work[w.Value] = w
	}
	var stored, refused []messageTimes
	for _, t := range record.Messages {
		if t.Confirmed == 0 {
			refused = append(refused, messageTimes{created: t.Made, stored: t.Sent, refused: true})
			continue
		}
		w := work[t.Value]
		stored = append(stored, messageTimes{created: t.Made, stored: t.Confirmed, left: w.Began, done: w.Ended, consumer: w.Machine})
	}
	// Clients cannot observe when a full queue drops a message, so we infer the time: a message is
	// dropped once enough newer messages have arrived to fill the queue.
	slices.SortStableFunc(stored, func(a, b messageTimes) int { return cmp.Compare(a.stored, b.stored) })
	for i := range stored {
		if stored[i].consumer == 0 {
			stored[i].left = stored[min(i+limit, len(stored)-1)].stored
		}
	}
	return append(stored, refused...)
}

func sampleAt(at time.Duration, messages []messageTimes) backlogSample {
	s := backlogSample{Busy: []int{}}
	for _, m := range messages {
		switch {
		case at < m.created:
		case at < m.stored:
			s.Blocked++
		case m.refused:
			s.Refused++
		case at < m.left:
			s.Queued++
		case m.consumer == 0:
			s.Dropped++
		case at < m.done:
			s.Busy = append(s.Busy, m.consumer)
		default:
			s.Done++
		}
	}
	return s
}
