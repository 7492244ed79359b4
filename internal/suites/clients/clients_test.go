package clients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// client wraps a Kafka client library. It produces to the topic NAME and consumes that topic
// in the group NAME. Its transactions write to the topic NAME-txn, and commit an offset in
// NAME for the group NAME-txn. Each record's key equals its value.
type client interface {
	create(topic string) error // creates a topic with 3 partitions
	list() (topics []string, err error)
	delete(topic string) error
	produce(values []string) error
	poll() (values []string, err error) // also commits the offsets
	transact(values []string, offset int64, commit bool) error
	close()
}

// library describes a client library and the features that it supports.
type library struct {
	name                            string
	open                            func(t *testing.T, name string, addresses []string) client
	idempotent, transactions, admin bool
}

var libraries = []library{
	{"franz-go", openFranz, true, true, true},
	{"sarama", openSarama, true, true, true},
	{"kafka-go", openKafkaGo, false, false, true},
	{"confluent-kafka", openPython, true, true, true},
	{"kafkajs", openNode, true, true, true},
	{"kcat", openKcat, true, false, false},
}

const (
	kills     = 4
	killPause = 3 * time.Second
)

// While every library runs its workload, the leader is killed repeatedly. In one round, all
// servers are killed together.
func TestClientsWhileServersAreKilled(t *testing.T) {
	c := newCluster(t)
	var calm atomic.Bool
	var started, done sync.WaitGroup
	for _, l := range libraries {
		started.Add(1)
		working := sync.OnceFunc(started.Done)
		done.Go(func() {
			defer working()
			t.Run(l.name, func(t *testing.T) {
				r := &run{t: t, library: l, cluster: c, client: l.open(t, l.name, c.addresses), consumed: map[string]bool{}}
				defer r.close()
				r.work(working, &calm)
				r.checkLog()
				r.checkTransactions()
			})
		})
	}
	defer done.Wait()
	defer calm.Store(true)
	started.Wait()
	for round := range kills {
		victims := []int{c.leader()}
		if round == 2 {
			victims = []int{0, 1, 2}
		}
		for _, i := range victims {
			c.kill(i)
		}
		time.Sleep(killPause / 3)
		for _, i := range victims {
			c.start(i)
		}
		time.Sleep(killPause * 2 / 3)
	}
}

// run tracks one library's workload and the results that it observed.
type run struct {
	t *testing.T
	library
	client
	cluster *cluster

	next         int
	acknowledged []string
	consumed     map[string]bool
	attempts     []attempt
}

type attempt struct {
	values []string
	commit bool
	err    error
}

// values returns n unique values, so that any duplicate record must come from a library retry.
func (r *run) values(n int) (values []string) {
	for range n {
		r.next++
		values = append(values, strconv.Itoa(r.next))
	}
	return values
}

// work runs rounds of requests until the kills have stopped and a whole round has succeeded.
func (r *run) work(working func(), calm *atomic.Bool) {
	for _, topic := range []string{r.name, r.name + "-txn"} {
		if r.admin {
			require.NoError(r.t, r.create(topic))
		} else {
			_, err := r.cluster.admin.CreateTopic(r.t.Context(), 3, 3, nil, topic)
			require.NoError(r.t, err)
		}
	}
	rounds, failed := 0, 0
	eventually(r.t, "a round succeeds after the kills", func() error {
		last := calm.Load()
		err := r.round(rounds)
		if rounds++; err != nil {
			failed++
			r.t.Log(err)
		}
		if len(r.consumed) > 0 {
			working()
		}
		if !last {
			return errors.New("servers are still being killed")
		}
		return err
	})
	eventually(r.t, "the group consumes every acknowledged record", func() error {
		err := r.consume()
		if i := slices.IndexFunc(r.acknowledged, func(v string) bool { return !r.consumed[v] }); i >= 0 {
			return fmt.Errorf("%s is missing (%v)", r.acknowledged[i], err)
		}
		return nil
	})
	r.t.Logf("%d rounds, %d with an error; %d records acknowledged", rounds, failed, len(r.acknowledged))
}

