package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// This file writes and checks a cluster whose data directories contain the commands and fields that
// format 4 added. Each server has a separate process, because only such a cluster can be joined.

// In the saved cluster, server 4 has replaced server 3, and two later joins have not completed.
var joinedMembers = []int{1, 2, 4}

const (
	abandonedID    = 5 // the members have stored its claim
	abandonedToken = "abandoned"
	unfinishedID   = 6 // its manifest contains a token, but it has not claimed the ID
)

// The first two values are swept, and the third must survive a command with an outdated head.
const (
	expiredHead   = `{"properties":null,"payload":null,"expires":"0002-01-01T00:00:00Z"}` + "\x00"
	oldFormatHead = `{"properties":null,"payload":"b2xk"}`
	currentHead   = `{"properties":null,"payload":null}` + "\x00"
)

var (
	valuesBeforeSweep = map[string]string{
		"mqtt-retained/expired":   expiredHead + "old",
		"mqtt-retained/from-0.14": oldFormatHead,
		"mqtt-retained/renewed":   currentHead + "new",
	}
	valuesAfterSweep = map[string]string{
		"mqtt-retained/from-0.14": currentHead + "old",
		"mqtt-retained/renewed":   currentHead + "new",
	}
	sweepDeletion   = mq.ReplaceValue{Name: "mqtt-retained/expired", HeadSum: sha256.Sum256([]byte(expiredHead))}
	sweepConversion = mq.ReplaceValue{Name: "mqtt-retained/from-0.14", HeadSum: sha256.Sum256([]byte(oldFormatHead)), Value: []byte(currentHead + "old")}
	lateDeletion    = mq.ReplaceValue{Name: "mqtt-retained/renewed", HeadSum: sha256.Sum256([]byte(expiredHead))}
)

// writeJoinedCluster returns a directory that contains a data directory for each of joinedMembers,
// and for unfinishedID.
func writeJoinedCluster(t *testing.T, program, protocol string) string {
	c := newJoinedCluster(t, t.TempDir(), protocol)
	for id := 1; id <= 3; id++ {
		c.start(id, program, c.addressesOf(1, 2, 3))
	}
	c.running[3].address("AMQP")
	c.running[3].stop()
	require.NoError(t, os.RemoveAll(filepath.Join(c.dir, "3")))
	members := c.addressesOf(joinedMembers...)
	c.start(4, program, members, "--join")
	c.running[4].await("the join is complete")

	writeFullQueue(t, c.running[1].dial())
	for name, value := range valuesBeforeSweep {
		set := mq.SetValue{Name: name, Value: []byte(value)}
		require.NoError(t, set.Result(applyCommand(t, members, set)))
	}
	require.NoError(t, lateDeletion.Result(applyCommand(t, members, lateDeletion)))
	for _, id := range joinedMembers { // a server sweeps when it starts
		c.running[id].stop()
		c.start(id, program, members)
		c.running[id].address("AMQP")
	}
	for deadline := time.Now().Add(serveTimeout); !maps.Equal(valuesAfterSweep, retainedValues(t, members)); time.Sleep(200 * time.Millisecond) {
		require.True(t, time.Now().Before(deadline), "no server has swept the retained messages")
	}

	require.NoError(t, c.claim(abandonedID, abandonedToken))
	c.running[4].stop() // a claim needs every listed server, so the next join fails after writing its manifest
	c.start(unfinishedID, program, members, "--join")
	<-c.running[unfinishedID].ended
	require.Contains(t, c.running[unfinishedID].output(), "servers [4] are down")
	c.running[1].stop()
	c.running[2].stop()
	return c.dir
}

// writeFullQueue publishes a message that one of its two queues rejects.
func writeFullQueue(t *testing.T, c amqpClient) {
	c.declare("full", amqp091.Table{"x-max-length": 1, "x-overflow": "reject-publish"})
	c.declare("unlimited", nil)
	for _, queue := range []string{"full", "unlimited"} {
		require.NoError(t, c.QueueBind(queue, "", "amq.fanout", false, nil))
	}
	c.publish("amq.fanout", "", "accepted by both", nil)
	c.publishRejected("rejected by one")
}

