package blame

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/node"
)

func TestDetachPreservesTypeAndSubject(t *testing.T) {
	var checker struct{ Table }
	v := &node.Violation{Invariant: "Agreement"}
	plain := Detach(&checker.Table, Wrap(v, Of(node.ID(2), Index(7), "text", Server(2))))
	assert.Same(t, v, plain)
	subject, _ := From(Attach(&checker, plain))
	assert.Equal(t, Subject{Servers: []node.ID{2}, Indexes: []uint64{7}}, subject)
}

const example = "servers 1 and 3 lost message 4 in slot 9 at 1.5s"

func TestParse(t *testing.T) {
	want := Subject{Servers: []node.ID{1, 3}, Indexes: []uint64{9}, Messages: []Message{{Number: 4}}, At: 1500 * time.Millisecond}
	assert.Equal(t, want, Parse(example))
}

func FuzzParse(f *testing.F) {
	f.Add(example)
	f.Add("S0 and S4294967296 differ at index 0")
	f.Fuzz(func(t *testing.T, text string) {
		s := Parse(text)
		assert.NotContains(t, s.Servers, node.ID(0))
		assert.NotContains(t, s.Indexes, uint64(0))
	})
}
