package management_test

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/broker"
)

const (
	createHost = "PUT /api/vhosts/v"
	deleteHost = "DELETE /api/vhosts/v"
)

// hostRace is a cluster in which multiple processes create and delete the virtual host v.
type hostRace struct {
	t          *testing.T
	queue      *broker.Memory
	client     api    // a process that is never paused
	predefined string // the exchanges of a new host
}

// newHostRace creates the virtual host with queues, an exchange and a binding between exchanges.
func newHostRace(t *testing.T) hostRace {
	r := hostRace{t: t, queue: broker.NewMemory()}
	r.client = serveInMemory(t, r.queue)
	r.client.must(t, createHost)
	r.predefined = r.client.must(t, "GET /api/exchanges/v?columns=name")
	r.client.must(t, "PUT /api/queues/v/q")
	r.client.must(t, "PUT /api/queues/v/old")
	r.client.must(t, `PUT /api/exchanges/v/x {"type":"direct"}`)
	r.client.must(t, `POST /api/bindings/v/e/amq.direct/e/amq.fanout {"routing_key":"old"}`)
	return r
}

// pausedRequest is a request to a separate process, which stalls after some of its commands.
type pausedRequest struct {
	link   *partitionedQueue
	status int // zero until the response arrives
	giveUp func()
}

func (r hostRace) begin(request string, commands int) *pausedRequest {
	link := &partitionedQueue{Memory: r.queue, remaining: commands}
	p := beginRequest(r.t, serveInMemory(r.t, link), request)
	p.link = link
	r.t.Cleanup(link.heal)
	return p
}

// beginRequest sends a request, and returns when it has finished or stalled.
func beginRequest(t *testing.T, a api, line string) *pausedRequest {
	ctx, cancel := context.WithCancel(t.Context())
	method, path, _ := strings.Cut(line, " ")
	path, body, _ := strings.Cut(path, " ")
	request, err := http.NewRequestWithContext(ctx, method, a.url+path, strings.NewReader(body))
	require.NoError(t, err)
	request.SetBasicAuth("guest", "guest")
	request.Header.Set("Content-Type", "application/json")
	p := &pausedRequest{giveUp: cancel}
	go func() {
		if response, err := a.client.Do(request); err == nil {
			response.Body.Close()
			p.status = response.StatusCode
		}
	}()
	synctest.Wait()
	return p
}

func (p *pausedRequest) resume() {
	p.link.heal()
	synctest.Wait()
}

// advance lets the request submit the command that it is holding back, and then stalls it again.
func (p *pausedRequest) advance() {
	p.link.releaseHeld()
	synctest.Wait()
}

// publish stores a message in the queue q of the new host.
func (r hostRace) publish() {
	r.client.must(r.t, "PUT /api/queues/v/q")
	routed := r.client.must(r.t, `POST /api/exchanges/v/amq.default/publish {"routing_key":"q","payload":"x","payload_encoding":"string"}`)
	require.JSONEq(r.t, `{"routed":true}`, routed)
}

// requireNewHost checks that the host contains the published message, and nothing from the old host.
func (r hostRace) requireNewHost() {
	require.JSONEq(r.t, `[{"name":"q","messages":1}]`, r.client.must(r.t, "GET /api/queues/v?columns=name,messages"))
	require.JSONEq(r.t, r.predefined, r.client.must(r.t, "GET /api/exchanges/v?columns=name"))
	require.JSONEq(r.t, `[{"destination":"q"}]`, r.client.must(r.t, "GET /api/bindings/v?columns=destination"))
}

// atEachStep runs test with an increasing number of commands, until it reports that its request was
// no longer paused.
func atEachStep(t *testing.T, name string, test func(t *testing.T, commands int) (wasPaused bool)) {
	for commands, wasPaused := 0, true; wasPaused && !t.Failed(); commands++ {
		wasPaused = false
		t.Run(fmt.Sprint(name, " after ", commands), func(t *testing.T) { wasPaused = test(t, commands) })
	}
}

// A deletion pauses after each of its commands, while another process runs each prefix of a creation.
// Then the two requests finish in either order, or the deleting process crashes.
func TestDeletionSparesNewVhost(t *testing.T) {
	testflags.OnlySlow(t)
	newHosts := 0
	for _, ending := range []string{"deletion first", "creation first", "crash"} {
		atEachStep(t, ending+"/deletion", func(t *testing.T, deleted int) (deletionPaused bool) {
			atEachStep(t, "creation", func(t *testing.T, created int) (creationPaused bool) {
				synctest.Test(t, func(t *testing.T) {
					r := newHostRace(t)
					deletion, creation := r.begin(deleteHost, deleted), r.begin(createHost, created)
					deletionPaused, creationPaused = deletion.link.isHolding(), creation.link.isHolding()
					if ending == "deletion first" && creationPaused {
						deletion.resume()
					}
					creation.resume()
					isNew := creation.status == http.StatusCreated
					if isNew {
						r.publish()
						newHosts++
					}
					if ending == "crash" {
						time.Sleep(time.Minute)
					} else {
						deletion.resume()
						require.Equal(t, http.StatusNoContent, deletion.status)
					}
					switch {
					case isNew:
						r.requireNewHost()
					case ending != "crash": // the creation found the old host, so it took effect first
						require.Equal(t, http.StatusNoContent, creation.status)
						require.JSONEq(t, `[{"name":"/"}]`, r.client.must(t, "GET /api/vhosts?columns=name"))
					}
				})
				return creationPaused
			})
			return deletionPaused
		})
	}
	assert.NotZero(t, newHosts)
}