func TestReleasedJoinedCluster(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range []string{"raft", "paxos"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			c := newJoinedCluster(t, unpack(t, filepath.Join(release016, protocol+"-joined.tar.gz")), protocol)
			members := c.addressesOf(joinedMembers...)
			for _, id := range joinedMembers {
				c.requireNewCommandsInLog(id)
				c.start(id, currentProgram(t), members, "--mqtt", "none") // a new sweep would hide a lost ReplaceValue
			}
			for _, id := range joinedMembers {
				c.lead(id) // the leader serves reads from its own replica of the queue
				assert.Equal(t, valuesAfterSweep, retainedValues(t, members), "server %d", id)
			}
			client := c.running[1].dial()
			assert.Equal(t, []string{"accepted by both"}, client.bodies("full"))
			assert.Equal(t, []string{"accepted by both", "rejected by one"}, client.bodies("unlimited"))

			require.ErrorContains(t, c.claim(abandonedID, "another attempt"), "server IDs up to 5 have been used")
			require.NoError(t, c.claim(abandonedID, abandonedToken))

			var unfinished struct{ Token string }
			readJSON(t, filepath.Join(c.dir, fmt.Sprint(unfinishedID), dataFile), &unfinished)
			require.NotEmpty(t, unfinished.Token)
			c.start(unfinishedID, currentProgram(t), members, "--join")
			c.running[unfinishedID].await("the join is complete")
			assert.NoError(t, c.claim(unfinishedID, unfinished.Token+"@"+c.addresses[unfinishedID]), "the join must use the saved token")
		})
	}
}

// joinedCluster is the cluster that writeJoinedCluster creates. It has no relays.
type joinedCluster struct{ *upgradedCluster }

func newJoinedCluster(t *testing.T, dir, protocol string) joinedCluster {
	return joinedCluster{&upgradedCluster{
		t: t, dir: dir, protocol: protocol, running: make(map[int]*serveProcess), addresses: freeAddresses(t, unfinishedID),
	}}
}

func (c joinedCluster) addressesOf(servers ...int) map[int]string {
	addresses := maps.Clone(c.addresses)
	maps.DeleteFunc(addresses, func(id int, _ string) bool { return !slices.Contains(servers, id) })
	return addresses
}

// claim asks joinedMembers to reserve an ID for the given token.
func (c joinedCluster) claim(added node.ID, token string) error {
	servers := make(map[node.ID]string)
	for _, id := range joinedMembers {
		servers[node.ID(id)] = c.addresses[id]
	}
	var manifest struct{ Cluster string }
	readJSON(c.t, filepath.Join(c.dir, "1", dataFile), &manifest)
	ctx, cancel := context.WithTimeout(c.t.Context(), serveTimeout)
	defer cancel()
	return broker.Claim(ctx, 6000, added, token, broker.Identity{Cluster: manifest.Cluster, Protocol: c.protocol}, servers, nil)
}

// requireNewCommandsInLog checks that a server must replay the new commands to reach its state,
// because its log contains them and it has no snapshot.
func (c joinedCluster) requireNewCommandsInLog(id int) {
	dir := filepath.Join(c.dir, fmt.Sprint(id), fmt.Sprint(id))
	require.NoFileExists(c.t, filepath.Join(dir, c.protocol+"-snapshot"))
	var log []byte
	for _, path := range releasedFiles(c.t, c.protocol+".*", dir) {
		log = append(log, textOf(c.t, path)...)
	}
	const stampBytes = 16 // see mq.Encode
	for _, command := range []mq.ReplaceValue{sweepDeletion, sweepConversion, lateDeletion} {
		require.True(c.t, bytes.Contains(log, mq.Encode(command)[stampBytes:]), "server %d has no command for %s", id, command.Name)
	}
	require.True(c.t, bytes.Contains(log, []byte("rejected by one")), "server %d has no rejected message", id)
}
