package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// This file writes and checks data directories with virtual hosts. Since release 0.17, the commands that
// change a host are stored together with conditions, so the log must contain those commands too.
// Release 0.18 also stored an ID for each new host, which later releases ignore.

// The names of the saved virtual hosts.
const (
	defaultHost    = "%2F" // "/", escaped for use in a URL
	hostInSnapshot = "in-snapshot"
	hostInLog      = "in-log"
	deletedHost    = "deleted"   // the snapshot contains it, and the log deletes it
	recreatedHost  = "recreated" // like deletedHost, but the log then creates an empty host with its name
)

// filledHosts lists the virtual hosts that keep their contents, which have the same names in each host.
var filledHosts = []string{defaultHost, hostInSnapshot, hostInLog}

var hostOrdersArguments = amqp091.Table{"x-dead-letter-exchange": "amq.fanout"}

// TestWriteDataFoldersWithHosts is run when making a release, together with TestWriteDataFolders.
func TestWriteDataFoldersWithHosts(t *testing.T) {
	if *releasedProgram == "" {
		t.Skip("needs -released")
	}
	files := filepath.Join(released, "new", "hosts")
	require.NoError(t, os.MkdirAll(files, 0o755))
	for _, protocol := range []string{"raft", "paxos"} {
		dir := t.TempDir()
		p := startServe(t, *releasedProgram, "--protocol", protocol, "--dir", filepath.Join(dir, protocol))
		writeHosts(t, p)
		_, definitions := p.request("GET", "/api/definitions", "")
		p.stop()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "definitions.json"), []byte(definitions), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "stopped"), fmt.Appendln(nil, time.Now().UnixNano()), 0o600))
		pack(t, dir, filepath.Join(files, protocol+"-data.tar.gz"))
	}
}

func writeHosts(t *testing.T, p *serveProcess) {
	changeHost := func(method, host string, wantStatus int) {
		status, response := p.request(method, "/api/vhosts/"+host, "")
		require.Equal(t, wantStatus, status, response)
	}
	fillHost(t, p, defaultHost)
	for _, host := range []string{hostInSnapshot, deletedHost, recreatedHost} {
		changeHost("PUT", host, http.StatusCreated)
		fillHost(t, p, host)
	}

	c := p.dial()
	c.declare("filler", amqp091.Table{"x-max-length": 1})
	for n := range 38 { // enough to trigger one snapshot on each server
		c.publish("", "filler", padded(n, 100_000), nil)
	}

	changeHost("PUT", hostInLog, http.StatusCreated)
	fillHost(t, p, hostInLog)
	changeHost("DELETE", deletedHost, http.StatusNoContent)
	changeHost("DELETE", recreatedHost, http.StatusNoContent)
	changeHost("PUT", recreatedHost, http.StatusCreated)
	for _, host := range filledHosts {
		p.dialHost(host).publish("", "orders", "second in "+host, nil)
	}
}

// fillHost declares a host's exchange, queues and bindings, and stores one message in each queue.
func fillHost(t *testing.T, p *serveProcess, host string) {
	c := p.dialHost(host)
	require.NoError(t, c.ExchangeDeclare("shop", "topic", true, false, false, false, nil))
	c.declare("orders", hostOrdersArguments)
	c.declare("dead-letters", nil)
	require.NoError(t, c.ExchangeBind("shop", "order.web", "amq.direct", false, nil))
	require.NoError(t, c.QueueBind("orders", "order.*", "shop", false, nil))
	require.NoError(t, c.QueueBind("dead-letters", "", "amq.fanout", false, nil))
	c.publish("", "orders", "rejected in "+host, nil)
	rejectOrder(t, c)
	c.publish("shop", "order.new", "first in "+host, amqp091.Table{"host": host})
}

// rejectOrder dead-letters the first message in the orders queue.
func rejectOrder(t *testing.T, c amqpClient) {
	d, ok, err := c.Get("orders", false)
	require.NoError(t, err)
	require.True(t, ok)
	require.NoError(t, d.Reject(false))
}

func TestReleasedVirtualHosts(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range []string{"raft", "paxos"} {
		t.Run("0.17/"+protocol, func(t *testing.T) {
			t.Parallel()
			checkHosts(t, unpackDataDir(t, release017+"/hosts", protocol, 0), protocol)
		})
		t.Run("0.18/"+protocol, func(t *testing.T) {
			t.Parallel()
			checkHosts(t, unpackDataDir(t, release018+"/hosts", protocol, 0), protocol)
		})
	}
}

