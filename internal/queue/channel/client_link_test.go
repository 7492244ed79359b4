package channel

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClientWithoutServersNamesField(t *testing.T) {
	require.PanicsWithValue(t, "channel: Config.Servers is empty; set it to the IDs of the cluster's servers", func() {
		newLink(nil, Config{})
	})
}
