package experiment

import (
	"errors"
	"fmt"
	randv2 "math/rand/v2"
	"slices"
	"strings"
	"time"

	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
	"quorumlab/sim"
)

const kafkaLogStory = `This experiment simulates one partition of a Kafka-style log (package insync), with a leader, followers that fetch from
it, and a set of in-sync replicas. Two producers send records with sequence numbers, one at a time, and two consumers
read the log from the beginning. A log checker compares what the clients observed, and each row counts one kind of
anomaly, summed over all trials. The checker does not count a record as a lost write if it was read before it was lost,
so a third consumer reads the entire log at the end. Any acknowledged record that it does not find is counted as
"missing from the final log".

- acks=0: the producer does not wait for an acknowledgement. acks=1: it waits until the leader has the record. acks=all:
  it waits until all in-sync replicas have the record.
- min=M: if fewer than M replicas are in sync, records sent with acks=all are rejected, and no new records are committed
  or shown to consumers.
- unclean: if no in-sync replica is available, an out-of-sync replica may become leader.
- flush: a replica counts a record as stored only once it is on disk. By default, Kafka relies on replication instead of
  waiting for the disk.
- retry: producers do not use sequence numbers, so a retried record can be stored twice. retain=R: all but the last R
  records may be deleted. latest: if a consumer's next record has been deleted, it resumes at the end of the log instead
  of the beginning.

The faults are:

- leader-crash: the leader crashes and restarts after half a second.
- lagging-crash: like leader-crash, but followers cannot fetch from the leader for 60 ms before the crash.
- isolated-leader: for one second, the leader can reach clients, but not the followers or the controller.
- followers-down: all followers are down for one second.
- out-of-sync: one replica is isolated until it drops out of the in-sync set. The other replicas then crash, one of them
  after the rest, and the isolated replica rejoins.
- producer-retry: 20% of the messages to and from producers are lost.
- slow-consumer: one consumer is partitioned from the brokers for 0.8 s.
- mixed: eight random crashes, partitions and periods of message loss.

With acks=1, a record can be lost if the leader fails. With acks=all and min=2, no acknowledged record is lost when a
leader crashes, and producers receive an error when too few replicas are in sync. Unclean leader election restores
availability immediately, at the cost of losing records.

Using acks=all with min=1 looks safe but isn't. If all other replicas are out of sync, "all" means only the leader,
whose most recent writes are not yet on disk. With flush, the same fault loses nothing, at the cost of waiting for the
disk. KIP-966 describes a rarer loss with min=2: a replica crashes just after fetching a record and loses it, but
remains the last in-sync replica. The default number of trials is too small to reproduce that.

The checker does not report gaps between a producer's offsets, because other producers may have written to the offsets
in between.

Exercise: with acks=all, min=2 and three replicas, what is guaranteed if the whole data centre loses power?`

var kafkaLog = Experiment{
	Name:   "kafka-log",
	Title:  "lost and duplicated records in a log with in-sync replicas, by acks and fault (summed over all trials)",
	Source: "Kafka documentation, acks, min.insync.replicas and unclean.leader.election.enable; anomaly names from Jepsen's kafka workload (Redpanda 21.10.1, 2022)",
	Story:  kafkaLogStory,
	Trials: 20,
	Cases: []string{
		"acks=0,min=1/leader-crash",
		"acks=1,min=1/none", "acks=1,min=1/leader-crash", "acks=1,min=1/lagging-crash", "acks=1,min=1/isolated-leader", "acks=1,min=1/followers-down",
		"acks=all,min=2/none", "acks=all,min=2/leader-crash", "acks=all,min=2/lagging-crash", "acks=all,min=2/isolated-leader",
		"acks=all,min=2/followers-down", "acks=all,min=2/out-of-sync", "acks=all,min=2/producer-retry", "acks=all,min=2/mixed", "acks=all,min=2,flush/mixed",
		"acks=all,min=1/out-of-sync", "acks=all,min=1,flush/out-of-sync", "acks=all,min=1,unclean/out-of-sync", "acks=all,min=2,unclean/out-of-sync",
		"acks=all,min=2,retry/producer-retry", "acks=all,min=2,retain=20/slow-consumer",
	},
	Family: "acks=0|1|all,min=M[,n=N][,unclean][,flush][,retry][,retain=R][,latest]/FAULT, where N is the number of replicas (default 3)",
	parse:  parseKafkaLog,
	draw:   drawKafkaLog,
}

var kafkaFaults = []string{"none", "leader-crash", "lagging-crash", "isolated-leader", "followers-down", "out-of-sync", "producer-retry", "slow-consumer", "mixed"}

