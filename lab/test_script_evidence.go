package lab

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"testing"

	"quorumlab/internal/history/evidence"
	"quorumlab/lab/internal/schedules"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// scriptEvidence adds up the runs of a script on one protocol.
type scriptEvidence struct {
	mu sync.Mutex
	evidence.Evidence
	// mustRespond means that the final reads failed although no fault was left. The script's own requests
	// are different: Put and Get fail the test at once, and TryPut and TryGet may expect no answer.
	mustRespond bool
	// drawn is the first run that passed, if the -artifacts flag is set.
	drawn *Result
}

// add adds a run without a violation.
func (sum *scriptEvidence) add(s *Script, r *Result) {
	sum.mu.Lock()
	defer sum.mu.Unlock()
	sum.Add(r.Evidence())
	safetyOnly := s.sim.plan.SafetyOnly || s.sim.plan.protocol.Promises().SafetyOnly
	sum.mustRespond = sum.mustRespond || s.unread && s.endsHealthy(r) && !safetyOnly
}

// endsHealthy reports whether no fault can excuse an outage at the end of the script.
func (s *Script) endsHealthy(r *Result) bool {
	if len(r.Faults) == 0 {
		return true
	}
	last := r.periods[len(r.periods)-1]
	expectsOutage := len(r.Operations) > 0 && !isCompleted(&r.Operations[len(r.Operations)-1])
	return !expectsOutage && len(last.Healthy) == len(s.servers) && !r.isExcusedAtEnd()
}

// judge fails a test without enough evidence, and otherwise says what it did.
func (sum *scriptEvidence) judge(t T, prefix string, options evidence.Options) {
	t.Helper()
	options.Waiver = evidence.InGo
	options.OutageExpected = !sum.mustRespond
	if sum.Runs > 1 {
		options.Unit = "seed"
	}
	if j := evidence.Judge(sum.Evidence, options); j.Passes() {
		printVerbose(t, prefix+j.String())
	} else {
		t.Errorf("%s%v", prefix, j)
	}
}

// printVerbose prints a text with go test -v.
func printVerbose(t T, text string) {
	if t, ok := t.(*testing.T); ok && testing.Verbose() && text != "" {
		fmt.Fprintln(t.Output(), text)
	}
}

// faultRecords says what each fault of the script and of its scenario did.
func (s *Script) faultRecords(r *Result, hits []scriptHit) (all []evidence.Fault) {
	uses := make(map[string]int)
	builtIn := setOf(s.plan.namedFaults)
	add := func(f sim.Fault, record evidence.Fault) {
		if isRepair(f) {
			return
		}
		record.Listed = !builtIn[f]
		record.Name = visible(schedules.WithoutTimes(f))
		uses[record.Name]++
		if n := uses[record.Name]; n > 1 && !builtIn[f] { // each step must do its own job
			record.Name += fmt.Sprintf(" (number %d)", n)
		}
		record.Planned = 1
		record.Impossible = oneIf(record.Obstacle != "")
		record.Specific = isSpecific(f)
		if builtIn[f] && record.Obstacle != "" {
			record.Obstacle = evidence.InNamedScenario
		}
		all = append(all, record)
	}
	for _, h := range hits {
		record := r.withIntendedEffect(h.Hit, recordOf(h.Hit))
		if h.written != nil && r.missedLeader(h.Hit) {
			record.Miss = "No server was leader when it began, so it hit a random one. Call WaitForLeader before it, or name a server."
		}
		add(cmp.Or(h.written, h.Fault), record)
	}
	for _, f := range s.untargeted {
		add(f, evidence.Fault{Obstacle: evidence.InSchedule, Why: "One of its targets has no machine. Choose other targets."})
	}
	for _, f := range s.sim.planned {
		if start, _ := f.Window(); start > r.Length {
			add(f, evidence.Fault{Obstacle: evidence.InSchedule, Why: "It begins after the end of the script. Call Wait, or set a Duration."})
		}
	}
	return all
}

// scriptHit says what a fault has done.
type scriptHit struct {
	sim.Hit
	written sim.Fault // as the script has it; nil for a fault of the scenario
}

