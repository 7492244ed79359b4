// Package daemons starts its servers as processes, like the tester of a course. The tests named TestOK… pass with
// go test, after go build -o main/voterd main/voterd.go.
package daemons

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

const voterd = "main/voterd"

type server struct {
	*exec.Cmd
	client
	network, address string
}

type client struct {
	net.Conn
	lines *bufio.Reader
}

func want(t *testing.T, got, wanted interface{}) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(wanted) {
		t.Fatalf("got %.80v, want %.80v", fmt.Sprint(got), fmt.Sprint(wanted))
	}
}

// start puts the socket outside the run's folder, and never removes it.
func start(t *testing.T) *server { return startAt(t, "unix", "socket-"+rand.Text()) }

func startAt(t *testing.T, network, address string) *server {
	s := &server{Cmd: exec.Command(voterd, network, address), network: network, address: address}
	s.Stdout, s.Stderr = os.Stdout, os.Stderr
	want(t, s.Start(), nil)
	t.Cleanup(func() { s.kill() })
	s.client = s.dial(t)
	return s
}

func (s *server) dial(t *testing.T) client {
	for i := 0; i < 1000; i++ {
		if c, err := net.Dial(s.network, s.address); err == nil {
			return client{c, bufio.NewReader(c)}
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("the server doesn't listen")
	return client{}
}

func (s *server) kill() error {
	s.Process.Kill()
	return s.Wait()
}

func (c client) call(words ...interface{}) string {
	fmt.Fprintln(c, words...)
	return c.reply()
}

func (c client) reply() string {
	line, err := c.lines.ReadString('\n')
	if err != nil {
		return "no answer"
	}
	return strings.TrimSpace(line)
}