// logErrors lists the names of the anomalies that the log checker reports.
var logErrors = []string{"lost-write", "duplicate", "inconsistent-offsets", "nonmonotonic-poll", "nonmonotonic-send", "poll-skip", "aborted-read"}

// missingAtEndMetric names the metric that counts all lost records. It differs from Jepsen's
// lost-write, which excludes records that a consumer read before they were lost.
const missingAtEndMetric = "acknowledged, and gone in the end"

// kafka is one case of the kafka-log experiment: a replication configuration and a fault.
type kafka struct {
	replicas int
	config   insync.Config
	acks     insync.Acks
	retry    bool
	latest   bool
	fault    string
}

func parseKafkaLog(name string) (c Case, err error) {
	settings, fault, found := strings.Cut(name, "/")
	if !found {
		return c, errors.New("the name is not of the form SETTINGS/FAULT")
	}
	if !slices.Contains(kafkaFaults, fault) {
		return c, fmt.Errorf("fault %q is not one of %s", fault, strings.Join(kafkaFaults, ", "))
	}
	values, err := parseSettings(settings, []string{"acks=", "min=", "n=", "unclean", "flush", "retry", "retain=", "latest"},
		map[string]string{"acks": "all", "min": "1", "n": "3", "retain": "0"})
	if err != nil {
		return c, err
	}
	acks := slices.Index([]string{"0", "1", "all"}, values["acks"])
	if acks < 0 {
		return c, fmt.Errorf("acks: invalid value %q; want 0, 1 or all", values["acks"])
	}
	k := kafka{acks: insync.Acks(acks), retry: values["retry"] != "", latest: values["latest"] != "", fault: fault}
	k.config.Unclean, k.config.Flush = values["unclean"] != "", values["flush"] != ""
	if k.replicas, err = parseCount("n", values["n"], 2, 9); err != nil {
		return c, err
	}
	if k.config.MinInSync, err = parseCount("min", values["min"], 1, k.replicas); err != nil {
		return c, err
	}
	if k.config.Retain, err = parseCount("retain", values["retain"], 0, 1_000_000); err != nil {
		return c, err
	}
	c.limit = 10_000
	c.width = kafkaColumns
	c.measure = k.measure
	c.rows = k.rows
	return c, nil
}

// These constants are the column indexes of the measurements that each trial of this experiment
// records. The first seven columns count the anomalies listed in logErrors.
const (
	ackedColumn = iota + 7
	refusedColumn
	unansweredColumn
	missingAtEndColumn // records acknowledged but missing from the final log
	tooFewColumn       // records acknowledged while all followers were down
	leadersColumn
	uncleanColumn
	kafkaColumns
)

// Producers send records for kafkaDuration, after which consumers have kafkaDrain to catch up.
const (
	kafkaDuration      = 2500 * time.Millisecond
	kafkaDrain         = 2 * time.Second
	kafkaFollowersDown = time.Second // time at which the followers-down fault starts
)

// The controller runs as the first client, so that server faults do not affect it. The auditor is
// the last client, and reads the entire log at the end of the run.
const (
	controllerID = 1001
	kafkaAuditor = 1006
)

// measure runs one trial.
func (k kafka) measure(seed uint64, values []float64) error {
	w := sim.New(sim.Config{
		Seed:    seed,
		Network: sim.Network{Latency: sim.Uniform(500*time.Microsecond, time.Millisecond)},
		Disk:    sim.DiskTiming{Sync: sim.Exponential(time.Millisecond)},
	})
	brokers := firstServers(k.replicas)
	config := insync.DefaultConfig(brokers, controllerID)
	config.MinInSync = k.config.MinInSync
	config.Unclean = k.config.Unclean
	config.Flush = k.config.Flush
	config.Retain = k.config.Retain
	for range brokers {
		w.AddServer(func(env node.Env) node.Handler { return insync.NewBroker(env, config) })
	}
	var controller *insync.Controller
	w.AddClient(func(env node.Env) node.Handler { controller = insync.NewController(env, config); return controller })
	recorder := new(logRecorder)
	for range 2 {
		w.AddClient(func(env node.Env) node.Handler {
			return recorder.producer(env, brokers, k.acks, !k.retry)
		})
	}
	for range 3 { // two regular consumers and the auditor
		w.AddClient(func(env node.Env) node.Handler {
			start := time.Duration(0)
			if env.ID() == kafkaAuditor {
				start = kafkaDuration + kafkaDrain/2
			}
			return recorder.consumer(env, brokers, start, k.latest)
		})
	}
	var terms termLog
	w.Watch(func(_ node.ID, h node.Handler) error { terms.observe(h); return nil })
	w.Inject(k.faults(rand(seed)))
	if err := w.Run(kafkaDuration + kafkaDrain); err != nil {
		return err
	}
	values[leadersColumn], values[uncleanColumn] = float64(terms.elected), float64(controller.Unclean())
	return recorder.check(config, values)
}

