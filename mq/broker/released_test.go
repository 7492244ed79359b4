package broker

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/node"
)

// TestReleasedFrames checks that each of this package's messages, as encoded by the releases that
// added or extended it, is decoded correctly. Each line of the file contains the type, the encoded
// frame and the expected value.
func TestReleasedFrames(t *testing.T) {
	listener, err := host.Listen("")
	require.NoError(t, err)
	received := make(chan node.Message, 1)
	receiver, err := host.Start(host.Config{ID: 2, Listener: listener, Messages: messages, Handler: func(env node.Env) node.Handler {
		return &administrator{env: env, check: func(_ node.ID, m node.Message) (bool, error) { received <- m; return false, nil }}
	}})
	require.NoError(t, err)
	defer receiver.Stop()
	conn, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	defer conn.Close()

	text, err := os.ReadFile("../../internal/released/testdata/broker-frames.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		released, err := hex.DecodeString(fields[1])
		require.NoError(t, err)
		_, err = conn.Write(released)
		require.NoError(t, err)
		select {
		case m := <-received:
			assert.Equal(t, strings.ToLower(fields[0]), fmt.Sprintf("%T", m))
			want := reflect.New(reflect.TypeOf(m))
			require.NoError(t, json.Unmarshal([]byte(fields[2]), want.Interface()))
			assert.Equal(t, want.Elem().Interface(), m)
		case <-time.After(time.Minute):
			require.Fail(t, "the message was not received", fields[0])
		}
	}
}

// TestReleasedGreetings checks that no field is lost from the greetings of a member and of an
// administrator that claims an ID.
func TestReleasedGreetings(t *testing.T) {
	text, err := os.ReadFile("../../internal/released/testdata/0.16/greetings.jsonl")
	require.NoError(t, err)
	require.NotEmpty(t, text)
	for line := range strings.Lines(string(text)) {
		var g greeting
		require.NoError(t, json.Unmarshal([]byte(line), &g))
		assert.JSONEq(t, line, g.String())
	}
}
