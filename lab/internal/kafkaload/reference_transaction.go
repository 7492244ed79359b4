package kafkaload

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/queue/topics"
)

// transaction is the state of a transactional ID. We assume that epochs never overflow during a
// run.
type transaction struct {
	producer topics.Producer
	previous topics.Producer // previous epoch, which may retry the request that bumped the epoch
	outcome  string          // state of the latest transaction: "", "ongoing", "commit" or "abort"
	since    time.Duration
	timeout  time.Duration
	parts    map[any]bool // partitions and group names included in the transaction
}

// owner returns an error code unless p is the current owner of the transactional ID.
func (r *reference) owner(name string, p topics.Producer) topics.Code {
	switch x := r.transactions[name]; {
	case x == nil || x.producer.ID != p.ID && (p != x.previous || p == topics.NoProducer):
		return topics.InvalidProducerIDMapping
	case x.producer != p:
		return topics.ProducerFenced
	}
	return 0
}

// admit returns an error code unless p may write to the given partition or group within its
// transaction.
func (r *reference) admit(name string, p topics.Producer, part any, implicit bool) topics.Code {
	switch code := r.owner(name, p); {
	case code == topics.ProducerFenced:
		return topics.InvalidProducerEpoch
	case code == 0 && !implicit && !r.transactions[name].parts[part]:
		return topics.InvalidTxnState
	default:
		return code
	}
}

func (r *reference) include(name string, part any) {
	x := r.transactions[name]
	if x.outcome != "ongoing" {
		x.outcome = "ongoing"
		x.since = r.now()
		x.parts = map[any]bool{}
	}
	x.parts[part] = true
}

func (r *reference) finish(x *transaction, outcome string, raiseEpoch bool) {
	if raiseEpoch {
		x.previous = x.producer
		x.producer.Epoch++
	}
	for part := range x.parts { // the partitions are independent, so map order does not matter
		p, _ := part.(topics.Partition)
		l := r.log(p)
		if l == nil {
			continue
		}
		marker := &entry{producer: x.producer, commit: outcome == "commit", swept: r.swept}
		for _, e := range l.entries {
			if e.open() && e.producer.ID == x.producer.ID {
				e.marker = marker
			}
		}
		l.append(r.now(), marker)
	}
	for _, g := range r.groups {
		g.commits = slices.DeleteFunc(g.commits, func(o commit) bool { return o.pending == x && outcome == "abort" })
		for i, o := range g.commits {
			if o.pending == x {
				g.commits[i].pending = nil
			}
		}
	}
	x.outcome = outcome
	x.since = r.now()
	x.parts = nil
}

func (r *reference) expireTransaction(name string) {
	if x := r.transactions[name]; x.outcome == "ongoing" && r.now()-x.since >= x.timeout {
		r.finish(x, "abort", true)
	} else if r.now()-x.since >= week {
		delete(r.transactions, name)
	}
}

func rejected(code topics.Code) topics.Granted {
	return topics.Granted{Code: code, Producer: topics.NoProducer}
}

func (r *reference) initProducer(c topics.InitProducer, _ topics.Granted) topics.Granted {
	r.lastProducer = max(r.lastProducer, c.Floor)
	x := r.transactions[c.Transaction]
	switch {
	case x == nil:
		r.lastProducer++
		x = &transaction{producer: topics.Producer{ID: r.lastProducer}}
		if c.Transaction != "" {
			r.transactions[c.Transaction] = x
		}
	case c.Current == topics.NoProducer || c.Current == x.producer:
		r.finish(x, "abort", true)
	case c.Current == x.previous:
		return topics.Granted{Producer: x.producer}
	default:
		return rejected(topics.ProducerFenced)
	}
	x.outcome = ""
	x.since = r.now()
	x.timeout = c.Timeout
	x.previous = c.Current
	return topics.Granted{Producer: x.producer}
}

