package lab

import (
	"fmt"
	"slices"
	"strings"
)

// serviceKind is a set of the kinds of service that a scenario can run.
type serviceKind int

const (
	commandService serviceKind = 1 << iota // a key-value store or a custom state machine
	queueService
	replicatedLogService
	inSyncService

	messagingServices = queueService | replicatedLogService | inSyncService
	consensusServices = commandService | queueService | replicatedLogService
)

// service returns the kind of the scenario's service, or zero for any other service.
func (d *draft) service() serviceKind {
	switch {
	case d.hasReplicatedLog():
		return replicatedLogService
	case d.logEdits() != nil:
		return inSyncService
	case d.replicatesQueue():
		return queueService
	case d.Workload.Driver == nil:
		return commandService
	}
	return 0
}

// counterpart is the closest equivalent of a setting in the services that the setting does not suit.
type counterpart struct {
	of      string
	in      serviceKind
	setting string // name or name=value; empty if the equivalent is a Go field
	advice  string // follows the setting, or else is the whole advice
}

var counterparts = []counterpart{
	{"rate", messagingServices, "publish-rate", "for the rate of messages"},
	{"publish-rate", commandService, "rate", "for the rate of requests"},
	{"clients", messagingServices, "consumers", "for the number of consumers"},
	{"consumers", commandService, "clients", "for the number of clients"},
	{"think", messagingServices, "work-time", "for a consumer's time per message"},
	{"work-time", commandService, "think", "for a client's time between requests"},

	{"lease", commandService, "reads=lease", "for the leader's read lease"},
	{"lease", queueService, "", "set the queue's Lease option in Go"},
	{"queue-limit", queueService, "", "set the queue's MaxLength option in Go"},
	{"overflow", queueService, "", "set the queue's Overflow option in Go"},
	{"deduplication", queueService, "", "set the queue's Contract in Go, where mq.EffectivelyOnce removes the duplicates that Producer.Reconnect can cause"},
	{"deduplication", inSyncService, "acks=all", "for an idempotent producer"},
	{"retries", queueService, "", "set the queue's DeliveryLimit or the producer's Reconnect timeout in Go"},
	{"client-backoff", queueService, "", "call job.Extend in a handler to delay a redelivery"},

	{"acks", consensusServices, "write-quorum", "for the number of Paxos servers that must store a command"},
	{"min-insync", consensusServices, "write-quorum", "for the number of Paxos servers that must store a command"},
	{"write-quorum", inSyncService, "min-insync", "or acks for the number of replicas that must store a message"},
	{"flush", consensusServices, "sync", "for the duration of a disk sync"},
	{"partitions", commandService | queueService, faultsName, "to inject a network partition"},
}

// withCounterpart extends err, which rejects the named setting and ends with advice, with the setting's
// counterpart in the given service. It never suggests a setting that the scenario does not accept.
func withCounterpart(err error, name string, service serviceKind, accepts func(name string) bool) error {
	for _, c := range counterparts {
		switch other, _, _ := strings.Cut(c.setting, "="); {
		case c.of != name || c.in&service == 0:
		case c.setting == "":
			return fmt.Errorf("%w; alternatively, %s", err, c.advice)
		case accepts(other):
			return fmt.Errorf("%w; alternatively, set %s %s", err, c.setting, c.advice)
		}
	}
	return err
}

// accepts reports whether the named setting, which must exist, suits the scenario.
func (d *draft) accepts(name string) bool { return settingsTable[settingIndex(name)].suits(d) == nil }

// queueOption is a Go field of a queue scenario that users may mistake for a setting.
type queueOption struct {
	owner, field string
	counterpart  string // the corresponding setting of a key-value scenario, if any
}

var queueOptions = []queueOption{
	{"mq.QueueOptions", "Contract", "deduplication"},
	{"mq.QueueOptions", "DeliveryLimit", "retries"},
	{"mq.QueueOptions", "DeadLetters", ""},
	{"mq.QueueOptions", "TTL", ""},
	{"mq.QueueOptions", "MaxLength", ""},
	{"lab.Producer", "Poison", ""},
	{"lab.Producer", "Reconnect", "client-timeout"},
}

// rejectQueueOption returns an error if name, such as delivery-limit, refers to one of the queueOptions.
func rejectQueueOption(name string) error {
	field := strings.NewReplacer("-", "", "_", "").Replace(name)
	i := slices.IndexFunc(queueOptions, func(o queueOption) bool { return strings.EqualFold(o.field, field) })
	if i < 0 {
		return nil
	}
	o := queueOptions[i]
	advice := fmt.Sprintf("for a queue, set the %s field of %s in Go", o.field, o.owner)
	if o.counterpart != "" {
		advice += "; for a key-value scenario, set " + o.counterpart
	}
	return fmt.Errorf("%.80q is not a setting; %s", name, advice)
}
