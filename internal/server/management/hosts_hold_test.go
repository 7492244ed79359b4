package management_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// creations contains each request that can create the virtual host v.
var creations = []string{createHost, `POST /api/definitions {"vhosts":[{"name":"v"}]}`}

// hold holds the virtual host's name for a connection whose server does not learn of the deletion.
func (r hostRace) hold() (release func()) {
	opened, err := front.Ask(r.queue, mq.KeepAlive{Timeout: mq.MaxGatewayTimeout})
	require.NoError(r.t, err)
	g := front.NewGateway(r.queue)
	g.ID = opened.Gateway
	release, err = vhost.Host("v").Hold(g, g.ID.Consumer(1), func() {})
	require.NoError(r.t, err)
	return release
}

func TestHoldIsNotListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newHostRace(t)
		list := func() (all []string) {
			for _, path := range []string{"/api/queues", "/api/vhosts", "/api/bindings", "/api/definitions", "/api/overview?columns=object_totals"} {
				all = append(all, r.client.must(t, "GET "+path))
			}
			return all
		}
		synctest.Wait()
		before := list()
		r.hold()
		assert.Equal(t, before, list())
		assert.NotContains(t, r.client.must(t, "GET /metrics"), `vhost=""`)
	})
}

// A creation that times out must leave nothing behind, and succeed when it is repeated later.
func TestCreationOfHeldVhostTimesOut(t *testing.T) {
	for _, creation := range creations {
		synctest.Test(t, func(t *testing.T) {
			r := newHostRace(t)
			release := r.hold()
			r.client.must(t, deleteHost)
			before, start := r.client.must(t, "GET /api/exchanges"), time.Now()
			status, body := r.client.do(t, creation)
			assert.Equal(t, http.StatusServiceUnavailable, status)
			assert.Contains(t, body, `still has connections to the deleted virtual host \"v\"`)
			assert.InDelta(t, 20, time.Since(start).Seconds(), 0.2)
			assert.Equal(t, before, r.client.must(t, "GET /api/exchanges"))

			time.AfterFunc(time.Second, release)
			r.client.must(t, creation)
			r.publish()
			r.requireNewHost()
		})
	}
}

// A waiting creation must not delay changes to other hosts, or continue after its client has given up.
func TestWaitingCreationAffectsNothingElse(t *testing.T) {
	for _, creation := range creations {
		synctest.Test(t, func(t *testing.T) {
			r := newHostRace(t)
			release := r.hold()
			r.client.must(t, deleteHost)
			waiting, start := beginRequest(t, r.client, creation), time.Now()
			require.Zero(t, waiting.status, "the creation must be waiting")
			r.client.must(t, "PUT /api/vhosts/other")
			r.client.must(t, "DELETE /api/vhosts/other")
			assert.Zero(t, time.Since(start))

			waiting.giveUp()
			synctest.Wait()
			release()
			time.Sleep(time.Minute)
			assert.False(t, r.exists())
		})
	}
}