// checkHosts checks the data written by writeHosts.
func checkHosts(t *testing.T, dir, protocol string) {
	requireHostsInSnapshotAndLog(t, dir, protocol)
	p := serveDataDir(t, dir, protocol)
	p.dial().publish("", "filler", "", nil) // once this returns, the server has applied its log
	_, definitions := p.request("GET", "/api/definitions", "")
	requireKept(t, filepath.Join(dir, "definitions.json"), json.RawMessage(definitions))
	for _, host := range filledHosts {
		checkFilledHost(t, p.dialHost(host), host)
	}
	checkDeletedHosts(t, p)
	checkReplacedHost(t, p, hostInSnapshot)
	p.stop()
}

// requireHostsInSnapshotAndLog checks that each server must both load its snapshot and replay its
// log to reach its state.
func requireHostsInSnapshotAndLog(t *testing.T, dir, protocol string) {
	for _, server := range []string{"1", "2", "3"} {
		var snapshot string
		for _, path := range releasedFiles(t, protocol+"-snapshot*", filepath.Join(dir, protocol, server)) {
			snapshot += textOf(t, path)
		}
		for host, want := range map[string]bool{hostInSnapshot: true, deletedHost: true, recreatedHost: true, hostInLog: false} {
			require.Equal(t, want, strings.Contains(snapshot, "first in "+host), "host %s in the snapshot of server %s", host, server)
		}
	}
}

// checkFilledHost checks a host's stored messages, and then routes new messages through its bindings.
func checkFilledHost(t *testing.T, c amqpClient, host string) {
	orders := c.drain("orders")
	require.Len(t, orders, 2, host)
	first, second := orders[0], orders[1]
	assert.Equal(t,
		[]any{"first in " + host, "shop", "order.new", amqp091.Table{"host": host}},
		[]any{string(first.Body), first.Exchange, first.RoutingKey, first.Headers})
	assert.Equal(t, []any{"second in " + host, "", "orders"}, []any{string(second.Body), second.Exchange, second.RoutingKey})
	assert.Equal(t, []string{"rejected in " + host}, c.bodies("dead-letters"))

	c.publish("", "orders", "through the default exchange", nil)
	rejectOrder(t, c)
	c.publish("amq.direct", "order.web", "through two exchanges", nil)
	c.publish("shop", "invoice.new", "unroutable", nil)
	assert.Equal(t, []string{"through two exchanges"}, c.bodies("orders"), host)
	assert.Equal(t, []string{"through the default exchange"}, c.bodies("dead-letters"), host)
	c.declare("orders", hostOrdersArguments) // fails if the stored arguments differ
}

// checkReplacedHost replaces a stored host while it has a connection.
func checkReplacedHost(t *testing.T, p *serveProcess, host string) {
	old := p.dialHost(host)
	old.publish("", "orders", "in the old host", nil)
	closed := old.NotifyClose(make(chan *amqp091.Error, 1))
	status, response := p.request("DELETE", "/api/vhosts/"+host, "")
	require.Equal(t, http.StatusNoContent, status, response)
	status, response = p.request("PUT", "/api/vhosts/"+host, "")
	require.Equal(t, http.StatusCreated, status, response)
	assert.ErrorContains(t, <-closed, "is deleted")

	c := p.dialHost(host)
	c.declare("orders", nil)
	c.publish("", "orders", "in the new host", nil)
	assert.Equal(t, []string{"in the new host"}, c.bodies("orders"))
}

// checkDeletedHosts checks that nothing remains of the hosts that the log deletes.
func checkDeletedHosts(t *testing.T, p *serveProcess) {
	status, response := p.request("PUT", "/api/vhosts/"+deletedHost, "")
	require.Equal(t, http.StatusCreated, status, response)
	for _, host := range []string{deletedHost, recreatedHost} {
		_, err := p.dialHost(host).QueueDeclarePassive("orders", true, false, false, false, nil)
		assert.ErrorContains(t, err, "NOT_FOUND", host)
		assert.ErrorContains(t, p.dialHost(host).ExchangeDeclarePassive("shop", "topic", true, false, false, false, nil), "NOT_FOUND", host)
	}
}
