package experiment

import (
	"errors"
	"fmt"
	randv2 "math/rand/v2"
	"slices"
	"strings"
	"time"

	"quorumlab/lab"

	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/sim"
)

const deliveryStory = `A queue's delivery guarantee (its contract) specifies what happens to a message when a crash or a lost response leaves
its status unknown. Each case combines a service, a contract and a fault. The services are:

- raft: a message is confirmed once a majority of the servers store it.
- backup: the primary confirms a message before replicating it to its backup, like Kafka with acks=1.
- alone: a single server keeps the messages in memory.

The faults are:

- consumer-crash: consumers crash while they are processing messages or waiting for them.
- lost-ack: a consumer is partitioned for longer than its leases last, so its acknowledgements are lost.
- leader-crash: the leader crashes and loses any data that was only in memory.
- lagging-crash: like leader-crash, but the leader's messages to the other servers are lost for 60 ms before the crash.
- producer-retry: 20% of the messages to and from producers are lost, so producers retry.

The queue is drained after each trial. The table counts the messages that were lost (confirmed but never processed),
duplicated (delivered more than once), or unexpected (delivered but never sent). "recovered" counts messages that were
delivered although the producer never received a confirmation, which is legal.

With at-least-once, producers do not use sequence numbers, and resend messages in a new session. With the other
contracts, they use sequence numbers. Effectively-once also requires the consumer to deduplicate, because after a crash
it receives some messages again. At-most-once can lose a message when the response that carries it is lost, or when its
consumer crashes before processing it; there is no published figure for how often.

See queue-rules for the guarantees that apply to a single message, mqtt-qos for the cost of MQTT's QoS levels, and
kafka-log for a log with in-sync replicas.

Exercise: in which row does effectively-once differ from at-least-once, and who bears the cost?`

var queueDelivery = Experiment{
	Name:   "queue-delivery",
	Title:  "lost and duplicated queue messages, by delivery guarantee and fault (summed over all trials)",
	Source: "Jepsen, total-queue checker; Kafka documentation, Message Delivery Semantics and acks",
	Story:  deliveryStory,
	Trials: 5,
	Cases:  deliveryCases(),
	Family: "SERVICE/CONTRACT/FAULT, with any combination of contract and fault; SERVICE may also be paxos",
	parse:  parseDelivery,
	draw:   drawDelivery,
}

// The delivery guarantees and faults to test, in the order in which they appear in the results.
var (
	deliveryContracts = []mq.Contract{mq.AtMostOnce, mq.AtLeastOnce, mq.EffectivelyOnce}
	deliveryFaults    = []string{"none", "consumer-crash", "lost-ack", "leader-crash", "lagging-crash", "producer-retry"}
)

func deliveryCases() (names []string) {
	for _, contract := range deliveryContracts {
		for _, fault := range deliveryFaults {
			names = append(names, "raft/"+contractName(contract)+"/"+fault)
		}
	}
	for _, service := range []string{"backup", "alone"} {
		for _, fault := range []string{"none", "leader-crash", "lagging-crash"} {
			names = append(names, service+"/at-least-once/"+fault)
		}
	}
	return names
}

// contractName formats a delivery guarantee for use in a case name, such as "at-least-once".
func contractName(c mq.Contract) string { return strings.ReplaceAll(c.String(), " ", "-") }

// delivery is one case of the queue-delivery experiment: a queue service, a delivery guarantee and
// a fault.
type delivery struct {
	service  lab.Protocol
	contract mq.Contract
	fault    string
}

func parseDelivery(name string) (c Case, err error) {
	fields := strings.Split(name, "/")
	if len(fields) != 3 {
		return c, errors.New("the name is not of the form SERVICE/CONTRACT/FAULT")
	}
	d := delivery{fault: fields[2]}
	if d.service, err = lab.ProtocolByName(fields[0]); err != nil {
		return c, err
	}
	i := slices.IndexFunc(deliveryContracts, func(c mq.Contract) bool { return contractName(c) == fields[1] })
	if i < 0 {
		var names []string
		for _, contract := range deliveryContracts {
			names = append(names, contractName(contract))
		}
		return c, fmt.Errorf("contract %q is not one of %s", fields[1], strings.Join(names, ", "))
	}
	d.contract = deliveryContracts[i]
	if !slices.Contains(deliveryFaults, d.fault) {
		return c, fmt.Errorf("fault %q is not one of %s", d.fault, strings.Join(deliveryFaults, ", "))
	}
	c.limit = 1000
	c.width = deliveryColumns
	c.measure = d.measure
	c.rows = d.rows
	return c, nil
}

// Leases are short enough to expire during a run, but twenty times the mean of the exponentially
// distributed processing time, so they rarely expire during normal processing. Consumers barely
// keep up with producers, so there is always a backlog.
const (
	deliveryLease    = 600 * time.Millisecond
	deliveryWork     = 30 * time.Millisecond
	deliveryDuration = 1500 * time.Millisecond
	deliveryDrain    = 20 * time.Second
)

