package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// need skips the test if the command fails. In CI, it fails the test instead.
func need(t *testing.T, command ...string) {
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil && os.Getenv("QUORUMLAB_SLOW") == "" {
		t.Skipf("%s is missing; run bash .ci/run kafka-clients", command)
	}
	require.NoError(t, err, "%s", out)
}

// script is a client that runs in a subprocess, which reads one call per line and writes each result.
type script struct {
	process *exec.Cmd
	calls   *json.Encoder
	results *json.Decoder
}

func openScript(t *testing.T, interpreter, file, name string, addresses []string) client {
	p := exec.Command(interpreter, file, name, strings.Join(addresses, ","))
	p.Stderr = t.Output()
	in, err := p.StdinPipe()
	require.NoError(t, err)
	out, err := p.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, p.Start())
	return &script{p, json.NewEncoder(in), json.NewDecoder(out)}
}

func openPython(t *testing.T, name string, addresses []string) client {
	need(t, *python, "-c", "import confluent_kafka")
	return openScript(t, *python, "testdata/client.py", name, addresses)
}

func openNode(t *testing.T, name string, addresses []string) client {
	need(t, "node", "-e", "require('kafkajs')")
	return openScript(t, "node", "testdata/client.cjs", name, addresses)
}

func (s *script) call(call ...any) ([]string, error) {
	var result struct {
		Values []string
		Error  string
	}
	if err := errors.Join(s.calls.Encode(call), s.results.Decode(&result)); err != nil {
		return nil, err
	}
	if result.Error != "" {
		return nil, fmt.Errorf("%s: %s", call[0], result.Error)
	}
	return result.Values, nil
}

func errorOnly(_ []string, err error) error { return err }

func (s *script) create(topic string) error     { return errorOnly(s.call("create", topic)) }
func (s *script) list() ([]string, error)       { return s.call("list") }
func (s *script) delete(topic string) error     { return errorOnly(s.call("delete", topic)) }
func (s *script) produce(values []string) error { return errorOnly(s.call("produce", values)) }
func (s *script) poll() ([]string, error)       { return s.call("poll") }

func (s *script) transact(values []string, offset int64, commit bool) error {
	return errorOnly(s.call("transact", values, offset, commit))
}

func (s *script) close() { _ = errors.Join(s.process.Process.Kill(), s.process.Wait()) }

// kcat is a client that runs the kcat command for each call. It cannot manage topics.
type kcat struct {
	client
	name, addresses string
}

func openKcat(t *testing.T, name string, addresses []string) client {
	need(t, "kcat", "-V")
	return kcat{name: name, addresses: strings.Join(addresses, ",")}
}

func (k kcat) run(input []string, arguments ...string) (lines []string, _ error) {
	err := within(callTimeout, func(ctx context.Context) error {
		p := exec.CommandContext(ctx, "kcat", append([]string{"-q", "-u", "-b", k.addresses}, arguments...)...)
		p.Stdin = strings.NewReader(strings.Join(input, "\n"))
		out, err := p.Output()
		lines = strings.Fields(string(out))
		return err
	})
	return lines, err
}

func (k kcat) produce(values []string) error {
	return errorOnly(k.run(values, "-P", "-t", k.name, "-z", "zstd", "-X", "enable.idempotence=true"))
}

func (k kcat) poll() ([]string, error) {
	return k.run(nil, "-e", "-X", "auto.offset.reset=earliest", "-X", "session.timeout.ms=6000", "-G", k.name, k.name)
}

func (kcat) close() {}

func TestDocumentedCommands(t *testing.T) {
	need(t, "kcat", "-V")
	doc, err := os.ReadFile("../../../docs/server/kafka.md")
	require.NoError(t, err)
	commands := strings.ReplaceAll(strings.Split(string(doc), "```")[1], "localhost:9092", newCluster(t).addresses[0])
	out, err := exec.Command("sh", "-ec", commands).Output()
	require.NoError(t, err)
	require.Equal(t, "world\n", string(out))
}
