package host

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/quick"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/sim"
)

// wire is an in-memory connection.
type wire struct {
	buffer bytes.Buffer
	writer *frameWriter
	reader *frameReader
}

func newWire(t testing.TB) *wire {
	types, err := newMessageTypes(Config{})
	require.NoError(t, err)
	w := new(wire)
	w.writer, w.reader = types.newFrameWriter(&w.buffer, 1, 2), types.newFrameReader(&w.buffer)
	return w
}

// transfer encodes a message and decodes it again.
func (w *wire) transfer(t testing.TB, m node.Message) node.Message {
	require.NoError(t, w.writer.write(m))
	require.NoError(t, w.writer.Flush())
	size := w.buffer.Len()
	f, err := w.reader.read()
	require.NoError(t, err)
	require.Equal(t, [3]int{1, 2, size}, [3]int{int(f.from), int(f.to), f.size})
	return f.message
}

// Every message from a few simulated runs with faults must be unchanged by encoding and decoding.
func TestSimulatedMessagesSurviveEncoding(t *testing.T) {
	w := newWire(t)
	s, err := lab.SwarmScenario(nil)
	require.NoError(t, err)
	for _, p := range []lab.Protocol{lab.Raft, lab.Paxos} {
		kinds := make(map[reflect.Type]int)
		for seed := range uint64(testflags.Amount(1, 100)) {
			_, err := lab.Measure(s, p, seed, func(world *sim.World) {
				world.Observe(sim.ObserverFunc(func(e *sim.Event) {
					kind := reflect.TypeOf(e.Message)
					if kinds[kind]++; kinds[kind] > 1000 && kinds[kind]%10 != 0 {
						return // sample frequent types, whose messages are mostly similar
					}
					if got := w.transfer(t, e.Message); !reflect.DeepEqual(e.Message, got) {
						require.Equal(t, e.Message, got)
					}
				}), sim.Sent)
			})
			require.NoError(t, err)
		}
		assert.Greater(t, len(kinds), 8, "%s: the runs produced too few message types: %v", p.Name, kinds)
	}
}

// TestEachMessageSurvivesEncoding round-trips random values of every message type, including
// types that rarely occur in simulated runs.
func TestEachMessageSurvivesEncoding(t *testing.T) {
	w := newWire(t)
	random := rand.New(rand.NewSource(1))
	for _, m := range builtInMessages {
		for range 50 {
			value, ok := quick.Value(reflect.TypeOf(m), random)
			require.True(t, ok)
			require.Equal(t, value.Interface(), w.transfer(t, value.Interface()))
		}
		require.Equal(t, m, w.transfer(t, m)) // the zero value
	}
}

// Every message type that Raft or Paxos declares must be listed in builtInMessages.
func TestAllProtocolMessagesAreRegistered(t *testing.T) {
	names := make(map[string]bool)
	for _, m := range builtInMessages {
		names[reflect.TypeOf(m).Name()] = true
	}
	for _, p := range []lab.Protocol{lab.Raft, lab.Paxos} {
		s, err := lab.ByName("steady")
		require.NoError(t, err)
		_, err = lab.Measure(s, p, 1, func(w *sim.World) {
			w.At(0, func() {
				for _, name := range w.Handler(1).(node.MessageLister).MessageTypes() {
					assert.True(t, names[name], "%s message %s is missing from builtInMessages", p.Name, name)
				}
			})
		})
		require.NoError(t, err)
	}
}

type impostor struct{}

func (impostor) MessageNumber() uint32 { return 0x22b6fe5b }

func TestUnencodableMessageTypesAreRejected(t *testing.T) {
	type secretive struct{ value int }
	_, err := newMessageTypes(Config{Messages: []node.Message{secretive{1}}})
	assert.ErrorContains(t, err, "field value of host.secretive is not exported")
	_, err = newMessageTypes(Config{Messages: []node.Message{nil}})
	assert.ErrorContains(t, err, "nil")
	_, err = newMessageTypes(Config{Messages: []node.Message{impostor{}}})
	assert.ErrorContains(t, err, "host.impostor has the same wire number as host.hello")

	types, err := newMessageTypes(Config{})
	require.NoError(t, err)
	_, _, err = types.newEncoder().encode("text")
	assert.ErrorContains(t, err, "message type string is unknown; add it to Config.Messages")
}

// TestReleasedFrames decodes a frame of each type that release 0.2 wrote, and checks that
// encoding it again produces the same bytes. Each line of the file contains the type, the
// encoded frame and the expected value.
func TestReleasedFrames(t *testing.T) {
	text, err := os.ReadFile("../internal/released/testdata/host-frames.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		released, err := hex.DecodeString(fields[1])
		require.NoError(t, err)
		w := newWire(t)
		w.buffer.Write(released)
		f, err := w.reader.read()
		require.NoError(t, err, fields[0])
		assert.Equal(t, fields[0], fmt.Sprintf("%T", f.message))
		want := reflect.New(reflect.TypeOf(f.message))
		require.NoError(t, json.Unmarshal([]byte(fields[2]), want.Interface()))
		assert.Equal(t, want.Elem().Interface(), f.message)

		require.NoError(t, w.writer.write(f.message))
		require.NoError(t, w.writer.Flush())
		assert.Equal(t, released, w.buffer.Bytes(), fields[0])
	}
}

func TestOlderServerIgnoresAppendedField(t *testing.T) {
	types, err := newMessageTypes(Config{})
	require.NoError(t, err)
	number, payload, err := types.newEncoder().encode(raft.AppendEntriesReply{Term: 1, PrevLogIndex: 900, ConflictIndex: 2, LastMissing: 800})
	require.NoError(t, err)
	types.types[number] = reflect.TypeFor[shortReply]()
	m, err := types.newDecoder().decode(number, payload)
	require.NoError(t, err)
	assert.Equal(t, shortReply{Term: 1, PrevLogIndex: 900, ConflictIndex: 2}, m)
}

// The types in Config.Messages keep the wire numbers that they had in release 0.2.
func TestCustomMessageNumbersAreStable(t *testing.T) {
	types, err := newMessageTypes(Config{Messages: []node.Message{time.Second, hello{}}})
	require.NoError(t, err)
	assert.Equal(t, uint32(0x085e23f0), types.numbers[reflect.TypeOf(time.Second)])
}
