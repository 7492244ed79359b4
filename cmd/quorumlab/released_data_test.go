package main

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	paho "github.com/eclipse/paho.mqtt.golang"
	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// TestReleasedDataDirectories opens data directories written by earlier releases, and checks
// that all their contents are intact. Each directory holds three servers, and each server has
// a snapshot followed by a log.
func TestReleasedDataDirectories(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range []string{"raft", "paxos"} {
		t.Run("0.2/"+protocol, func(t *testing.T) {
			t.Parallel()
			p := serveDataDir(t, unpack(t, filepath.Join(released, protocol+"-data.tar.gz")), protocol)
			checkContentsOf02(t, p)
			p.stop()
		})
		t.Run("0.3/"+protocol, func(t *testing.T) {
			t.Parallel()
			dir := unpackDataDir(t, release03, protocol, 0)
			p := serveDataDir(t, dir, protocol)
			p.dial().declare("orders", releasedQueues["orders"]) // once this returns, the server has applied its log
			_, definitions := p.request("GET", "/api/definitions", "")
			requireKept(t, filepath.Join(dir, "definitions.json"), asExportedBy03(t, definitions))
			checkContentsOf03(t, p)
			p.stop()
		})
		t.Run("0.4/"+protocol, func(t *testing.T) {
			t.Parallel()
			checkDataDirWithIDs(t, release04, protocol, 2)
		})
		t.Run("0.5/"+protocol, func(t *testing.T) {
			t.Parallel()
			checkDataDirWithIDs(t, release05, protocol, 3)
		})
		t.Run("0.15/"+protocol, func(t *testing.T) {
			t.Parallel()
			checkDataDirWithIDs(t, release015, protocol, 3)
		})
		t.Run("0.16/"+protocol, func(t *testing.T) {
			t.Parallel()
			checkDataDirWithIDs(t, release016, protocol, 4)
		})
		t.Run("0.3/"+protocol+" an hour later", func(t *testing.T) {
			t.Parallel()
			p := serveDataDir(t, unpackDataDir(t, release03, protocol, time.Hour), protocol)
			k := p.dialKafka()
			k.checkTransactionTimedOut()
			k.checkTopics()
			assert.Empty(t, p.dial().bodies("limited"))
			p.stop()
		})
	}
}

// checkDataDirWithIDs checks a data directory's contents, and also that the cluster and its
// topics keep their IDs.
func checkDataDirWithIDs(t *testing.T, files, protocol string, format int) {
	dir := unpackDataDir(t, files, protocol, 0)
	var before, after dataManifest
	readJSON(t, filepath.Join(dir, protocol, dataFile), &before)
	require.Equal(t, format, before.Format)
	require.NotEmpty(t, before.ID)

	p := serveDataDir(t, dir, protocol)
	p.dial().declare("orders", releasedQueues["orders"]) // once this returns, the server has applied its log
	_, definitions := p.request("GET", "/api/definitions", "")
	requireKept(t, filepath.Join(dir, "definitions.json"), json.RawMessage(definitions))
	requireKept(t, filepath.Join(dir, "topics.json"), p.dialKafka().topicIDs())
	checkContentsOf04(t, p)
	p.stop()
	readJSON(t, filepath.Join(dir, protocol, dataFile), &after)
	assert.Equal(t, dataManifest{currentFormat, before.ID}, after)
}

// dataManifest holds the fields of a data directory's manifest that these tests check.
type dataManifest struct {
	Format int
	ID     string
}

// serveDataDir starts the servers and then restarts them, so that the checks also cover the
// data that the first start migrated.
func serveDataDir(t *testing.T, dir, protocol string) *serveProcess {
	arguments := []string{"--protocol", protocol, "--dir", filepath.Join(dir, protocol)}
	p := startServe(t, currentProgram(t), arguments...)
	p.await("The queue is ready")
	p.stop()
	return startServe(t, currentProgram(t), arguments...)
}

// unpackDataDir unpacks a data directory, and adjusts its clock files so that the servers
// appear to have been down for the given time. Otherwise, the downtime would include all the
// time since the release, and transactions and offsets would have expired.
func unpackDataDir(t *testing.T, files, protocol string, downtime time.Duration) string {
	dir := unpack(t, filepath.Join(files, protocol+"-data.tar.gz"))
	var stopped int64
	readJSON(t, filepath.Join(dir, "stopped"), &stopped)
	shift := time.Now().Add(-downtime).UnixNano() - stopped
	for _, server := range []string{"1", "2", "3"} {
		shiftClock(t, filepath.Join(dir, protocol, server, "clock"), shift)
	}
	return dir
}

