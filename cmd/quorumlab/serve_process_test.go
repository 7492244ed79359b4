package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/testing/testport"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

// serveTimeout limits the wait for an expected event. It is generous enough for a very slow
// machine.
const serveTimeout = 2 * time.Minute

// serveProcess is a running "quorumlab serve" process.
type serveProcess struct {
	t     *testing.T
	log   string // path of the file that receives the process's output
	pid   int
	input io.Closer
	ended chan struct{}
	err   error // valid once ended is closed
}

// startServe runs the program's serve command with the given arguments, using free ports for the
// client listeners. For the current version, the program is the test binary; see TestMain.
func startServe(t *testing.T, program string, arguments ...string) *serveProcess {
	p := &serveProcess{t: t, log: filepath.Join(t.TempDir(), "log"), ended: make(chan struct{})}
	log, err := os.Create(p.log)
	require.NoError(t, err)
	defer log.Close()
	if filepath.Base(program) != programOfRelease("0.2") { // release 0.2 has no HTTP or Kafka listener
		arguments = append([]string{"--http", ":0", "--kafka", ":0"}, arguments...)
	}
	c := exec.Command(program, append([]string{"serve", "--with-parent", "--amqp", ":0", "--mqtt", ":0"}, arguments...)...)
	c.Stdout, c.Stderr = log, log
	p.input, err = c.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	p.pid = c.Process.Pid
	go func() {
		p.err = c.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		_ = c.Process.Kill()
		<-p.ended
		if t.Failed() {
			t.Logf("%s:\n%s", c, p.output())
		}
	})
	return p
}

func currentProgram(t *testing.T) string {
	program, err := os.Executable()
	require.NoError(t, err)
	return program
}

func (p *serveProcess) output() string {
	text, _ := os.ReadFile(p.log)
	return string(text)
}

// await waits until the process's output contains text.
func (p *serveProcess) await(text string) {
	p.t.Helper()
	for deadline := time.Now().Add(serveTimeout); !strings.Contains(p.output(), text); {
		select {
		case <-p.ended:
			require.Contains(p.t, p.output(), text, "the process exited before printing the expected text")
		case <-time.After(10 * time.Millisecond):
			require.True(p.t, time.Now().Before(deadline), "timed out waiting for the process to print %q", text)
		}
	}
}

// address waits until the queue is ready, and returns the listener address for a protocol.
func (p *serveProcess) address(protocol string) string {
	p.t.Helper()
	p.await("Ctrl-C") // appears in the last line of every release's startup message
	return regexp.MustCompile(protocol + ` clients connect to \S*?(127\.0\.0\.1:\d+)`).FindStringSubmatch(p.output())[1]
}

// stop shuts the process down gracefully, as Ctrl-C would.
func (p *serveProcess) stop() {
	p.t.Helper()
	require.NoError(p.t, p.input.Close())
	<-p.ended
	require.NoError(p.t, p.err)
}

// amqpClient is an AMQP channel with publisher confirms enabled.
type amqpClient struct {
	*amqp091.Channel
	t *testing.T
}

func (p *serveProcess) dial() amqpClient {
	p.t.Helper()
	return p.dialHost("")
}

// dialHost connects to a virtual host.
func (p *serveProcess) dialHost(name string) amqpClient {
	p.t.Helper()
	connection, err := amqp091.Dial("amqp://guest:guest@" + p.address("AMQP") + "/" + name)
	require.NoError(p.t, err)
	p.t.Cleanup(func() { _ = connection.CloseDeadline(time.Now().Add(time.Second)) })
	channel, err := connection.Channel()
	require.NoError(p.t, err)
	require.NoError(p.t, channel.Confirm(false))
	return amqpClient{channel, p.t}
}

func (c amqpClient) declare(queue string, arguments amqp091.Table) {
	c.t.Helper()
	_, err := c.QueueDeclare(queue, true, false, false, false, arguments)
	require.NoError(c.t, err, queue)
}

// publish sends a persistent message, and waits for the publisher confirm.
func (c amqpClient) publish(exchange, key, body string, headers amqp091.Table) {
	c.t.Helper()
	c.send(exchange, key, amqp091.Publishing{Body: []byte(body), Headers: headers, DeliveryMode: amqp091.Persistent})
}

// send is like publish, but accepts a message with arbitrary properties.
func (c amqpClient) send(exchange, key string, message amqp091.Publishing) {
	c.t.Helper()
	confirm, err := c.PublishWithDeferredConfirm(exchange, key, false, false, message)
	require.NoError(c.t, err)
	ctx, cancel := context.WithTimeout(c.t.Context(), serveTimeout)
	defer cancel()
	confirmed, err := confirm.WaitContext(ctx)
	require.NoError(c.t, err)
	require.True(c.t, confirmed)
}

// drain removes and returns all messages in a queue.
func (c amqpClient) drain(queue string) (all []amqp091.Delivery) {
	c.t.Helper()
	for {
		d, ok, err := c.Get(queue, true)
		require.NoError(c.t, err, queue)
		if !ok {
			return all
		}
		all = append(all, d)
	}
}

// bodies is like drain, but returns only the message bodies.
func (c amqpClient) bodies(queue string) (all []string) {
	c.t.Helper()
	for _, d := range c.drain(queue) {
		all = append(all, string(d.Body))
	}
	return all
}

// freeAddresses returns unused addresses for servers 1 to n.
func freeAddresses(t *testing.T, n int) map[int]string {
	addresses := make(map[int]string)
	for id := 1; id <= n; id++ {
		addresses[id] = testport.Address(t)
	}
	return addresses
}

// peersFlag returns a value for --peers.
func peersFlag(addresses map[int]string) string {
	var peers []string
	for id, address := range addresses {
		peers = append(peers, fmt.Sprintf("%d=%s", id, address))
	}
	return strings.Join(peers, ",")
}
