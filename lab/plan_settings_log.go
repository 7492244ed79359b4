package lab

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"quorumlab/lab/internal/insyncload"
	"quorumlab/lab/internal/schedules"
	"quorumlab/scenarios/insync"
)

// logSettings suit only logs. What they change depends on the kind of log, see logEdits.
var logSettings = []Setting{
	{
		Name: "partitions", About: "the partitions of a log; publishers choose one at random for each message",
		Label: "partitions", Examples: []string{"1", "2", "4", "8"},
		kind: wholeNumber(1, insyncload.MaxPartitions), needs: needsLog,
	},
	{
		Name: "commit-interval", About: "the time between the commits of a log's consumer; with 0s it commits each message",
		Label: "time between commits", Unit: "ms", Examples: []string{"0s", "100ms", "500ms", "1s"},
		kind: timeSpan(0, time.Minute, time.Millisecond), needs: needsLog,
	},
	{
		Name: "acks", About: "which replicas have a message when it is confirmed: 0, 1 (the leader), or all that are in sync",
		Label: "acks", Examples: []string{"0", "1", "all"},
		kind: acksLevel, needs: needsInSync,
	},
	{
		Name: "min-insync", About: "the fewest in-sync replicas that can commit a message, as Kafka's min.insync.replicas",
		Label: "minimum of in-sync replicas", Examples: []string{"1", "2", "3"},
		kind: wholeNumber(1, 15), needs: needsInSync,
	},
	{
		Name: "flush", About: "in-sync replicas wait for their disks, which Kafka's usually don't",
		Label: "flush", Examples: []string{"off", "on"},
		kind: onOrOff, needs: needsInSync,
	},
}

var acksLevels = map[string]insync.Acks{"0": insync.AcksNone, "1": insync.AcksLeader, "all": insync.AcksAll}

// acksLevel reads the values of Kafka's setting acks, which has -1 as another name for all.
func acksLevel(text string) (settingValue, error) {
	if text == "-1" {
		text = "all"
	}
	if _, known := acksLevels[text]; !known {
		return settingValue{}, fmt.Errorf("%.40q does not fit; want 0, 1 or all", text)
	}
	return settingValue{text: text, number: math.NaN()}, nil
}

// appliers has the functions that apply settings, by their names.
type appliers map[string]func(s *draft, v settingValue)

// logEdits returns the settings that a scenario takes because it has a log. Some, such as consumers, are
// also those of a work queue.
func (s *draft) logEdits() appliers {
	if _, ok := s.topic(); ok {
		return topicEdits()
	}
	if s.hasReplicatedLog() {
		return s.replicatedLogEdits()
	}
	return s.inSyncEdits
}

// applierFor returns the function that applies a setting to a scenario that it suits.
func (t Setting) applierFor(s *draft) func(*draft, settingValue) {
	if edit := s.logEdits()[t.Name]; edit != nil {
		return edit
	}
	return t.apply
}

// suitsLog reports whether a setting and a scenario have to do with logs, and if so, whether they fit.
func (t Setting) suitsLog(s *draft) (decided bool, err error) {
	own := s.logEdits()
	switch {
	case own[t.Name] != nil:
		return true, nil
	case t.needs == needsInSync:
		return true, fmt.Errorf("%s: this scenario has no log with in-sync replicas; choose insync-simple", t.Name)
	case own != nil && (t.needs == needsLog || t.needs == needsQueue && !s.hasWorkQueue()):
		return true, fmt.Errorf("%s: this scenario's log has no such setting; want one of %s", t.Name, strings.Join(slices.Sorted(maps.Keys(own)), ", "))
	case t.needs == needsLog:
		return true, fmt.Errorf("%s: this scenario has no log with a consumer group; choose log-simple or insync-simple", t.Name)
	}
	return false, nil
}

// checkLogConflicts returns an error for settings of a log that are valid only one at a time.
func (s *draft) checkLogConflicts() error {
	if topic, ok := s.topic(); ok && s.isSet("min-insync") && topic.MinInSync > s.Servers {
		return fmt.Errorf("min-insync: %d is more than the %d servers, so nothing could be committed; lower it, or set servers", topic.MinInSync, s.Servers)
	}
	return nil
}

// topicDriver is the driver of a log with in-sync replicas.
type topicDriver interface{ Configuration() insyncload.Topic }

// topic returns the configuration of a scenario such as insync-simple.
func (s *plan) topic() (t insyncload.Topic, ok bool) {
	if s.Workload.Driver == nil || len(s.Clients) <= topicConsumer {
		return t, false
	}
	ctx := s.driverContext(schedules.Servers(max(1, s.Servers)), new(uint64), func() time.Duration { return 0 })
	d, ok := s.Workload.Driver(ctx).(topicDriver)
	if !ok {
		return t, false
	}
	return d.Configuration(), true
}

// The places of a topic's producer and first consumer among its clients.
const topicProducer, topicConsumer = 1, 2

func topicEdits() appliers {
	onTopic := func(edit func(t *insyncload.Topic, v settingValue)) func(*draft, settingValue) {
		return func(s *draft, v settingValue) {
			t, _ := s.topic()
			edit(&t, v)
			s.Workload = t.Workload()
		}
	}
	onLoads := func(edit func(l *Load, v settingValue)) func(*draft, settingValue) {
		return func(s *draft, v settingValue) {
			for i := topicConsumer; i < len(s.Clients); i++ {
				edit(&s.Clients[i], v)
			}
		}
	}
	return appliers{
		"partitions":      onTopic(func(t *insyncload.Topic, v settingValue) { t.Partitions = int(v.number) }),
		"commit-interval": onTopic(func(t *insyncload.Topic, v settingValue) { t.CommitEvery = v.duration }),
		"acks":            onTopic(func(t *insyncload.Topic, v settingValue) { t.Acks = acksLevels[v.text] }),
		"min-insync":      onTopic(func(t *insyncload.Topic, v settingValue) { t.MinInSync = int(v.number) }),
		"flush": func(s *draft, v settingValue) {
			onTopic(func(t *insyncload.Topic, v settingValue) { t.Flush = v.on })(s, v)
			s.ignoresDisks = !v.on
		},
		"work-time":    onLoads(func(l *Load, v settingValue) { l.Think = v.duration }),
		"prefetch":     onLoads(func(l *Load, v settingValue) { l.Sessions = int(v.number) }),
		"servers":      func(s *draft, v settingValue) { s.Servers = int(v.number) },
		"publish-rate": func(s *draft, v settingValue) { s.Clients[topicProducer] = Load{Rate: v.number} },
		"consumers": func(s *draft, v settingValue) {
			s.Clients = slices.Concat(s.Clients[:topicConsumer], slices.Repeat(s.Clients[topicConsumer:][:1], int(v.number)))
		},
	}
}
