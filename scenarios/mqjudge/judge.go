package mqjudge

import (
	"fmt"
	"strings"
	"time"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

// The names of the rules.
const (
	lostMessage       = "Lost Message"
	unexpectedMessage = "Unexpected Message"
	duplicateMessage  = "Duplicate Message"
	leaseExclusion    = "Lease Exclusion"
	deliveryLimit     = "Delivery Limit"
	timeToLive        = "Time to Live"
	lengthLimit       = "Length Limit"
	settledTwice      = "Settlement"
	deadLetters       = "Dead Letters"
	queueOrder        = "Queue Order"
	messageOrder      = "Message Order"
	purgedMessage     = "Purge"
	routing           = "Routing"
	retention         = "Retention"
	walked            = "Walk"
	producerOrder     = "Producer Order"
	withheldMessage   = "Withheld Message"
	statisticsAdd     = "Statistics"
	lostRecord        = "Lost Record"
	duplicateRecord   = "Duplicate Record"
	groupExclusion    = "Group Exclusion"
	groupSession      = "Group Session"
	unworkedMessage   = "Unworked Message"
	committedOffset   = "Committed Offset"
	settlementRule    = "Settlement as Said"
	prefetch          = "Prefetch"
	ownerReportRule   = "Owner Is Told"
	otherCommand      = "Command as Meant"
	sentContentRule   = "Sent as Given"
	latePoll          = "Poll"
	serviceTime       = "Time Goes On"
	batchRule         = "Batch"
	gatewayRule       = "Gateway"
	subscriptionRule  = "Exclusive Subscription"
	valueRule         = "Stored Value"
)

// Case is everything that the checks use.
type Case struct {
	Transcript *Transcript
	Topology   Topology
	Audit      Audit
	// Drained means that nothing was left at the audit. Only then do the checks know what is
	// lost.
	Drained   bool
	DrainedAt time.Duration // when that was known
	End       time.Duration // of the run
	// Held and LostInCrash have the Queue and Value of messages that were delivered at most once, and that
	// their consumers have not processed.
	Held, LostInCrash []Work
	// Consumers are the clients that receive from queues. Without them, a Record has no Stalls.
	Consumers []Consumer
	// ClocksFail means that the servers' clocks were faulty. Leases and group sessions depend on
	// those clocks, so clients cannot predict when they end.
	ClocksFail   bool
	WorkedOn     []string       // queues whose messages are processed before they are acknowledged
	CommitsFirst map[Group]bool // for each group, whether it commits offsets before it processes the records
	// Holds is the most messages that a receiver processes at a time, by client number. Zero
	// means no limit. Transcript.Said has what it does with them.
	Holds map[int]int
	Tell  []int // clients that record what they report to their owners (Transcript.Told)
	// Plans are the configured commands of producers and consumers, by client number: an
	// mq.Publish or mq.Append without messages (a record may hold the key), or an mq.Receive for
	// as many messages as the owner may hold.
	Plans map[int]mq.Command
	// PollMax is the longest pause before a consumer asks an empty queue again, by client number.
	// It is missing if faults affected clocks or the client.
	PollMax map[int]time.Duration
	Walkers []int // clients with their own queues, which have their own check

	// Seeks means that clients may read a log from any offset, as those of a script.
	Seeks bool
	// RepeatsValues means that a producer may give equal messages different numbers, as that of a script.
	RepeatsValues bool
	// Checker chooses the checkers of linearizability.
	Checker linearizability.Checker
	// OrdersLeases checks queues with leases for linearizability too, and not only by rules.
	OrdersLeases bool
}

// Findings are the results of the checks.
type Findings struct {
	Broken []Finding
	Report linearizability.Report // for a first finding about linearizability
	// Undecided means that a history could not be checked in time, or that it uses features
	// of the queue that the rules don't know.
	Undecided bool
	// Accepted has the histories that are linearizable, and Notes has sentences on what was left out.
	Accepted []Accepted
	Notes    []string
	// Err is an error of the checkers themselves, such as a disagreement.
	Err error
}

// Accepted is the report on a linearizable history with some answered operations.
type Accepted struct {
	Report   linearizability.Report
	Answered int
	// InWindows means that the Report is the fast checker's, and that Porcupine has checked a few messages at a time.
	InWindows bool
}

// Finding is a broken promise.
type Finding struct {
	Invariant string // the name of the rule
	Detail    string // the name, and what shows the violation
}

// Judge checks what clients saw.
func (ev *Evidence) Judge() Findings {
	j := checker{ev, new(Findings)}
	rules := checks
	if unsupported := ev.unsupportedOptions(); len(unsupported) > 0 {
		j.found.Undecided = true
		if onlyDeadLettersDiffer(unsupported) {
			rules = checksWithoutDeadLetters
			j.note("Only leases, counts and order were checked, because the rules don't know where the DeadLetterExchange sends a message. " +
				"A lost dead letter would go unnoticed. For all rules, use the option DeadLetters.")
		} else {
			rules = nil
			j.note("Only the servers were checked, because the rules for queues don't know the option %s.", strings.Join(unsupported, " or "))
		}
	}
	for _, check := range rules {
		check(j)
	}
	return *j.found
}

// checker checks what the clients of a message queue saw.
type checker struct {
	*Evidence
	found *Findings
}

// checks lists the rules. Each has a check.
var checks = []func(checker){
	checker.inOrder, checker.deliveriesDiffer, checker.leases, checker.settling, checker.limits, checker.lengths, checker.deadLettersOnce,
	checker.totalQueue, checker.queues, checker.producers, checker.readiness,
	checker.routing, checker.statistics, checker.counts, checker.logs, checker.retention,
	checker.groups, checker.sessions, checker.unprocessed, checker.unsent, checker.renumbered, checker.walks,
	checker.orderedSettlements, checker.prefetch, checker.readers, checker.reportsToOwners, checker.intendedCommands, checker.sentAsGiven, checker.polling, checker.pushing, checker.time,
	checker.batches, checker.gatewayLifetimes, checker.subscriptions, checker.storedValues, checker.exchanges,
	checker.leasedQueues,
}

// reportViolation records a violation, with the operations that show it.
func (ck checker) reportViolation(invariant, format string, arguments ...any) {
	ck.found.Broken = append(ck.found.Broken, Finding{invariant, invariant + ": " + fmt.Sprintf(format, arguments...)})
}
