package programs

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func TestPackedBatchRoundTrip(t *testing.T) {
	for _, d := range []batch{
		{},
		{Turn: 7, At: time.Second, All: []record{{Kind: send, Life: 3, ID: 1 << 60, Number: -1, Data: []byte("x"), Goroutine: 9, Caller: "main.f (a.go:1)"}, {Kind: exit, Data: []byte{}}}},
	} {
		got, err := receive(bytes.NewReader(d.pack(nil)))
		require.NoError(t, err)
		assert.Equal(t, d, got)
	}
}

func TestBriefMessageDescriptions(t *testing.T) {
	for want, m := range map[string]interface{ Brief() string }{
		`Data "+OK\r\n"`:      Data{Bytes: []byte("+OK\r\n")},
		"Data 5 bytes":        Data{Bytes: []byte{0, 0, 1, 4, 0}},
		"Data: end of stream": Data{Last: true},
		`Datagram "größe"`:    Datagram{Bytes: []byte("größe")},
		"Connect port 80":     Connect{Port: 80},
	} {
		assert.Equal(t, want, m.Brief())
	}
	assert.Regexp(t, `^Data "GET /a/long…#\w{5}…value Hmore"$`, Data{Bytes: []byte(thirty + "more")}.Brief())
}

const thirty = "GET /a/long/path/for/a/value H"

func FuzzUnpack(f *testing.F) {
	whole := batch{Turn: 7, At: time.Second, All: []record{{Kind: send, Life: 3, Data: []byte("data")}}}.pack(nil)[4:]
	for i := range whole {
		f.Add(whole[:i])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if d, err := unpack(b); err == nil {
			again, err := unpack(d.pack(nil)[4:])
			require.NoError(t, err)
			assert.Equal(t, d, again)
		}
	})
}

func TestHostNamesResolveToMachines(t *testing.T) {
	for name, id := range map[string]node.ID{"s1": 1, "S3": 3, "c1.": 1001, "c20": 1020} {
		a, ok := layout(nil).lookUp(name)
		require.True(t, ok, name)
		got, ok := machineAt(a)
		assert.True(t, ok)
		assert.Equal(t, id, got)
	}
	for _, name := range []string{"", "s", "s0", "s256", "example.com", "x1"} {
		_, ok := layout(nil).lookUp(name)
		assert.False(t, ok, name)
	}
}
