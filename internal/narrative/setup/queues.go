package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/lab/queue"
	"quorumlab/lab/workload"
	"quorumlab/mq"
)

// IsQueue reports whether the scenario's workload has the same name as a queue or log workload in
// [SimpleScenarios]. It returns false for other messaging workloads, such as MQTT.
func IsQueue(s lab.Scenario) bool {
	return slices.Contains(queueWorkloads(), s.Workload.Name)
}

// IsLog reports whether the scenario uses a log with a consumer group, rather than a work queue.
func IsLog(s lab.Scenario) bool {
	settable := s.Settable()
	takes := func(name string) bool {
		return slices.ContainsFunc(settable, func(t lab.Setting) bool { return t.Name == name })
	}
	return takes("partitions") && !takes("lease")
}

// LogWords replaces queue terminology with log terminology. The latency of a log record ends when a
// consumer has processed it, and "acknowledgement" would be confused with the producer's acks
// setting.
var LogWords = strings.NewReplacer("acknowledgement", "processing", "acknowledged", "processed", "queue", "log")

var queueWorkloads = sync.OnceValue(func() (names []string) {
	for _, s := range SimpleScenarios() {
		names = append(names, s.Workload.Name)
	}
	return names
})

// SimpleScenarios returns the scenarios that are designed for studies of queues and logs. They are
// not listed in the scenario catalogue.
func SimpleScenarios() (all []lab.Scenario) {
	for _, name := range []string{"queue-simple", "log-simple", "insync-simple"} {
		s, _ := lab.ByName(name) // cannot fail for built-in scenarios
		all = append(all, s)
	}
	return all
}

// ClientRoles returns the role of each client in a queue scenario, or nil for any other scenario.
func ClientRoles(s lab.Scenario) []queue.Role { return messagingOf(s).Roles }

// messagingOf returns the queues and clients of a queue scenario, or the zero value.
func messagingOf(s lab.Scenario) queue.Messaging {
	if s.Workload.Name != (queue.Messaging{}).Workload().Name || s.Workload.Driver == nil {
		return queue.Messaging{}
	}
	ctx := workload.Context{Loads: s.Clients, Now: func() time.Duration { return 0 }}
	driver, ok := s.Workload.Driver(ctx).(interface{ Configuration() queue.Messaging })
	if !ok {
		return queue.Messaging{}
	}
	return driver.Configuration()
}

// ConsumerLoads returns the workloads of the clients that consume from a work queue or log, and the
// name of each client's queue or log.
func ConsumerLoads(s lab.Scenario) (loads []lab.Load, queues []string) {
	for i, role := range ClientRoles(s) {
		if i >= len(s.Clients) || s.Clients[i].Silent() {
			continue
		}
		switch role := role.(type) {
		case queue.Receiver:
			loads, queues = append(loads, s.Clients[i]), append(queues, role.Queue)
		case queue.Follower:
			loads, queues = append(loads, s.Clients[i]), append(queues, role.Log)
		}
	}
	return loads, queues
}

// describeConsumers counts the consumers, separately for each queue if there is more than one.
func describeConsumers(s lab.Scenario) string {
	_, queues := ConsumerLoads(s)
	var quoted, described []string
	var counts []int
	for i, name := range queues {
		if slices.Index(queues, name) < i {
			continue
		}
		n := len(slices.DeleteFunc(slices.Clone(queues), func(other string) bool { return other != name }))
		quoted, counts = append(quoted, "“"+name+"”"), append(counts, n)
		described = append(described, names.Count(n, "consumer")+" of “"+name+"”")
	}
	switch {
	case len(counts) == 1:
		return names.Count(counts[0], "consumer")
	case len(slices.Compact(counts)) == 1:
		return names.Count(counts[0], "consumer") + " each for " + names.Join(quoted, "and")
	}
	return strings.Join(described, ", ")
}

// describeWork describes the consumers' processing time per message. It returns "" unless all
// consumers have the same non-zero processing time.
func describeWork(s lab.Scenario) string {
	loads, _ := ConsumerLoads(s)
	if len(loads) == 0 || loads[0].Think <= 0 || slices.ContainsFunc(loads, func(l lab.Load) bool { return l.Think != loads[0].Think }) {
		return ""
	}
	if HasRandomWork(s) {
		return duration(loads[0].Think) + " of work per message on average"
	}
	return duration(loads[0].Think) + " of work per message"
}

// HasRandomWork reports whether any consumer's processing time is random.
func HasRandomWork(s lab.Scenario) bool {
	for i, role := range ClientRoles(s) {
		receiver, ok := role.(queue.Receiver)
		if ok && !receiver.ConstantWork && i < len(s.Clients) && s.Clients[i].Think > 0 {
			return true
		}
	}
	return false
}

// describePrefetch describes how many messages each consumer holds, which determines its capacity. It
// returns "" unless all consumers hold the same number, and more than one.
func describePrefetch(s lab.Scenario) string {
	var texts []string
	for i, role := range ClientRoles(s) {
		receiver, ok := role.(queue.Receiver)
		switch {
		case !ok || i >= len(s.Clients) || s.Clients[i].Silent():
		case s.Clients[i].Sessions <= 1:
			return ""
		case receiver.Serial:
			texts = append(texts, fmt.Sprintf("prefetch of %d", s.Clients[i].Sessions))
		default:
			texts = append(texts, fmt.Sprintf("up to %d messages in parallel per consumer", s.Clients[i].Sessions))
		}
	}
	if texts = distinct(texts); len(texts) != 1 {
		return ""
	}
	return texts[0]
}

// describeLease describes the leases of the consumers' messages, or returns "" if they have none.
func describeLease(s lab.Scenario) string {
	m := messagingOf(s)
	options := make(map[string]mq.QueueOptions)
	for _, command := range m.Declarations {
		if declared, ok := command.(mq.DeclareQueue); ok {
			options[declared.Queue] = declared.Options
		}
	}
	var leases []string
	for i, role := range m.Roles {
		receiver, ok := role.(queue.Receiver)
		isActive := ok && i < len(s.Clients) && !s.Clients[i].Silent()
		if o := options[receiver.Queue]; isActive && o.Contract != mq.AtMostOnce {
			leases = names.AppendNew(leases, digits.ExactDuration(cmp.Or(receiver.Lease, o.Lease, mq.DefaultLease)))
		}
	}
	if leases == nil {
		return ""
	}
	return leasesInWords(leases...)
}

func leasesInWords(leases ...string) string { return "message lease of " + names.Join(leases, "or") }

// hasDefaultLease reports whether the scenario's author has left the lease as it is in the queue or in a
// built-in scenario.
func hasDefaultLease(s lab.Scenario) bool {
	builtIn, err := lab.ByName(s.Name)
	keepsBuiltIn := err == nil && describeLease(s) == describeLease(builtIn)
	return keepsBuiltIn || describeLease(s) == leasesInWords(digits.ExactDuration(mq.DefaultLease))
}
