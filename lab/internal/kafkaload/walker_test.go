package kafkaload

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/simulation/draws"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// stubEnv is a client environment that records the latest request, so that the test can respond.
type stubEnv struct {
	node.Env
	r       *rand.Rand
	request rsm.Request
}

func (d *stubEnv) Send(_ node.ID, m node.Message)   { d.request = m.(rsm.Request) }
func (d *stubEnv) Rand() *rand.Rand                 { return d.r }
func (*stubEnv) Now() time.Duration                 { return 0 }
func (*stubEnv) SetTimer(node.Timer, time.Duration) {}
func (*stubEnv) StopTimer(node.Timer)               {}

// This test runs the random-walk client without consensus, so it can cover days of virtual time.
// That is long enough for producers, transactional IDs and consumer groups to expire.
func TestWalkAgreesWithReference(t *testing.T) {
	kinds, heard := map[reflect.Type]bool{}, map[string]bool{}
	for seed := range uint64(testflags.Amount(6, 100)) {
		env := &stubEnv{r: rand.New(rand.NewPCG(seed, 0))}
		ctx := workload.Context{Servers: []node.ID{1}, Now: env.Now, Rand: func(string) *rand.Rand { return env.r }}
		d := Swarm().Driver(ctx).(*driver)
		w := newWalker(d.newClient(env, 1, "C1"))
		machine, naive, now := mq.New(), newReference(), time.Duration(0)
		for step := range 2000 {
			if now += draws.Pick(env.r, 0, 0, 10*time.Millisecond, 100*time.Millisecond); env.r.IntN(150) == 0 {
				now += draws.Pick(env.r, 6*time.Second, time.Minute, day, week)
			}
			w.step()
			command := machine.Stamp(env.request.Command, 1, now)
			response := machine.Apply(command)
			require.NoError(t, naive.Apply(command, response), "seed %d, step %d", seed, step)
			w.Receive(1, rsm.Reply{Client: env.request.Client, Sequence: env.request.Sequence, Status: rsm.OK, Result: response})
			require.False(t, w.session.Busy())
			kinds[reflect.TypeOf(decode(command))] = true
			if env.r.IntN(20) == 0 {
				if snapshot := machine.Snapshot(); env.r.IntN(2) == 0 {
					require.NoError(t, machine.Restore(snapshot))
				}
			}
		}
		for _, o := range d.recorder.Operations() {
			for _, code := range codePattern.FindAllStringSubmatch(fmt.Sprint(o.Output), -1) {
				heard[code[1]] = true
			}
		}
	}
	assert.Len(t, kinds, 23, "the walker must send every kind of command")
	for _, code := range []topics.Code{
		topics.OffsetOutOfRange, topics.MessageTooLarge, topics.IllegalGeneration, topics.InconsistentGroupProtocol, topics.UnknownMemberID,
		topics.RebalanceInProgress, topics.OutOfOrderSequenceNumber, topics.InvalidProducerEpoch, topics.InvalidTxnState,
		topics.InvalidProducerIDMapping, topics.MemberIDRequired, topics.FencedInstanceID, topics.UnstableOffsetCommit, topics.ProducerFenced,
	} {
		assert.True(t, heard[fmt.Sprint(code)], "no response contained error code %d", code)
	}
}

var codePattern = regexp.MustCompile(`Code:(\d+)`)