func (r *run) round(number int) error {
	values := r.values(200)
	err := r.produce(values)
	if err == nil {
		r.acknowledged = append(r.acknowledged, values...)
	}
	err = errors.Join(err, r.consume())
	if r.transactions {
		a := attempt{values: r.values(5), commit: number%3 != 1}
		a.err = r.transact(a.values, int64(len(r.attempts)), a.commit)
		r.attempts, err = append(r.attempts, a), errors.Join(err, a.err)
	}
	if r.admin {
		err = errors.Join(err, r.administer(fmt.Sprint(r.name, "-", number)))
	}
	return err
}

func (r *run) consume() error {
	values, err := r.poll()
	for _, v := range values {
		r.consumed[v] = true
	}
	return err
}

func (r *run) administer(topic string) error {
	if err := r.create(topic); err != nil {
		return err
	}
	listed, err := r.list()
	if err == nil && !slices.Contains(listed, topic) {
		err = fmt.Errorf("%s is not listed", topic) // the library may cache metadata
	}
	return errors.Join(err, r.delete(topic))
}

// read returns the committed values of each partition of a topic.
func (r *run) read(topic string) map[int32][]int {
	ctx, cancel := context.WithTimeout(r.t.Context(), waitTimeout)
	defer cancel()
	c := connect(r.t, r.cluster.addresses, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for p := range int32(3) {
		require.NoError(r.t, c.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: p, Value: []byte("end")}).FirstErr())
	}
	partitions := map[int32][]int{}
	for ends := 0; ends < 3; {
		fetches := c.PollFetches(ctx)
		require.NoError(r.t, fetches.Err())
		for _, record := range fetches.Records() {
			if n, err := strconv.Atoi(string(record.Value)); err == nil {
				partitions[record.Partition] = append(partitions[record.Partition], n)
			} else {
				ends++
			}
		}
	}
	return partitions
}

func count(partitions map[int32][]int) map[string]int {
	copies := map[string]int{}
	for _, values := range partitions {
		for _, n := range values {
			copies[strconv.Itoa(n)]++
		}
	}
	return copies
}

func (r *run) checkLog() {
	partitions := r.read(r.name)
	copies, acknowledged := count(partitions), map[string]bool{}
	for _, v := range r.acknowledged {
		acknowledged[v] = true
		require.NotZero(r.t, copies[v], "record %s was lost", v)
		require.True(r.t, copies[v] == 1 || !r.idempotent, "record %s was stored %d times", v, copies[v])
	}
	for p, values := range partitions {
		values = slices.DeleteFunc(values, func(n int) bool { return !acknowledged[strconv.Itoa(n)] })
		assert.True(r.t, slices.IsSorted(values) || !r.idempotent, "partition %d is out of order", p)
	}
	assert.NotEmpty(r.t, r.committed(r.name), "the group must have committed offsets")
}

// committed returns a group's committed offsets. It retries, because package kadm gives up if
// it looks up the coordinator over a connection to a killed server.
func (r *run) committed(group string) map[int32]kadm.OffsetResponse {
	var offsets kadm.OffsetResponses
	eventually(r.t, "the offsets of "+group, func() (err error) {
		offsets, err = r.cluster.admin.FetchOffsets(r.t.Context(), group)
		return err
	})
	return offsets[r.name]
}

func (r *run) checkTransactions() {
	if !r.transactions {
		return
	}
	copies, last := count(r.read(r.name+"-txn")), -1
	for i, a := range r.attempts {
		want := 0
		if a.commit && (a.err == nil || copies[a.values[0]] > 0) {
			want, last = 1, i
		}
		for _, v := range a.values {
			require.Equal(r.t, want, copies[v], "copies of %s from transaction %+v", v, a)
		}
	}
	assert.EqualValues(r.t, last, r.committed(r.name + "-txn")[0].At, "the offset of the last committed transaction")
}
