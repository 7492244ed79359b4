package mqtt

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/internal/server/frontend"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// To detect failed servers, each gateway holds the lease on a message that contains its ID. When
// the gateway expires, the message is dead-lettered to the endedGateways queue. Whichever server
// receives the message closes that gateway's sessions and takes over their timers.

const (
	endedGateways = "mqtt-ended"
	retryDelay    = time.Second
	maxRecoveries = 100 // maximum number of sessions to close concurrently
)

// recoverOthers enrols this server in failure detection. It leases a message that is dead-lettered
// if the server's gateway expires, and starts watching for such messages from other servers.
func (g *gateway) recoverOthers() error {
	own, holder := fmt.Sprintf("mqtt-alive/%d", g.ID), g.ID.Consumer(0)
	p := pipeline{gateway: g}
	p.do(must(mq.DeclareQueue{Queue: endedGateways, Options: mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit}}))
	p.do(must(mq.DeclareQueue{Queue: own, Options: mq.QueueOptions{
		DeliveryLimit: 1, DeadLetterExchange: mq.DefaultExchange, DeadLetterKey: endedGateways, Owner: holder,
	}}))
	var held mq.Received
	renew := func() error { // replace the message periodically, because a lease cannot outlast mq.MaxLease
		old := held.Deliveries
		p.do(must(mq.Publish{Key: own, Messages: [][]byte{fmt.Append(nil, g.ID)}}),
			query(mq.Receive{Queue: own, Consumer: holder, Max: 1, Lease: mq.MaxLease}, &held))
		for _, d := range old {
			p.do(must(mq.Acknowledge{Queue: own, Consumer: holder, Leases: []mq.Lease{d.Lease}}))
		}
		return p.wait()
	}
	if err := renew(); err != nil {
		return err
	}
	g.queueClock.set(held.Now)
	go g.followQueueTime()
	go func() {
		for g.sleep(mq.MaxLease / 2) {
			if renew() != nil {
				g.expire()
			}
		}
	}()
	go g.watchEnded()
	go g.sweepRetained()
	return nil
}

func (g *gateway) watchEnded() {
	ready := make(chan struct{}, 1)
	defer g.Watch(endedGateways, func() { signal(ready) })()
	for {
		receive := mq.Receive{Queue: endedGateways, Consumer: g.ID.Consumer(0), Max: 1, Lease: mq.MaxLease}
		received, err := front.Ask(g, receive)
		if err != nil {
			g.expire()
			return
		}
		for _, d := range received.Deliveries {
			g.sweeps.request()                                 // take over the expiry of the retained messages that the gateway stored
			id, _ := strconv.ParseUint(string(d.Body), 10, 32) // an unrelated message matches no session
			for id != 0 && !g.recoverGateway(mq.GatewayID(id)) {
				if !g.sleep(retryDelay) {
					return
				}
			}
			// if this acknowledgement is lost, the recovery is just repeated
			g.Do(mq.Acknowledge{Queue: endedGateways, Consumer: receive.Consumer, Leases: []mq.Lease{d.Lease}}, ignore)
			signal(ready)
		}
		select {
		case <-ready:
		case <-g.Stopped:
			return
		}
	}
}

// recoverGateway closes the sessions of an expired gateway, and reports whether all of them were
// closed.
func (g *gateway) recoverGateway(ended mq.GatewayID) bool {
	var all sync.WaitGroup
	var left atomic.Bool
	running := make(chan struct{}, maxRecoveries)
	p := pipeline{gateway: g}
	err := p.findValues("mqtt-session/+", func(v mq.NamedValue) {
		var s state
		if json.Unmarshal(v.Value, &s) != nil || s.Gateway != ended || s.Client == "" {
			return
		}
		running <- struct{}{}
		all.Go(func() {
			if !g.closeSession(s.Client, ended) {
				left.Store(true)
			}
			<-running
		})
	})
	all.Wait()
	return err == nil && !left.Load()
}

// closeSession calls [session.close] if the session still belongs to the given gateway and has no
// connection. It returns false if the caller must retry.
func (g *gateway) closeSession(client string, owner mq.GatewayID) (done bool) {
	s := newSession(g, client)
	if !g.Register(background{s}) { // makes Shutdown wait for this work
		return false
	}
	defer g.Unregister(background{s})
	var lockErr error
	s.do(s.lock(&lockErr))
	exists, err := s.load()
	switch {
	case err != nil || !exists || s.Gateway != owner || owner == g.ID && s.Closed.IsZero():
		err = errors.Join(err, s.unlock())
	case lockErr != nil && !errors.Is(lockErr, mq.ErrUnknownQueue):
		return false // the session is locked by a reconnecting client, so check again later in case that attempt fails
	default:
		err = s.close()
	}
	g.report("cannot close a session", client, err)
	return err == nil
}

// background is a frontend.Connection that represents work on a session with no client connection.
type background struct{ session *session }

func (background) End(frontend.Reason) {}
func (background) SetBlocked(bool)     {}

// setTimer schedules a call to closeSession after d, replacing any existing timer for the client.
func (g *gateway) setTimer(client string, d time.Duration) {
	g.cancelTimer(client)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.timers == nil {
		return // the gateway has stopped
	}
	var timer *time.Timer
	timer = g.afterFunc(d, func() {
		g.mu.Lock()
		if g.timers[client] == timer {
			delete(g.timers, client)
		}
		g.mu.Unlock()
		for !g.closeSession(client, g.ID) && g.sleep(retryDelay) {
		}
	})
	g.timers[client] = timer
}

func (g *gateway) cancelTimer(client string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if timer := g.timers[client]; timer != nil {
		timer.Stop()
		delete(g.timers, client)
	}
}
