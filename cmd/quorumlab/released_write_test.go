package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

// This file fills a queue with the data that released_data_test.go expects.

var releasedProgram = flag.String("released", "", "use this released `PROGRAM` to write data directories to internal/released/testdata/new")

// TestWriteDataFolders is run when making a release. For each protocol, it saves a data
// directory with its exported definitions, its topic IDs, and the time at which the servers stopped.
// It also saves the cluster of released_joined_test.go.
func TestWriteDataFolders(t *testing.T) {
	if *releasedProgram == "" {
		t.Skip("needs -released")
	}
	require.NoError(t, os.MkdirAll(filepath.Join(released, "new"), 0o755))
	for _, protocol := range []string{"raft", "paxos"} {
		dir := t.TempDir()
		p := startServe(t, *releasedProgram, "--protocol", protocol, "--dir", filepath.Join(dir, protocol))
		writeContentsOf04(t, p)
		topics, err := json.Marshal(p.dialKafka().topicIDs())
		require.NoError(t, err)
		_, definitions := p.request("GET", "/api/definitions", "")
		p.stop()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "topics.json"), topics, 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "definitions.json"), []byte(definitions), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "stopped"), fmt.Appendln(nil, time.Now().UnixNano()), 0o600))
		pack(t, dir, filepath.Join(released, "new", protocol+"-data.tar.gz"))
		pack(t, writeJoinedCluster(t, *releasedProgram, protocol), filepath.Join(released, "new", protocol+"-joined.tar.gz"))
	}
}

// backlogLength is the number of 10 KB messages in a backlog, which is enough to trigger a
// snapshot.
const backlogLength = 250

// padded returns n padded to length with dots, which compress well in an archive.
func padded(n, length int) string {
	return fmt.Sprintf("%04d", n) + strings.Repeat(".", length-4)
}

// writeContentsOf04 adds compacted topics to the contents of release 0.3.
func writeContentsOf04(t *testing.T, p *serveProcess) {
	k := p.dialKafka()
	k.writeCompacted(compactedInSnapshot)
	writeContentsOf03(t, p)
	k.writeCompacted(compactedInLog)
}

// writeContentsOf03 writes every kind of data, both to the snapshot and to the log that follows it.
func writeContentsOf03(t *testing.T, p *serveProcess) {
	c, k := p.dial(), p.dialKafka()
	writeDeclarations(t, c)
	writeMessages(t, c)
	writeMQTT(t, p.address("MQTT"))
	status, answer := p.request("PUT", "/api/vhosts/branch", "")
	require.Equal(t, http.StatusCreated, status, answer)
	branch := p.dialHost("branch")
	branch.declare("orders", nil)
	require.NoError(t, branch.QueueBind("orders", "local", "amq.direct", false, nil))
	branch.publish("amq.direct", "local", "branch 1", nil)
	open := k.writeTopics()
	require.NoError(t, c.QueueBind("kafka:mirror", "mirror", "amq.direct", false, nil))

	c.declare("limited", limitedArguments)
	c.publish("", "limited", "expires in half an hour", nil)
	for _, name := range []string{"copy-1", "copy-2"} {
		c.declare(name, nil)
		require.NoError(t, c.QueueBind(name, "", "amq.fanout", false, nil))
	}
	c.publish("amq.fanout", "", padded(1, 100_000), nil) // large enough that the queues share one copy
	c.declare("backlog", nil)
	for n := range backlogLength {
		c.publish("", "backlog", padded(n, 10_000), nil)
	}
	for n := range 450 {
		c.publish("", "bulk", padded(n, 10_000), nil)
	}

	writeOrders(c, 26, 50)
	branch.publish("amq.direct", "local", "branch 2", nil)
	c.publish("amq.fanout", "", padded(2, 100_000), nil)
	k.extendTopics(open)
}

func writeDeclarations(t *testing.T, c amqpClient) {
	for name, kind := range releasedExchanges {
		require.NoError(t, c.ExchangeDeclare(name, kind, true, false, false, false, nil))
	}
	for name, arguments := range releasedQueues {
		c.declare(name, arguments)
	}
	require.NoError(t, c.ExchangeBind("shop", "order.web", "front", false, nil))
	require.NoError(t, c.QueueBind("orders", "order.*", "shop", false, nil))
	require.NoError(t, c.QueueBind("dead-letters", "", "dead", false, nil))
	require.NoError(t, c.QueueBind("jobs", "", "docs", false, amqp091.Table{"kind": "pdf"}))
	require.NoError(t, c.QueueBind("sensors", "home/+/temperature", "mqtt", false, nil))
}

func writeMessages(t *testing.T, c amqpClient) {
	reject := func(queue string, requeue bool) {
		d, ok, err := c.Get(queue, false)
		require.NoError(t, err)
		require.True(t, ok)
		require.NoError(t, d.Reject(requeue))
	}
	c.publish("", "orders", "rejected", nil)
	reject("orders", false)
	c.publish("docs", "", "job", amqp091.Table{"kind": "pdf"})
	reject("jobs", true)
	for _, priority := range []uint8{3, 1, 5} {
		c.send("", "urgent", amqp091.Publishing{Body: fmt.Append(nil, "priority ", priority), Priority: priority})
	}
	writeOrders(c, 1, 25)
}

func writeOrders(c amqpClient, first, last int) {
	for n := first; n <= last; n++ {
		c.send("shop", "order.new", amqp091.Publishing{
			Body: fmt.Append(nil, "order ", n), MessageId: fmt.Sprint("id-", n), Headers: amqp091.Table{"n": int32(n)},
			DeliveryMode: amqp091.Persistent, ContentType: "text/plain",
		})
	}
}

func writeMQTT(t *testing.T, address string) {
	device := connectMQTT(t, address, "device-1", true)
	device.finish(device.Subscribe("commands/#", 2, nil))
	device.Disconnect(1000)
	visitor := connectMQTT(t, address, "visitor", false)
	visitor.finish(visitor.Publish("home/kitchen/temperature", 1, true, "21.5"))
	visitor.finish(visitor.Publish("commands/a", 1, false, "one"))
	visitor.finish(visitor.Publish("commands/b", 2, false, "two"))
	visitor.Disconnect(1000)
}

// pack writes the files in dir to a .tar.gz archive.
func pack(t *testing.T, dir, path string) {
	var packed bytes.Buffer
	zipped, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	require.NoError(t, err)
	archive := tar.NewWriter(zipped)
	require.NoError(t, archive.AddFS(os.DirFS(dir)))
	require.NoError(t, archive.Close())
	require.NoError(t, zipped.Close())
	require.NoError(t, os.WriteFile(path, packed.Bytes(), 0o644))
}