func (d delivery) scenario() lab.Scenario {
	producer := lab.Publisher{ProducerConfig: mq.ProducerConfig{Key: "work", Batch: 4}}
	if d.contract == mq.AtLeastOnce {
		producer.Reconnect = 150 * time.Millisecond
	}
	s := lab.Scenario{
		Servers:  3,
		World:    sim.Config{Network: sim.Network{Latency: sim.Uniform(500*time.Microsecond, time.Millisecond)}, Disk: sim.DiskTiming{Sync: sim.Constant(0)}},
		Duration: deliveryDuration,
		Faults:   d.faults,
	}
	roles := []lab.Role{}
	for i := range 2 {
		if d.contract != mq.AtLeastOnce {
			producer.Producer = mq.ProducerID(i + 1)
		}
		roles = append(roles, producer)
		s.Clients = append(s.Clients, lab.Load{Rate: 100})
	}
	for range 2 {
		roles = append(roles, lab.Receiver{Queue: "work", Poll: 5 * time.Millisecond, Remember: 1000})
		s.Clients = append(s.Clients, lab.Load{Sessions: 3, Think: deliveryWork})
	}
	s.Workload = lab.Messaging{
		Declarations: []mq.Command{mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{
			Contract: d.contract, Lease: deliveryLease, DeliveryLimit: mq.NoDeliveryLimit,
		}}},
		Roles: roles, Drain: deliveryDrain, HashEvery: 1,
	}.Workload()
	return s
}

// faults returns the fault schedule for a trial. C1 and C2 are the producers, and C3 and C4 are the
// consumers.
func (d delivery) faults(r *randv2.Rand, _ int) (faults sim.Schedule) {
	moment := func(after time.Duration) time.Duration {
		return after + r.N(100*time.Millisecond)
	}
	start := moment(700 * time.Millisecond)
	switch d.fault {
	case "consumer-crash":
		for i := range 3 {
			at := moment(400*time.Millisecond + time.Duration(i)*300*time.Millisecond)
			faults = append(faults, sim.Crash{Span: sim.Between(at, at+100*time.Millisecond), Target: []sim.Target{"C3", "C4"}[i%2]})
		}
	case "lost-ack":
		faults = sim.Schedule{sim.Partition{Span: sim.Between(start, start+deliveryLease+200*time.Millisecond), Side: "C3", Other: sim.All}}
	case "lagging-crash":
		faults = sim.Schedule{sim.Partition{Span: sim.Between(start-60*time.Millisecond, start+time.Millisecond), Side: sim.Leader, Other: sim.All}}
		fallthrough
	case "leader-crash":
		faults = append(faults, sim.Crash{Span: sim.Between(start, start+500*time.Millisecond), Target: sim.Leader})
	case "producer-retry":
		faults = sim.Schedule{sim.Disturbance{Span: sim.Between(300*time.Millisecond, deliveryDuration), Target: "C1+C2", Loss: 0.2}}
	}
	return faults
}

// These constants are the column indexes of the measurements that each trial of this experiment
// records.
const (
	lostColumn = iota
	duplicatedColumn
	unexpectedColumn
	deliveredColumn
	violationColumn
	recoveredColumn
	deliveryColumns
)

func (d delivery) measure(seed uint64, values []float64) error {
	s := d.scenario()
	r := lab.Run(s.WithChecker(linearizability.CheckerFast), d.service, seed)
	// Lost messages can be counted only once the queue has been drained.
	if r.Verdict == linearizability.VerdictUnknown || r.Failure.Judge == lab.Live || r.Length >= s.Duration+deliveryDrain {
		return fmt.Errorf("the queue was not drained: %v %s", r.Verdict, r.Violation)
	}
	m := r.Messages
	for _, trace := range m.Messages {
		values[unexpectedColumn] += number(trace.Deliveries > 0 && trace.Sent == 0)
		values[recoveredColumn] += number(trace.Deliveries > 0 && trace.Sent > 0 && trace.Confirmed == 0)
	}
	values[lostColumn], values[duplicatedColumn] = float64(m.Lost), float64(m.Duplicated)
	values[deliveredColumn] = float64(m.Delivered)
	values[violationColumn] = number(r.Verdict == linearizability.VerdictViolation)
	return nil
}

// rows compares the message counts with the limits that the delivery guarantee implies.
func (d delivery) rows(s Sample) []Row {
	lost, duplicated := sum(s.Column(lostColumn)), sum(s.Column(duplicatedColumn))
	rows := []Row{d.lost(lost), d.duplicated(duplicated), exactRow("unexpected", sum(s.Column(unexpectedColumn)), 0)}
	if d.service.Promises().MayForget {
		rows = append(rows, measured("runs that the judges object to", sum(s.Column(violationColumn))))
	} else {
		rows = append(rows, exactRow("runs that the judges object to", sum(s.Column(violationColumn)), 0))
	}
	return append(rows, measured("recovered", sum(s.Column(recoveredColumn))), measured("delivered", sum(s.Column(deliveredColumn))))
}

func (d delivery) lost(count float64) Row {
	crash := d.fault == "leader-crash" || d.fault == "lagging-crash"
	switch {
	case d.fault == "none", !d.service.Promises().MayForget && d.contract != mq.AtMostOnce:
		return exactRow("lost", count, 0)
	case d.service.Name == lab.Alone.Name && crash, d.service.Promises().MayForget && d.fault == "lagging-crash":
		return atLeast("lost, at least", count, 1)
	}
	return measured("lost", count)
}

func (d delivery) duplicated(count float64) Row {
	switch {
	case d.fault == "none", !d.service.Promises().MayForget && d.contract == mq.AtMostOnce:
		return exactRow("duplicated", count, 0)
	case d.service.Promises().MayForget || d.contract == mq.AtMostOnce:
	case d.fault == "consumer-crash", d.fault == "lost-ack":
		return atLeast("duplicated, at least", count, 1)
	case d.fault == "producer-retry" && d.contract == mq.AtLeastOnce:
		return atLeast("duplicated, at least", count, 1)
	case d.fault == "producer-retry":
		return exactRow("duplicated", count, 0)
	}
	return measured("duplicated", count)
}
