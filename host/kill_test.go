package host

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
	"quorumlab/node"
)

// serverEnvVar is the environment variable that tells the test binary to run as a server.
const serverEnvVar = "QUORUMLAB_HOST_TEST"

// settings configures a server process. It is passed as JSON in that process's environment.
type settings struct {
	ID                     node.ID
	Dir, Protocol, Address string
}

func TestMain(m *testing.M) {
	if text := os.Getenv(serverEnvVar); text != "" {
		serve(text)
	}
	os.Exit(m.Run())
}

// serve runs a server until standard input is closed. It first prints its own address, and
// then reads the addresses of all servers from standard input.
func serve(text string) {
	fail := func(err error) {
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	var c settings
	fail(json.Unmarshal([]byte(text), &c))
	listener, err := Listen(c.Address)
	fail(err)
	fmt.Println(listener.Addr())
	peers, input := make(map[node.ID]string), json.NewDecoder(os.Stdin)
	fail(input.Decode(&peers))
	s, err := Start(Config{ID: c.ID, Dir: c.Dir, Handler: protocols[c.Protocol], Listener: listener, Peers: peers})
	fail(err)
	_ = input.Decode(&peers) // blocks until the parent test closes standard input
	fail(s.Stop())
	os.Exit(0)
}

// child is a server process.
type child struct {
	*exec.Cmd
	address string
	begin   func(peers map[node.ID]string)
	end     func() error
}

// spawn starts a server process, which waits for the addresses of its peers.
func spawn(t *testing.T, c settings) *child {
	text, err := json.Marshal(c)
	require.NoError(t, err)
	p := &child{Cmd: exec.Command(os.Args[0])}
	p.Env = append(os.Environ(), serverEnvVar+"="+string(text))
	p.Stderr = t.Output()
	input, err := p.StdinPipe()
	require.NoError(t, err)
	output, err := p.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, p.Start())
	lines := bufio.NewScanner(output)
	require.True(t, lines.Scan(), "server %d did not print its address", c.ID)
	p.address = lines.Text()
	p.begin = func(peers map[node.ID]string) { require.NoError(t, json.NewEncoder(input).Encode(peers)) }
	p.end = func() error {
		_ = input.Close()
		return p.Wait()
	}
	return p
}

// TestClusterSurvivesSIGKILL kills each server process in turn while clients are sending
// requests, and restarts it from its data directory. It does not check which server is the leader.
func TestClusterSurvivesSIGKILL(t *testing.T) {
	testflags.OnlySlow(t)
	for name := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			children, peers := make(map[node.ID]*child), make(map[node.ID]string)
			boot := func(id node.ID) {
				children[id] = spawn(t, settings{id, filepath.Join(dir, strconv.Itoa(int(id))), name, peers[id]})
				peers[id] = children[id].address
			}
			for _, id := range servers {
				peers[id] = testport.Address(t)
				boot(id)
			}
			for _, id := range servers {
				children[id].begin(peers)
			}
			defer func() {
				for _, p := range children {
					assert.NoError(t, p.end())
				}
			}()

			l := startClients(t, peers, 4, 100)
			for _, id := range servers {
				l.awaitResponses(t, int64(id)*100-50)
				require.NoError(t, children[id].Process.Kill())
				require.EqualError(t, children[id].Wait(), "signal: killed")
				l.awaitResponses(t, int64(id)*100)
				boot(id)
				children[id].begin(peers)
			}
			l.check(t, 400)
		})
	}
}
