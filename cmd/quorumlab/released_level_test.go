package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// A server of release 0.15 would reject the commands of upgrade.Release016 as malformed, and its
// replica would silently diverge. They must therefore be used only after the last server is upgraded.
func TestNewCommandsWaitForUpgrade(t *testing.T) {
	testflags.OnlySlow(t)
	old, current := buildRelease(t, "0.15"), currentProgram(t)
	for _, protocol := range []string{"raft", "paxos"} {
		t.Run(protocol, func(t *testing.T) { testNewCommands(t, old, current, protocol) })
	}
}

func testNewCommands(t *testing.T, old, current, protocol string) {
	dir, addresses, running := t.TempDir(), freeAddresses(t, 3), map[int]*serveProcess{}
	start := func(id int, program string) {
		if p := running[id]; p != nil {
			p.stop()
		}
		running[id] = startServe(t, program,
			"--protocol", protocol, "--dir", filepath.Join(dir, fmt.Sprint(id)), "--id", fmt.Sprint(id), "--peers", peersFlag(addresses))
	}
	for id := range addresses {
		start(id, old)
	}
	client := running[1].dial()
	client.declare("unlimited", nil)
	client.declare("full", amqp091.Table{"x-max-length": 1, "x-overflow": "reject-publish"})
	for _, queue := range []string{"unlimited", "full"} {
		require.NoError(t, client.QueueBind(queue, "", "amq.fanout", false, nil))
		require.NoError(t, client.QueueBind(queue, "#", "mqtt", false, nil))
	}
	client.publish("amq.fanout", "", "first", nil)
	client.publishRejected("rejected by 0.15")
	stored := map[string]string{
		"mqtt-retained/expired":   `{"properties":null,"payload":null,"expires":"0002-01-01T00:00:00Z"}` + "\x00old",
		"mqtt-retained/from-0.14": `{"properties":null,"payload":"b2xk"}`,
	}
	for name, value := range stored {
		set := mq.SetValue{Name: name, Value: []byte(value)}
		require.NoError(t, set.Result(applyCommand(t, addresses, set)))
	}

	for _, id := range []int{1, 2} {
		start(id, current)
		device := connectMQTT(t, running[id].address("MQTT"), "device", false)
		device.finish(device.Publish("t", 0, false, "QoS 0 in a mixed cluster"))
		device.finish(device.Subscribe("unused", 0, nil)) // waits for the publish
		device.Disconnect(1000)
		running[id].dial().publishRejected("rejected in a mixed cluster")
		require.Equal(t, stored, retainedValues(t, addresses))
	}

	start(3, current)
	running[1].await("the upgrade is complete")
	running[1].dial().publishRejected("rejected after the upgrade")
	device := connectMQTT(t, running[1].address("MQTT"), "device", false)
	device.finish(device.Publish("t", 0, false, "QoS 0 after the upgrade"))
	device.finish(device.Subscribe("unused", 0, nil))
	device.Disconnect(1000)
	swept := map[string]string{"mqtt-retained/from-0.14": `{"properties":null,"payload":null}` + "\x00old"}
	for deadline := time.Now().Add(serveTimeout); !maps.Equal(swept, retainedValues(t, addresses)); time.Sleep(200 * time.Millisecond) {
		require.True(t, time.Now().Before(deadline), "no server has swept the retained messages")
	}

	for id := range addresses { // the log, with commands of both releases, must replay to the same state
		start(id, current)
		running[id].address("AMQP")
	}
	require.Equal(t, swept, retainedValues(t, addresses))
	client = running[3].dial()
	require.Equal(t, []string{"first", "rejected after the upgrade", "QoS 0 after the upgrade"}, client.bodies("unlimited"))
	require.Equal(t, []string{"first"}, client.bodies("full"))
}

// publishRejected publishes a message to amq.fanout, and waits for a nack.
func (c amqpClient) publishRejected(body string) {
	c.t.Helper()
	confirm, err := c.PublishWithDeferredConfirm("amq.fanout", "", false, false, amqp091.Publishing{Body: []byte(body)})
	require.NoError(c.t, err)
	require.False(c.t, confirm.Wait())
	require.False(c.t, c.IsClosed())
}

// retainedValues returns the stored retained messages by name, including those that have expired.
func retainedValues(t *testing.T, addresses map[int]string) map[string]string {
	find := mq.FindValues{Filter: "mqtt-retained/#"}
	found, err := find.Result(applyCommand(t, addresses, find))
	require.NoError(t, err)
	values := make(map[string]string)
	for _, v := range found.Values {
		values[v.Name] = string(v.Value)
	}
	return values
}

// applyCommand sends a command to the servers' peer addresses, and returns its response.
func applyCommand(t *testing.T, addresses map[int]string, command mq.Command) []byte {
	peers := make(map[node.ID]string)
	for id, address := range addresses {
		peers[node.ID(id)] = address
	}
	sender := &commandSender{command: command}
	client, err := host.Start(host.Config{ID: 5000, Peers: peers, Handler: func(env node.Env) node.Handler {
		sender.env = env
		sender.session = mq.NewSession(env, mq.ClientConfig{Servers: slices.Sorted(maps.Keys(peers))}, 0)
		return sender
	}})
	require.NoError(t, err)
	defer client.Stop()
	select {
	case <-client.Done():
	case <-time.After(serveTimeout):
		require.FailNow(t, "no response", "%T", command)
	}
	return sender.response
}

// commandSender sends one command, and exits when it has the response.
type commandSender struct {
	env      node.Env
	session  *mq.Session
	command  mq.Command
	response []byte
}

func (s *commandSender) Start()                  { s.session.Ask(s.command) }
func (s *commandSender) Timeout(node.Timer)      { s.session.Timeout() }
func (s *commandSender) Synced(node.Sync, error) {}

func (s *commandSender) Receive(from node.ID, m node.Message) {
	reply, ok := m.(rsm.Reply)
	if !ok {
		return
	}
	if response, ok := s.session.Receive(from, reply); ok {
		s.response = slices.Clone(response)
		s.env.Exit(nil)
	}
}