// shiftClock shifts the time in a clock file. It preserves the file's format, which may not
// include a checksum; see mq/broker/clock_file.go.
func shiftClock(t *testing.T, path string, shift int64) {
	lines := linesOf(t, path)
	var zero int64
	require.NoError(t, json.Unmarshal([]byte(lines[0]), &zero))
	lines[0] = fmt.Sprintln(zero + shift)
	if len(lines) > 1 {
		lines[1] = fmt.Sprintf("%08x\n", crc32.ChecksumIEEE([]byte(lines[0])))
	}
	writeLines(t, path, lines...)
}

var (
	releasedExchanges = map[string]string{"shop": "topic", "front": "direct", "dead": "fanout", "docs": "headers"}
	releasedQueues    = map[string]amqp091.Table{
		"orders":       {"x-dead-letter-exchange": "dead"},
		"dead-letters": nil,
		"urgent":       {"x-max-priority": 5},
		"jobs":         {"x-queue-type": "quorum", "x-delivery-limit": 3},
		"bulk":         {"x-max-length": 2},
		"sensors":      nil,
	}
	limitedArguments = amqp091.Table{
		"x-message-ttl": 30 * 60_000, "x-expires": 24 * 3_600_000, "x-single-active-consumer": true,
		"x-max-length-bytes": 1000, "x-overflow": "reject-publish",
	}
)

// checkContentsOf04 checks the data written by writeContentsOf04.
func checkContentsOf04(t *testing.T, p *serveProcess) {
	checkContentsOf03(t, p)
	p.dialKafka().checkCompacted()
}

// checkContentsOf03 checks the data written by writeContentsOf03.
func checkContentsOf03(t *testing.T, p *serveProcess) {
	checkContentsOf02(t, p)
	c := p.dial()
	c.declare("limited", limitedArguments)
	assert.Equal(t, []string{"expires in half an hour"}, c.bodies("limited"))
	checkBacklog(t, c.bodies("backlog"))
	for _, name := range []string{"copy-1", "copy-2"} {
		assert.True(t, slices.Equal([]string{padded(1, 100_000), padded(2, 100_000)}, c.bodies(name)), name)
	}

	branch := p.dialHost("branch")
	branch.publish("amq.direct", "local", "branch 3", nil)
	assert.Equal(t, []string{"branch 1", "branch 2", "branch 3"}, branch.bodies("orders"))

	k := p.dialKafka()
	k.checkTopics()
	k.finishTransaction()
	c.publish("amq.direct", "mirror", "from AMQP", nil)
	assert.Equal(t, []string{"from AMQP"}, k.values("mirror", readCommitted))
}

func checkBacklog(t *testing.T, bodies []string) {
	require.Equal(t, backlogLength, len(bodies))
	for n, body := range bodies {
		require.True(t, body == padded(n, 10_000), "message %d is %.20s, with %d bytes", n, body, len(body))
	}
}

// checkContentsOf02 checks the subset of the data that release 0.2's directories also contain.
func checkContentsOf02(t *testing.T, p *serveProcess) {
	c := p.dial()
	checkReleasedDeclarations(t, c)
	checkReleasedMessages(t, c)
	checkReleasedBindings(t, c)
	checkReleasedMQTT(t, c, p.address("MQTT"))
}

// checkReleasedDeclarations declares each exchange and queue twice. The passive declaration
// fails if the object is missing, and the regular one fails if its type or arguments differ.
func checkReleasedDeclarations(t *testing.T, c amqpClient) {
	for name, kind := range releasedExchanges {
		require.NoError(t, c.ExchangeDeclarePassive(name, kind, true, false, false, false, nil), name)
		require.NoError(t, c.ExchangeDeclare(name, kind, true, false, false, false, nil), name)
	}
	for name, arguments := range releasedQueues {
		_, err := c.QueueDeclarePassive(name, true, false, false, false, nil)
		require.NoError(t, err, name)
		c.declare(name, arguments)
	}
}

func checkReleasedMessages(t *testing.T, c amqpClient) {
	orders := c.drain("orders") // 25 messages come from the snapshot, and 25 from the log
	require.Len(t, orders, 50)
	for i, d := range orders {
		n := i + 1
		assert.Equal(t,
			[]any{fmt.Sprint("order ", n), fmt.Sprint("id-", n), amqp091.Table{"n": int32(n)}, amqp091.Persistent, "text/plain", "shop", "order.new", false},
			[]any{string(d.Body), d.MessageId, d.Headers, d.DeliveryMode, d.ContentType, d.Exchange, d.RoutingKey, d.Redelivered})
	}

	dead := c.drain("dead-letters")
	require.Len(t, dead, 1)
	death := dead[0].Headers["x-death"].([]any)[0].(amqp091.Table)
	assert.Equal(t, []any{"rejected", "orders", "rejected", int64(1)}, []any{string(dead[0].Body), death["queue"], death["reason"], death["count"]})

	jobs := c.drain("jobs")
	require.Len(t, jobs, 1)
	assert.Equal(t, []any{"job", true, "pdf"}, []any{string(jobs[0].Body), jobs[0].Redelivered, jobs[0].Headers["kind"]})
	assert.EqualValues(t, 1, jobs[0].Headers["x-delivery-count"])

	assert.Equal(t, []string{padded(448, 10_000), padded(449, 10_000)}, c.bodies("bulk"))
	assert.Equal(t, []string{"priority 5", "priority 3", "priority 1"}, c.bodies("urgent"))
	assert.Equal(t, []string{"21.5"}, c.bodies("sensors"))
}