// check runs the log checker on the recorded history, and stores the counts of anomalies and send
// outcomes in values.
func (lr *logRecorder) check(config insync.Config, values []float64) error {
	check, err := linearizability.CheckLog(lr.history)
	if err != nil {
		return err
	}
	if len(check.Unexpected) > 0 { // never legal in any configuration, so fail the trial
		return fmt.Errorf("a consumer received a record that was never sent: %v", check.Unexpected[0])
	}
	for _, e := range check.Errors() {
		values[slices.Index(logErrors, e.Name)] = float64(len(e.Operations))
	}
	// The auditor read the entire log, so any acknowledged record that was never read is lost.
	values[slices.Index(logErrors, "lost-write")] += float64(check.Unseen)
	there := make(map[string]bool)
	for _, op := range lr.history {
		if records, polled := op.Output.(linearizability.Records); polled && op.Client == kafkaAuditor {
			for _, r := range records.List() {
				there[r.Value] = true
			}
		}
	}
	for i, op := range lr.history {
		send, sends := op.Input.(linearizability.Send)
		if !sends {
			continue
		}
		switch op.Outcome {
		case linearizability.OutcomeOK:
			values[ackedColumn]++
			values[missingAtEndColumn] += number(!there[send.Value])
			// Count the records that were acknowledged while all followers were down. Include only
			// sends made after the leader has detected the crash and before any follower restarts.
			values[tooFewColumn] += number(lr.called[i] > kafkaFollowersDown+config.SessionTimeout+2*config.HeartbeatInterval && lr.called[i] < kafkaFollowersDown+900*time.Millisecond)
		case linearizability.OutcomeFailed:
			values[refusedColumn]++
		default:
			values[unansweredColumn]++
		}
	}
	return nil
}

// faults returns the fault schedule for a trial. C1 is the controller, C2 and C3 are the producers,
// and C4 and C5 are the consumers.
func (k kafka) faults(r *randv2.Rand) (faults sim.Schedule) {
	const everybody = "all+C1" // all brokers and the controller
	between := func(from, to time.Duration) time.Duration { return from + r.N(to-from) }
	start := between(700*time.Millisecond, 800*time.Millisecond)
	last := sim.Machine(node.ID(k.replicas))
	switch k.fault {
	case "lagging-crash":
		faults = sim.Schedule{sim.Partition{Span: sim.Between(start-60*time.Millisecond, start+time.Millisecond), Side: sim.Leader}}
		fallthrough
	case "leader-crash":
		faults = append(faults, sim.Crash{Span: sim.Between(start, start+500*time.Millisecond), Target: sim.Leader})
	case "isolated-leader":
		faults = sim.Schedule{sim.Partition{Span: sim.Between(start, start+time.Second), Side: sim.Leader, Other: everybody}}
	case "followers-down":
		faults = sim.Schedule{sim.Crash{Span: sim.Between(kafkaFollowersDown, kafkaFollowersDown+time.Second), Target: sim.Followers}}
	case "out-of-sync":
		faults = sim.Schedule{sim.Partition{Span: sim.Between(start, start+800*time.Millisecond), Side: last, Other: everybody}}
		for i := range k.replicas - 1 {
			crash := start + 550*time.Millisecond
			if i == k.replicas-2 { // crash the last replica after the controller has detected the other crashes
				crash = start + 700*time.Millisecond
			}
			faults = append(faults, sim.Crash{Span: sim.Between(crash, start+1500*time.Millisecond), Target: sim.Machine(node.ID(i + 1))})
		}
	case "producer-retry":
		faults = sim.Schedule{sim.Disturbance{Span: sim.Between(300*time.Millisecond, kafkaDuration), Target: "C2+C3", Loss: 0.2}}
	case "slow-consumer":
		faults = sim.Schedule{sim.Partition{Span: sim.Between(start, start+800*time.Millisecond), Side: "C4", Other: sim.All}}
	case "mixed":
		for range 8 {
			from := between(300*time.Millisecond, 2*time.Second)
			span := sim.Between(from, from+between(30*time.Millisecond, 400*time.Millisecond))
			switch r.IntN(4) {
			case 0:
				faults = append(faults, sim.Crash{Span: span, Target: sim.AnyOne})
			case 1:
				faults = append(faults, sim.Crash{Span: span, Target: sim.Leader})
			case 2:
				faults = append(faults, sim.Partition{Span: span, Side: sim.AnyOne, Other: everybody})
			default:
				faults = append(faults, sim.Disturbance{Span: span, Loss: 0.2})
			}
		}
	}
	return faults
}
