package play

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/lab"
	"quorumlab/scenarios/mqjudge"
)

// backlog is the answer to the call of that name: how many messages wait in a run with one queue, and
// for how long. The figures of docs/course/backlog.js show it. All times are in seconds.
type backlog struct {
	Duration float64         `json:"duration"`
	Samples  []backlogSample `json:"samples"` // one for each backlogInterval, from time zero
	Waits    []backlogWait   `json:"waits"`   // in the order in which the work begins
	MeanWait float64         `json:"meanWait"`
}

// backlogSample says where the messages are at one moment.
type backlogSample struct {
	Blocked int   `json:"blocked"` // made, and not yet stored
	Queued  int   `json:"queued"`  // stored, and not yet delivered
	Busy    []int `json:"busy"`    // the numbers of the clients that hold a message

	// These count from the start.
	Done    int `json:"done"`
	Dropped int `json:"dropped"`
	Refused int `json:"refused"`
}

// backlogWait is the time from when a message is made until a consumer begins its work.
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

// backlogOf runs a link. It leaves out the end of the run, in which consumers hurry to empty the queue.
func backlogOf(link string) (*backlog, error) {
	l, err := ParseLink(link)
	if err != nil {
		return nil, err
	}
	s, p, err := l.Setting()
	if err != nil {
		return nil, err
	}
	if l.Scenario != "queue-simple" || s.Duration > maxBacklogDuration {
		return nil, fmt.Errorf("link: want a run of queue-simple that lasts at most %v", maxBacklogDuration)
	}
	r := lab.Run(s, p, l.Seed)
	switch {
	case r.Err != nil:
		return nil, r.Err
	case r.Violation != "":
		return nil, fmt.Errorf("the run has a violation: %s", r.Violation)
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

// queueLimit returns the setting queue-limit of a valid link, or zero.
func queueLimit(l Link) (limit int) {
	for _, setting := range l.Set {
		if name, value, _ := strings.Cut(setting, "="); strings.TrimSpace(name) == "queue-limit" {
			limit, _ = strconv.Atoi(strings.TrimSpace(value))
		}
	}
	return limit
}

// messageTimes has the times at which a message moves on. It leaves the queue when a consumer begins
// to work on it, or when the queue drops it.
type messageTimes struct {
	created, stored, left, done time.Duration

	refused  bool // instead of being stored
	consumer int  // the number of the client that works on it; zero if there is none
}

// messageTimesOf returns the lives of all messages.
func messageTimesOf(record *mqjudge.Record, limit int) []messageTimes {
	work := make(map[string]mqjudge.Work)
	for _, w := range slices.Backward(record.Worked) { // the first work on a message counts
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
	// No client sees when a full queue drops a message. That is when as many younger ones have
	// arrived as the queue can hold.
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
