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

const kafkaLogStory = `One partition of a log works as in Kafka (package insync): a leader, followers that fetch from it, and a set of in-sync
replicas. Two producers send numbered records, one at a time, and two consumers read them from the beginning. A checker of logs compares what they
saw. Each row is one of its errors, added up over all trials. If a record was read before it was lost, the checker doesn't call it a lost write;
"gone in the end" counts every acknowledged record that a third consumer doesn't find when it reads the whole log at the end.

- acks=0: the producer doesn't wait. acks=1: the leader has the record. acks=all: all in-sync replicas have it.
- min=M: with fewer than M replicas in sync, records with acks=all are refused, and nothing is committed or shown to consumers.
- unclean: if no in-sync replica is left, another replica becomes leader.
- flush: records count only when they are on disk. Kafka doesn't wait for the disk, because there are other copies.
- retry: producers don't number their records, so a retry can be stored twice. retain=R: all but the last R records may be deleted. latest: a
  consumer whose next record is deleted continues at the end instead of the beginning.

The faults:

- leader-crash: the leader crashes and returns after half a second.
- lagging-crash: the same, but no follower could fetch from it in the 60 ms before.
- isolated-leader: for a second, the leader reaches clients but neither followers nor controller.
- followers-down: all followers are down for a second.
- out-of-sync: one replica is cut off until it is no longer in sync. Then the others crash, one of them last, and the first one returns.
- producer-retry: a fifth of the messages from and to producers are lost.
- slow-consumer: one consumer is cut off for 0.8 s.
- mixed: eight random faults: crashes, partitions, loss.

With acks=1, a record is as safe as the leader. With acks=all and min=2, no acknowledged record is lost when a leader crashes, and producers are
told when too few replicas are in sync. Unclean leaders lose records: that is the price of being available at once.

acks=all with min=1 looks safe but isn't. With all other replicas out of sync, "all" means the leader alone, and its last milliseconds are not on
disk yet. With flush, the same fault loses nothing, at the cost of disk writes. KIP-966 describes a rarer loss with min=2: a replica crashes just after it
fetched a record, forgets it, and is still the last one in sync. The default trials are too few to show that.

The checker has no error for skipped sends, because other producers may have used the offsets in between.

Think about it: what do acks=all, min=2 and three replicas promise if a whole room loses power?`

var kafkaLog = Experiment{
	Name:   "kafka-log",
	Title:  "lost and duplicated records of a log with in-sync replicas, by acks and fault (sum over all trials)",
	Source: "Kafka documentation, acks, min.insync.replicas and unclean.leader.election.enable; names of errors: Jepsen's kafka workload (Redpanda 21.10.1, 2022)",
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
	Family: "acks=0|1|all,min=M[,n=N][,unclean][,flush][,retry][,retain=R][,latest]/FAULT with N replicas, 3 if it does not say",
	parse:  parseKafkaLog,
	draw:   drawKafkaLog,
}

var kafkaFaults = []string{"none", "leader-crash", "lagging-crash", "isolated-leader", "followers-down", "out-of-sync", "producer-retry", "slow-consumer", "mixed"}

// logErrors are the errors of a log, as the log checker names them.
var logErrors = []string{"lost-write", "duplicate", "inconsistent-offsets", "nonmonotonic-poll", "nonmonotonic-send", "poll-skip", "aborted-read"}

// missingAtEndMetric counts all lost records. Jepsen's lost-write doesn't count records that a consumer
// has read before they were lost.
const missingAtEndMetric = "acknowledged, and gone in the end"

// kafka is the settings of a log, and a fault.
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
		return c, errors.New("it is not of the form SETTINGS/FAULT")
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
		return c, fmt.Errorf("acks is %q: it has to be 0, 1 or all", values["acks"])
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

// The numbers of a trial, after those of the errors.
const (
	ackedColumn = iota + 7
	refusedColumn
	unansweredColumn
	missingAtEndColumn // acknowledged, and not there in the end
	tooFewColumn       // acknowledged while all followers were down
	leadersColumn
	uncleanColumn
	kafkaColumns
)

// Producers send for kafkaDuration. Consumers then have kafkaDrain to read the rest.
const (
	kafkaDuration      = 2500 * time.Millisecond
	kafkaDrain         = 2 * time.Second
	kafkaFollowersDown = time.Second // the time of the crash in followers-down
)

// The first client is the controller, which faults of servers don't affect. The last one reads the
// whole log at the end.
const (
	controllerID = 1001
	kafkaAuditor = 1006
)

// measure makes one run.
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
	for range 3 { // the third reads the whole log in the end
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

// check counts the results of sends, and the errors that the log checker finds.
func (lr *logRecorder) check(config insync.Config, values []float64) error {
	check, err := linearizability.CheckLog(lr.history)
	if err != nil {
		return err
	}
	if len(check.Unexpected) > 0 { // No setting allows it, so it has no column.
		return fmt.Errorf("a consumer got a record that was never sent: %v", check.Unexpected[0])
	}
	for _, e := range check.Errors() {
		values[slices.Index(logErrors, e.Name)] = float64(len(e.Operations))
	}
	// The whole log was read, so a record that was not read is lost.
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
			// At that time, the leader has noticed the crash, and no follower has restarted.
			values[tooFewColumn] += number(lr.called[i] > kafkaFollowersDown+config.SessionTimeout+2*config.HeartbeatInterval && lr.called[i] < kafkaFollowersDown+900*time.Millisecond)
		case linearizability.OutcomeFailed:
			values[refusedColumn]++
		default:
			values[unansweredColumn]++
		}
	}
	return nil
}

// faults returns the schedule. C1 is the controller, C2 and C3 are producers, C4 and C5 are
// consumers.
func (k kafka) faults(r *randv2.Rand) (faults sim.Schedule) {
	const everybody = "all+C1" // the machines on the other side of a partition
	between := func(from, to time.Duration) time.Duration { return from + time.Duration(r.Int64N(int64(to-from))) }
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
			if i == k.replicas-2 { // the controller has noticed before the last one goes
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
