package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/host"
	"quorumlab/internal/server/upgrade"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Identity is what all servers of a cluster have in common.
type Identity struct {
	Cluster, Protocol string
	Highest           node.ID // the highest ID of a member; zero from older releases
}

// identify asks a server for its identity.
type identify struct{}

// identity is the answer.
type identity struct {
	Cluster, Protocol string
	Highest           node.ID
	Testimony         *testimony
}

// Identify asks servers for the identity of their cluster, until one answers.
func Identify(ctx context.Context, client node.ID, servers map[node.ID]string, tls *tls.Config) (Identity, error) {
	found, err := queryIdentity(ctx, host.Config{ID: client, Peers: servers, TLS: tls})
	return Identity{found.Cluster, found.Protocol, found.Highest}, err
}

func queryIdentity(ctx context.Context, c host.Config) (found identity, err error) {
	err = administer(ctx, c, "", identify{}, func(_ node.ID, response node.Message) (done bool, err error) {
		found, done = response.(identity)
		return done, nil
	})
	return found, err
}

// maxRejections is how often Join tries again. A change may be refused because another one has
// not ended.
const maxRejections = 10

// Join makes the given servers the members of the cluster. The new one has to run, and its ID
// must be higher than those of all earlier ones. A leader that is not among them hands over first.
// Join may be repeated.
func Join(ctx context.Context, client, added node.ID, servers map[node.ID]string, tls *tls.Config) error {
	newcomer, err := queryIdentity(ctx, host.Config{ID: client, Peers: map[node.ID]string{added: servers[added]}, TLS: tls})
	if err != nil {
		return err
	}
	c := host.Config{ID: client, Peers: maps.Clone(servers), TLS: tls}
	delete(c.Peers, added)
	if err := checkRemovals(ctx, c, added); err != nil {
		return err
	}
	// The servers of another cluster ignore a request with this greeting.
	introduction := greeting{Cluster: newcomer.Cluster, Protocol: newcomer.Protocol, Release: upgrade.Current, Empty: true}
	introduction.Format = upgrade.Current
	c.Peers = servers
	rejections := 0
	transfer := transferWatch{servers: servers, responses: make(map[node.ID]int)}
	change := rsm.ChangeMembership{ID: uint64(added), Servers: slices.Sorted(maps.Keys(servers))}
	return administer(ctx, c, introduction.String(), change, func(from node.ID, response node.Message) (done bool, err error) {
		reply, _ := response.(rsm.AdminReply)
		if reply.Status == rsm.Refused {
			rejections++
			if rejections == maxRejections {
				return false, fmt.Errorf("the cluster refuses server %d: %s", added, reply.Reason)
			}
		}
		return reply.ID == change.ID && reply.Status == rsm.OK, transfer.check(from, reply)
	})
}

// transferTimeout is how long Join waits for a leader that is to be removed. It allows for several attempts.
const transferTimeout = 15 * time.Second

// transferWatch notices a leader that is to be removed and doesn't hand over. Followers of older releases
// don't ask it to (removal.go).
type transferWatch struct {
	servers   map[node.ID]string // the future members
	responses map[node.ID]int    // how many answers of each server in a row have named another leader than those
}

// check returns an error if a server has followed such a leader for too long.
func (w transferWatch) check(from node.ID, reply rsm.AdminReply) error {
	if reply.Leader == 0 || w.servers[reply.Leader] != "" {
		delete(w.responses, from)
		return nil
	}
	w.responses[from]++
	if w.responses[from] < int(transferTimeout/adminRetryInterval) {
		return nil
	}
	return fmt.Errorf("server %d still follows the leader %d, which is not in --peers; "+
		"start all servers in --peers, stop server %[2]d, and try again", from, reply.Leader)
}

// checkRemovals returns an error if the servers that remain are too few. An operator who has forgotten
// some addresses would otherwise remove half of the cluster.
func checkRemovals(ctx context.Context, remaining host.Config, added node.ID) error {
	found, err := queryIdentity(ctx, remaining)
	if err != nil || found.Testimony == nil || slices.Contains(found.Testimony.Members, added) {
		return err
	}
	members := slices.Compact(slices.Sorted(slices.Values(found.Testimony.Members)))
	removed := slices.DeleteFunc(slices.Clone(members), func(id node.ID) bool { return remaining.Peers[id] != "" })
	if len(removed) > 1 && 2*len(removed) >= len(members) {
		return fmt.Errorf("this would remove the servers %v of %v; add those that still exist to --peers", removed, members)
	}
	return nil
}

// administer sends a message to all servers, again and again, until check accepts an answer or
// returns an error.
func administer(ctx context.Context, c host.Config, greeting string, m node.Message, check responseCheck) error {
	c.Messages = messages
	c.Handler = func(env node.Env) node.Handler {
		setGreeting(env, greeting)
		return &administrator{env: env, servers: slices.Sorted(maps.Keys(c.Peers)), message: m, check: check}
	}
	client, err := host.Start(c)
	if err != nil {
		return err
	}
	select {
	case <-client.Done():
	case <-ctx.Done():
		return errors.Join(ctx.Err(), client.Stop())
	}
	if err := client.Err(); !errors.Is(err, errDone) {
		return err
	}
	return nil
}

// responseCheck reports whether an answer is the one that the administrator waits for.
type responseCheck func(from node.ID, response node.Message) (done bool, err error)

// administrator is the handler of a client that wants one answer.
type administrator struct {
	env     node.Env
	servers []node.ID
	message node.Message
	check   responseCheck
}

var errDone = errors.New("done")

// adminRetryInterval is the time between two attempts.
const adminRetryInterval = 500 * time.Millisecond

// Start waits for the connections.
func (a *administrator) Start() { a.env.SetTimer(retryTimer, redirectDelay) }

func (a *administrator) Receive(from node.ID, response node.Message) {
	done, err := a.check(from, response)
	if done {
		err = errDone
	}
	if err != nil {
		a.env.Exit(err)
	}
}

func (a *administrator) Timeout(node.Timer) {
	for _, id := range a.servers {
		a.env.Send(id, a.message)
	}
	a.env.SetTimer(retryTimer, adminRetryInterval)
}

func (a *administrator) Synced(node.Sync, error) {}
