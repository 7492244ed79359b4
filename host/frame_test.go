package host

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
)

var appendEntries = raft.AppendEntries{Term: 3, PrevLogIndex: 7, Entries: []raft.Entry{
	{Term: 3, Request: rsm.Request{Client: 1001, Sequence: 5, Command: []byte("command")}},
	{Term: 3, Configuration: &raft.Configuration{Voters: []node.ID{1, 2}, Old: []node.ID{1}}},
}}

func encoded(t testing.TB, types *messageTypes, m node.Message) []byte {
	var sent bytes.Buffer
	w := types.newFrameWriter(&sent, 1, 2)
	require.NoError(t, w.write(m))
	require.NoError(t, w.Flush())
	return sent.Bytes()
}

// The reader must detect every single-bit flip and every truncation.
func TestCorruptFrameIsDetected(t *testing.T) {
	types, err := newMessageTypes(Config{})
	require.NoError(t, err)
	sent := encoded(t, types, appendEntries)
	for bit := range 8 * len(sent) {
		damaged := bytes.Clone(sent)
		damaged[bit/8] ^= 1 << (bit % 8)
		_, err := types.newFrameReader(bytes.NewReader(damaged)).read()
		require.Error(t, err, "bit %d", bit)
	}
	for length := range sent {
		_, err := types.newFrameReader(bytes.NewReader(sent[:length])).read()
		require.Error(t, err, "length %d", length)
	}
}

func TestInvalidFrameErrors(t *testing.T) {
	types, err := newMessageTypes(Config{})
	require.NoError(t, err)
	sent := encoded(t, types, appendEntries)
	for name, change := range map[string]func(b []byte){
		"using a different protocol":                    func(b []byte) { copy(b, "GET / HTTP/1.1\r\n") },
		"uses message format version 9":                 func(b []byte) { b[3] = 9 },
		"4294967295 bytes exceeds the limit":            func(b []byte) { copy(b[8:], "\xff\xff\xff\xff") },
		"unknown message type 00000000":                 func(b []byte) { clear(b[20:24]); fixChecksum(b) },
		"raft.AppendEntries: cbor decode error [pos 1]": func(b []byte) { b[24] = 0xff; fixChecksum(b) },
	} {
		changed := bytes.Clone(sent)
		change(changed)
		_, err := types.newFrameReader(bytes.NewReader(changed)).read()
		assert.ErrorContains(t, err, name)
	}
}

// fixChecksum recomputes the checksum of a frame.
func fixChecksum(frame []byte) {
	binary.LittleEndian.PutUint32(frame[4:], crc32.Checksum(frame[8:], castagnoli))
}

// FuzzReadFrame decodes arbitrary payloads as each message type. Any message that decodes
// successfully must survive another round trip.
func FuzzReadFrame(f *testing.F) {
	types, err := newMessageTypes(Config{})
	require.NoError(f, err)
	numbers := slices.Sorted(maps.Keys(builtInMessages))
	for i, number := range numbers {
		m := builtInMessages[number]
		f.Add(uint8(i), encoded(f, types, m)[headerLength:])
	}
	f.Add(uint8(9), encoded(f, types, appendEntries)[headerLength:])
	w := newWire(f)
	f.Fuzz(func(t *testing.T, kind uint8, payload []byte) {
		sent := encoded(t, types, builtInMessages[numbers[int(kind)%len(numbers)]])[:headerLength]
		binary.LittleEndian.PutUint32(sent[8:], uint32(len(payload)))
		sent = append(sent, payload...)
		fixChecksum(sent)
		if got, err := types.newFrameReader(bytes.NewReader(sent)).read(); err == nil {
			require.Equal(t, got.message, w.transfer(t, got.message))
		}
	})
}

func BenchmarkEncodeAndDecode(b *testing.B) {
	types, err := newMessageTypes(Config{})
	require.NoError(b, err)
	m := raft.AppendEntries{Term: 7}
	for i := range 100 {
		m.Entries = append(m.Entries, raft.Entry{Term: 7, Request: rsm.Request{Client: 1001, Sequence: uint64(i), Command: make([]byte, 100)}})
	}
	e, d := types.newEncoder(), types.newDecoder()
	for b.Loop() {
		number, payload, err := e.encode(m)
		require.NoError(b, err)
		_, err = d.decode(number, payload)
		require.NoError(b, err)
	}
}
