package lab

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/node"
	"quorumlab/rsm"
)

// proveHandlers must detect handlers that are nondeterministic or that modify a message after
// sending it.
func TestProveHandlersDetectsMisbehaviour(t *testing.T) {
	for want, misdeed := range map[string]func(u *unruly, from node.ID, r rsm.Request){
		"": func(u *unruly, _ node.ID, _ rsm.Request) { u.env.Send(2, noise{}) },
		"same seed produced different events": func(u *unruly, _ node.ID, _ rsm.Request) {
			u.env.Send(2, noise{rand.IntN(1000)})
		},
		"was modified after it was sent": func(u *unruly, _ node.ID, _ rsm.Request) {
			u.kept.count++
			u.env.Send(2, u.kept)
		},
	} {
		s, p := misbehavingScenario(t, misdeed)
		err := s.proveHandlers(p, 1, never, true)
		if want == "" {
			assert.NoError(t, err)
			continue
		}
		assert.ErrorContains(t, err, want)
	}
}

// cachingMessage caches its encoding, much as a protocol buffer caches its size.
type cachingMessage struct{ encoded []byte }

func (m *cachingMessage) Contents() []byte {
	m.encoded = []byte("noise")
	return m.encoded
}

func TestProveHandlersAllowsCachingInMessages(t *testing.T) {
	s, p := misbehavingScenario(t, func(u *unruly, _ node.ID, _ rsm.Request) { u.env.Send(2, new(cachingMessage)) })
	assert.NoError(t, s.proveHandlers(p, 1, never, true))
}
