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

// logSettings are the settings that apply only to logs. Their implementation depends on the kind of
// log; see logEdits.
var logSettings = []Setting{
	{
		Name: "partitions", About: "number of log partitions; publishers pick one at random for each message",
		Label: "partitions", Examples: []string{"1", "2", "4", "8"},
		kind: wholeNumber(1, insyncload.MaxPartitions), needs: needsLog,
	},
	{
		Name: "commit-interval", About: "interval between a log consumer's offset commits; 0s commits after every message",
		Label: "commit interval", Unit: "ms", Examples: []string{"0s", "100ms", "500ms", "1s"},
		kind: timeSpan(0, time.Minute, time.Millisecond), needs: needsLog,
	},
	{
		Name: "acks", About: "replicas that must store a message before it is confirmed: 0, 1 (the leader), or all in-sync replicas",
		Label: "acks", Examples: []string{"0", "1", "all"},
		kind: acksLevel, needs: needsInSync,
	},
	{
		Name: "min-insync", About: "minimum number of in-sync replicas needed to commit a message, like Kafka's min.insync.replicas",
		Label: "minimum in-sync replica count", Examples: []string{"1", "2", "3"},
		kind: wholeNumber(1, 15), needs: needsInSync,
	},
	{
		Name: "flush", About: "whether in-sync replicas sync to disk before acknowledging, which Kafka does not do by default",
		Label: "flush", Examples: []string{"off", "on"},
		kind: onOrOff, needs: needsInSync,
	},
}

var acksLevels = map[string]insync.Acks{"0": insync.AcksNone, "1": insync.AcksLeader, "all": insync.AcksAll}

// acksLevel parses a value of Kafka's acks setting. As in Kafka, -1 is an alias for all.
func acksLevel(text string) (settingValue, error) {
	if text == "-1" {
		text = "all"
	}
	if _, known := acksLevels[text]; !known {
		return settingValue{}, fmt.Errorf("invalid value %.40q; want 0, 1 or all", text)
	}
	return settingValue{text: text, number: math.NaN()}, nil
}

// appliers maps setting names to the functions that apply them.
type appliers map[string]func(d *draft, v settingValue)

// logEdits returns the appliers for the settings that the scenario's log supports, or nil if it has
// no log. Some of these settings, such as consumers, also apply to work queues.
func (d *draft) logEdits() appliers {
	if _, ok := d.topic(); ok {
		return topicEdits()
	}
	if d.hasReplicatedLog() {
		return d.replicatedLogEdits()
	}
	return d.inSyncEdits
}

// applierFor returns the function that applies the setting to d, preferring a log-specific
// implementation.
func (s Setting) applierFor(d *draft) func(*draft, settingValue) {
	if edit := d.logEdits()[s.Name]; edit != nil {
		return edit
	}
	return s.apply
}

// suitsLog returns an error if the setting does not apply to the scenario's partitioned log, or
// needs a log that the scenario does not have. If decided is false, logs are irrelevant to the
// question, and the caller must decide.
func (s Setting) suitsLog(d *draft) (decided bool, err error) {
	own := d.logEdits()
	switch {
	case own[s.Name] != nil:
		return true, nil
	case s.needs == needsInSync:
		return true, fmt.Errorf("%s: this scenario has no log with in-sync replicas; choose insync-simple", s.Name)
	case own != nil && (s.needs == needsLog || s.needs == needsQueue && !d.hasWorkQueue()):
		return true, fmt.Errorf("%s: this scenario's log does not support this setting; want one of %s",
			s.Name, strings.Join(slices.Sorted(maps.Keys(own)), ", "))
	case s.needs == needsLog:
		return true, fmt.Errorf("%s: this scenario has no log with a consumer group; choose log-simple or insync-simple", s.Name)
	}
	return false, nil
}

// checkLogConflicts returns an error if log settings that are individually valid conflict with each
// other.
func (d *draft) checkLogConflicts() error {
	if topic, ok := d.topic(); ok && d.isSet("min-insync") && topic.MinInSync > d.Servers {
		return fmt.Errorf("min-insync: %d exceeds the number of servers (%d), so nothing could be committed; reduce it, or add servers",
			topic.MinInSync, d.Servers)
	}
	return nil
}

// topicDriver is implemented by the workload driver for a log with in-sync replicas.
type topicDriver interface{ Configuration() insyncload.Topic }

// topic returns the topic configuration of a scenario with in-sync replicas, such as insync-simple,
// and reports whether there is one.
func (p *plan) topic() (t insyncload.Topic, ok bool) {
	if p.Workload.Driver == nil || len(p.Clients) <= topicConsumer {
		return t, false
	}
	ctx := p.driverContext(schedules.Servers(max(1, p.Servers)), new(uint64), func() time.Duration { return 0 })
	d, ok := p.Workload.Driver(ctx).(topicDriver)
	if !ok {
		return t, false
	}
	return d.Configuration(), true
}

// The indexes of a topic's producer and first consumer in the list of clients.
const topicProducer, topicConsumer = 1, 2

func topicEdits() appliers {
	onTopic := func(edit func(t *insyncload.Topic, v settingValue)) func(*draft, settingValue) {
		return func(d *draft, v settingValue) {
			t, _ := d.topic()
			edit(&t, v)
			d.Workload = t.Workload()
		}
	}
	onLoads := func(edit func(l *Load, v settingValue)) func(*draft, settingValue) {
		return func(d *draft, v settingValue) {
			for i := topicConsumer; i < len(d.Clients); i++ {
				edit(&d.Clients[i], v)
			}
		}
	}
	return appliers{
		"partitions":      onTopic(func(t *insyncload.Topic, v settingValue) { t.Partitions = int(v.number) }),
		"commit-interval": onTopic(func(t *insyncload.Topic, v settingValue) { t.CommitEvery = v.duration }),
		"acks":            onTopic(func(t *insyncload.Topic, v settingValue) { t.Acks = acksLevels[v.text] }),
		"min-insync":      onTopic(func(t *insyncload.Topic, v settingValue) { t.MinInSync = int(v.number) }),
		"flush": func(d *draft, v settingValue) {
			onTopic(func(t *insyncload.Topic, v settingValue) { t.Flush = v.on })(d, v)
			d.ignoresDisks = !v.on
		},
		"work-time":    onLoads(func(l *Load, v settingValue) { l.Think = v.duration }),
		"prefetch":     onLoads(func(l *Load, v settingValue) { l.Sessions = int(v.number) }),
		"servers":      func(d *draft, v settingValue) { d.Servers = int(v.number) },
		"publish-rate": func(d *draft, v settingValue) { d.Clients[topicProducer] = Load{Rate: v.number} },
		"consumers": func(d *draft, v settingValue) {
			d.Clients = slices.Concat(d.Clients[:topicConsumer], slices.Repeat(d.Clients[topicConsumer:][:1], int(v.number)))
		},
	}
}