// A client gives up on a stalled deletion, and deletes and creates the host through another process.
// The first deletion then resumes, either before or after its gateway has expired.
func TestAbandonedDeletionSparesNewVhost(t *testing.T) {
	for _, c := range []struct {
		stall time.Duration
		body  string // an unread body would hide the disconnection from the server
	}{{time.Second, ""}, {time.Minute, ""}, {time.Second, "{}"}} {
		atEachStep(t, c.stall.String()+c.body, func(t *testing.T, commands int) (wasPaused bool) {
			synctest.Test(t, func(t *testing.T) {
				r := newHostRace(t)
				abandoned := r.begin(deleteHost+" "+c.body, commands)
				wasPaused = abandoned.link.isHolding()
				abandoned.giveUp()
				time.AfterFunc(c.stall, abandoned.link.heal)
				time.Sleep(c.stall / 2)

				status, _ := r.client.do(t, deleteHost)
				if status == http.StatusServiceUnavailable { // the request cannot tell the old host from a new one
					status, _ = r.client.do(t, deleteHost)
				}
				require.Contains(t, []int{http.StatusNoContent, http.StatusNotFound}, status)
				r.client.must(t, createHost)
				r.publish()
				time.Sleep(2 * time.Minute)
				r.requireNewHost()
			})
			return wasPaused
		})
	}
}

// A client gives up on a slow deletion, and creates the host through the same process. The creation
// must wait, because the rest of the deletion would remove the client's new message.
func TestCreationWaitsForAbandonedDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newHostRace(t)
		for i := range 100 {
			r.client.must(t, fmt.Sprint("PUT /api/queues/v/old", i))
		}
		slow := serveInMemory(t, slowQueue{r.queue, 10 * time.Millisecond})
		abandoned := beginRequest(t, slow, deleteHost)
		time.Sleep(200 * time.Millisecond)
		require.Zero(t, abandoned.status, "the deletion must still be running")
		abandoned.giveUp()

		slow.must(t, createHost)
		r.publish()
		time.Sleep(time.Minute)
		r.requireNewHost()
	})
}

// A deletion waits for another one, whose client then creates the host again and publishes.
func TestWaitingDeletionSparesNewVhost(t *testing.T) {
	waited := 0
	for _, createsAgain := range []bool{false, true} {
		atEachStep(t, fmt.Sprint(createsAgain), func(t *testing.T, commands int) (wasPaused bool) {
			synctest.Test(t, func(t *testing.T) {
				r := newHostRace(t)
				first := r.begin(deleteHost, commands)
				wasPaused = first.link.isHolding()
				second := r.begin(deleteHost, math.MaxInt)
				isWaiting := second.status == 0
				first.resume()
				if createsAgain {
					r.client.must(t, createHost)
					r.publish()
				}
				time.Sleep(time.Minute)
				synctest.Wait()
				if createsAgain {
					r.requireNewHost()
				} else {
					require.ElementsMatch(t, []int{http.StatusNoContent, http.StatusNotFound}, []int{first.status, second.status})
				}
				if isWaiting {
					waited++
				}
			})
			return wasPaused
		})
	}
	assert.NotZero(t, waited)
}

// A deletion waits for another one in the same process, while a client of another process creates the
// host again and publishes.
func TestQueuedDeletionSparesNewVhost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newHostRace(t)
		const delay = 10 * time.Millisecond
		slow := serveInMemory(t, slowQueue{r.queue, delay})
		first := beginRequest(t, slow, deleteHost)
		time.Sleep(delay)
		second := beginRequest(t, slow, deleteHost)
		time.Sleep(delay / 2)
		for r.exists() {
			require.Zero(t, first.status, "the deletion ended, but the host exists")
			time.Sleep(delay)
		}
		r.client.must(t, createHost)
		r.publish()
		time.Sleep(time.Minute)
		synctest.Wait()
		r.requireNewHost()
		assert.Equal(t, http.StatusNoContent, first.status)
		assert.Equal(t, http.StatusServiceUnavailable, second.status)
		slow.must(t, deleteHost)
	})
}

// A queue's declaration stalls while its host is deleted, makes some progress, and finishes after
// another client has created the host and that queue again.
func TestLateDeclarationSparesNewVhost(t *testing.T) {
	testflags.OnlySlow(t)
	atEachStep(t, "declaration", func(t *testing.T, commands int) (wasPaused bool) {
		for progress := range 6 {
			synctest.Test(t, func(t *testing.T) {
				r := newHostRace(t)
				r.client.must(t, "DELETE /api/queues/v/q")
				declaration := r.begin("PUT /api/queues/v/q", commands)
				wasPaused = declaration.link.isHolding()
				r.client.must(t, deleteHost)
				for range progress {
					declaration.advance()
				}
				r.client.must(t, createHost)
				r.publish()
				declaration.resume()
				time.Sleep(time.Minute)
				r.requireNewHost()
			})
		}
		return wasPaused
	})
}