// hits returns what the faults did. The rest of an outage that has ended for some machines is no new fault.
func (s *Script) hits() (all []scriptHit) {
	p := s.sim.plan.protocol
	filters := slices.ContainsFunc(s.schedule(), func(f sim.Fault) bool { return typesOf(f) != "" })
	if filters && p.rareMessages == nil && s.transcript == nil {
		p.rareMessages = p.WithMessages(Scenario{Servers: s.sim.plan.Servers}).Messages
	}
	own := s.faults
	for _, h := range s.sim.world.Hits(slices.Concat(p.Messages, p.rareMessages)...) {
		hit := scriptHit{Hit: h}
		isRest := false
		if len(own) > 0 && own[0].fault == h.Fault {
			isRest = own[0].isRest
			hit.written = own[0].written
			hit.MissedLeader = h.MissedLeader || own[0].missedLeader
			own = own[1:]
		}
		if !isRest {
			all = append(all, hit)
		}
	}
	return all
}

// finalTries is how often a final read is tried at least. Fewer unanswered reads are no evidence.
const finalTries = 3

// readAtEnd reads what the script has written and not read, because only a read shows a lost write.
// It reports whether all reads were answered.
func (s *Script) readAtEnd() bool {
	s.t.Helper()
	reads := s.finalReads()
	if len(reads) == 0 {
		return true
	}
	c := s.Client()
	for _, read := range reads {
		if c.retryUntilRecovered(read) == nil {
			return false
		}
	}
	return true
}

// retryUntilRecovered repeats a request after the end of the script, until the cluster has had time to recover. It
// returns nil if there was no answer.
func (c *ScriptClient) retryUntilRecovered(i Invocation) *Request {
	s := c.script
	s.t.Helper()
	due := s.Now() + s.sim.plan.Settle
	for try := 0; try < finalTries || s.Now() < due; try++ {
		r := c.start(i)
		r.await()
		if s.hangs || !r.ended {
			break
		}
		if r.Answered() {
			s.note(s.sim.recorder.operations[r.index].Called, "after the script: %s", r.text())
			return r
		}
		if s.runUntil(r.giveUpAt) != nil { // a refusal comes at once
			break
		}
	}
	return nil
}

// finalReads returns a read for each key that was not read after both its last confirmed write and the last fault.
func (s *Script) finalReads() (reads []Invocation) {
	w := s.sim.plan.Workload
	isStore := s.replicatesStore() || !s.raw
	written, read := make(map[string]int64), make(map[string]int64)
	since := schedules.LastStart(s.schedule(), s.Now())
	for i, o := range s.sim.recorder.operations {
		request, key := s.requests[i].request, ""
		if isStore {
			key = keyOf(request.Command)
		}
		if isCompleted(&o) && request.ReadOnly && o.Called >= since {
			read[key] = o.Call
		} else if isCompleted(&o) && !request.ReadOnly {
			written[key] = max(written[key], o.Return)
		}
	}
	unread := slices.DeleteFunc(sortedKeys(written), func(key string) bool { return read[key] > written[key] })
	switch {
	case isStore:
		for _, key := range unread {
			reads = append(reads, newClientKey(key).read)
		}
	case w.Client != nil:
		reads = readsOf(w, unread)
	}
	return reads
}

func (s *Script) replicatesStore() bool {
	_, is := s.newMachine().(*rsm.KeyValue)
	return is
}

// keyOf returns the key in a command of [rsm.KeyValue], which follows the operation and its own length.
func keyOf(command []byte) string {
	arguments := command[min(1, len(command)):]
	length, n := binary.Uvarint(arguments)
	if n <= 0 || length > uint64(len(arguments)-n) {
		return ""
	}
	return string(arguments[n:][:length])
}

// offerForDiagram keeps r for the sequence diagram if it has the lowest seed so far.
func (e *scriptEvidence) offerForDiagram(r *Result) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.drawn == nil || r.Seed < e.drawn.Seed {
		e.drawn = r
	}
}