func checkReleasedBindings(t *testing.T, c amqpClient) {
	c.publish("front", "order.web", "through two exchanges", nil)
	assert.Equal(t, []string{"through two exchanges"}, c.bodies("orders"))
	c.publish("docs", "", "text", amqp091.Table{"kind": "txt"})
	c.publish("docs", "", "pdf", amqp091.Table{"kind": "pdf"})
	assert.Equal(t, []string{"pdf"}, c.bodies("jobs"))
	c.publish("dead", "", "dead", nil)
	assert.Equal(t, []string{"dead"}, c.bodies("dead-letters"))
}

func checkReleasedMQTT(t *testing.T, c amqpClient, address string) {
	visitor := connectMQTT(t, address, "visitor", false)
	defer visitor.Disconnect(0)
	assert.False(t, visitor.resumed)
	visitor.finish(visitor.Subscribe("home/#", 2, nil))
	assert.Equal(t, "home/kitchen/temperature 21.5 qos=1 retained=true", visitor.next())
	visitor.finish(visitor.Publish("home/hall/temperature", 1, false, "19"))
	assert.Equal(t, []string{"19"}, c.bodies("sensors"))
	visitor.finish(visitor.Publish("commands/c", 2, false, "three"))

	device := connectMQTT(t, address, "device-1", true)
	defer device.Disconnect(0)
	require.True(t, device.resumed)
	assert.Equal(t, "commands/a one qos=1 retained=false", device.next())
	assert.Equal(t, "commands/b two qos=2 retained=false", device.next())
	assert.Equal(t, "commands/c three qos=2 retained=false", device.next())
}

// mqttClient is an MQTT 3.1.1 connection.
type mqttClient struct {
	paho.Client
	t        *testing.T
	resumed  bool // whether the server resumed an existing session
	messages chan string
}

func connectMQTT(t *testing.T, address, id string, persistent bool) *mqttClient {
	c := &mqttClient{t: t, messages: make(chan string, 10)}
	options := paho.NewClientOptions().AddBroker("tcp://" + address).SetProtocolVersion(4).SetClientID(id).SetCleanSession(!persistent)
	options.SetDefaultPublishHandler(func(_ paho.Client, m paho.Message) {
		c.messages <- fmt.Sprintf("%s %s qos=%d retained=%t", m.Topic(), m.Payload(), m.Qos(), m.Retained())
	})
	c.Client = paho.NewClient(options)
	token := c.Connect()
	c.finish(token)
	c.resumed = token.(*paho.ConnectToken).SessionPresent()
	return c
}

func (c *mqttClient) finish(token paho.Token) {
	require.True(c.t, token.WaitTimeout(serveTimeout))
	require.NoError(c.t, token.Error())
}

// next waits for the next message and returns a description of it.
func (c *mqttClient) next() string {
	select {
	case m := <-c.messages:
		return m
	case <-time.After(serveTimeout):
		return "nothing"
	}
}

// unpack extracts a .tar.gz file into a temporary directory, and returns that directory.
func unpack(t *testing.T, path string) string {
	file, err := os.Open(path)
	require.NoError(t, err)
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	require.NoError(t, err)
	dir := t.TempDir()
	for archive := tar.NewReader(unzipped); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return dir
		}
		require.NoError(t, err)
		if header.Typeflag == tar.TypeReg {
			content, err := io.ReadAll(archive)
			require.NoError(t, err)
			path := filepath.Join(dir, header.Name)
			require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
			require.NoError(t, os.WriteFile(path, content, 0o600))
		}
	}
}

// asExportedBy03 removes the two bindings that release 0.3 stored but omitted from its export.
func asExportedBy03(t *testing.T, definitions string) map[string]any {
	var all map[string]any
	require.NoError(t, json.Unmarshal([]byte(definitions), &all))
	bindings := all["bindings"].([]any)
	kept := slices.DeleteFunc(slices.Clone(bindings), func(item any) bool {
		b := item.(map[string]any)
		return b["source"] == "mqtt" || b["destination"] == "kafka:mirror"
	})
	require.Len(t, kept, len(bindings)-2)
	all["bindings"] = kept
	return all
}