func (r *reference) addToTransaction(c topics.AddToTransaction, _ topics.Codes) topics.Codes {
	var each []topics.Code
	for _, p := range c.Partitions {
		each = append(each, topics.OperationNotAttempted)
		if r.log(p) == nil {
			each[len(each)-1] = topics.UnknownTopicOrPartition
		}
	}
	if slices.Contains(each, topics.UnknownTopicOrPartition) {
		return topics.Codes{Each: each}
	}
	if code := r.owner(c.Transaction, c.Producer); code != 0 {
		return topics.Codes{Code: code}
	}
	r.include(c.Transaction, c.Group)
	for _, p := range c.Partitions {
		r.include(c.Transaction, p)
	}
	return topics.Codes{}
}

func (r *reference) endTransaction(c topics.EndTransaction, _ topics.Granted) topics.Granted {
	x, outcome := r.transactions[c.Transaction], "abort"
	if c.Commit {
		outcome = "commit"
	}
	code := r.owner(c.Transaction, c.Producer)
	ended := code != topics.InvalidProducerIDMapping && (x.outcome == "commit" || x.outcome == "abort")
	switch {
	case ended && (c.Fence && c.Producer == x.previous || !c.Fence && code == 0): // a retry of a completed request
		if outcome != x.outcome {
			return rejected(topics.InvalidTxnState)
		}
	case code != 0:
		return rejected(code)
	case x.outcome == "ongoing" || c.Fence && !c.Commit:
		r.finish(x, outcome, c.Fence)
	default:
		return rejected(topics.InvalidTxnState)
	}
	return topics.Granted{Producer: x.producer}
}

// commit is an offset that a group has committed. The current offset is the latest commit that is
// not pending in a transaction.
type commit struct {
	topics.Offset
	pending *transaction
}

func (r *reference) commitOffsets(c topics.CommitOffsets, _ topics.Codes) (want topics.Codes) {
	transactional := c.Transaction != ""
	if transactional {
		want.Code = r.admit(c.Transaction, c.Producer, c.Group, c.Implicit)
		if want.Code != 0 {
			return want
		}
	}
	g, x, code := r.member(c.Membership, true)
	switch anonymous := c.Member == "" && c.Instance == ""; {
	case c.Generation < 0 && (g == nil || g.phase == topics.Empty || transactional && anonymous):
	case g == nil:
		return topics.Codes{Code: topics.IllegalGeneration}
	case code != 0:
		return topics.Codes{Code: code}
	case !transactional && g.phase == topics.CompletingRebalance:
		return topics.Codes{Code: topics.RebalanceInProgress}
	case !transactional:
		x.heard = r.now()
	}
	g = r.openGroup(c.Group)
	if transactional {
		r.include(c.Transaction, c.Group)
	}
	for _, o := range c.Offsets {
		if r.log(o.Partition) == nil {
			want.Each = append(want.Each, topics.UnknownTopicOrPartition)
			continue
		}
		want.Each, g.commits = append(want.Each, 0), append(g.commits, commit{o, r.transactions[c.Transaction]})
	}
	return want
}

func (r *reference) fetchOffsets(c topics.FetchOffsets, _ []topics.Committed) (want []topics.Committed) {
	g := cmp.Or(r.groups[c.Group], new(group))
	if c.All {
		c.Partitions = nil
		for _, o := range g.commits {
			if o.pending == nil && !slices.Contains(c.Partitions, o.Partition) {
				c.Partitions = append(c.Partitions, o.Partition)
			}
		}
		slices.SortFunc(c.Partitions, func(a, b topics.Partition) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
		})
	}
	for _, p := range c.Partitions {
		none := topics.Offset{Partition: p, Offset: -1, LeaderEpoch: -1}
		response := topics.Committed{Offset: none}
		for _, o := range g.commits {
			if o.Partition == p && o.pending == nil {
				response.Offset = o.Offset
			} else if o.Partition == p && c.Stable {
				response = topics.Committed{Code: topics.UnstableOffsetCommit, Offset: none}
				break
			}
		}
		want = append(want, response)
	}
	return want
}
