package machines

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

func TestForSpecificationStillRejectsMalformedResponses(t *testing.T) {
	malformed := errors.New("malformed")
	i := new(Text).ForSpecification(func(*rand.Rand, int) workload.Invocation {
		reject := func([]byte) (any, error) { return nil, malformed }
		return workload.Invocation{Key: "x", Input: linearizability.Read{}, Command: []byte("get x"), Output: reject}
	})(nil, 1)
	require.Empty(t, i.Key)
	require.Equal(t, linearizability.Command{Text: "get x"}, i.Input)
	_, err := i.Output(nil)
	require.ErrorIs(t, err, malformed)
}
