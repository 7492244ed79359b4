package mqtt

import (
	"bufio"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/stretchr/testify/require"
)

func TestPublishWaitsForEarlierSubscribe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &session{pipeline: pipeline{gateway: new(gateway)}}
		subscriber, publisher := &connection{session: s}, &connection{session: s, in: new(bufio.Reader)}
		publish := func() time.Duration {
			began := time.Now()
			publisher.keepOrder(new(packets.Publish))
			return time.Since(began)
		}
		subscriber.keepOrder(new(packets.Subscribe))
		time.AfterFunc(time.Microsecond, subscriber.releasePublishers)
		require.Equal(t, time.Microsecond, publish())

		subscriber.keepOrder(new(packets.Subscribe))
		require.Equal(t, 50*time.Millisecond, publish(), "a publish must stop waiting for a stalled subscriber")
		require.Zero(t, publish())
	})
}
