package drill

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/drill/machine"
)

const patience = 2 * time.Minute

// changes lists operations on a file whose durable content is "old", with the content that must remain after
// a power failure.
var changes = map[string]struct {
	change func(f *os.File)
	want   string
}{
	"append":    {func(f *os.File) { must(f.WriteAt([]byte("er"), 3)) }, "old"},
	"overwrite": {func(f *os.File) { must(f.WriteAt([]byte("new"), 0)); must(f.WriteAt([]byte("ewer"), 1)) }, "old"},
	"truncate":  {func(f *os.File) { must(0, os.Truncate(f.Name(), 1)) }, "old"},
	"rewrite":   {func(f *os.File) { must(0, os.WriteFile(f.Name(), []byte("n"), 0)) }, "old"},
	"fsync": {func(f *os.File) {
		must(f.WriteAt([]byte("new"), 0))
		must(0, f.Sync())
		must(f.WriteAt([]byte("er"), 3))
	}, "new"},
	"fdatasync": {func(f *os.File) { must(f.WriteAt([]byte("new"), 0)); must(0, unix.Fdatasync(int(f.Fd()))) }, "new"},
	"other-handle": {func(f *os.File) {
		must(f.WriteAt([]byte("new"), 0))
		must(0, must(os.Open(f.Name())).Sync())
	}, "new"},
	"O_DSYNC":     {func(f *os.File) { must(must(os.OpenFile(f.Name(), os.O_WRONLY|unix.O_DSYNC, 0)).WriteString("new")) }, "new"},
	"folder-sync": {func(f *os.File) { must(f.WriteAt([]byte("new"), 0)); must(0, must(os.Open(".")).Sync()) }, "old"},
	"mmap":        {func(f *os.File) { copy(mapped(f), "new") }, "old"},
	"msync":       {func(f *os.File) { m := mapped(f); copy(m, "new"); must(0, unix.Msync(m, unix.MS_SYNC)) }, "new"},
}

func mapped(f *os.File) []byte {
	return must(unix.Mmap(int(f.Fd()), 0, 3, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
}

func init() {
	// The "change" role modifies every file on its first run, and prints the files on its second.
	roles["change"] = func([]string) {
		for name, c := range changes {
			if text, err := os.ReadFile(name); err == nil {
				fmt.Printf("%s=%q\n", name, text)
				continue
			}
			f := must(os.Create(name))
			must(f.WriteString("old"))
			must(0, f.Sync())
			c.change(f)
		}
	}
	// The "forward" role proxies connections to a second port, or echoes their data if there is none.
	roles["forward"] = func(ports []string) {
		for listener := must(net.Listen("tcp", "127.0.0.1:"+ports[0])); ; {
			near := must(listener.Accept())
			far := near
			if len(ports) > 1 {
				far = must(net.Dial("tcp", "127.0.0.1:"+ports[1]))
				go io.Copy(far, near)
			}
			go func() { _, _ = io.Copy(near, far); near.Close() }()
		}
	}
}

// newMachine starts the test binary in the given role. It skips the test if the system cannot create the machine.
func newMachine(t *testing.T, c machine.Config, arguments ...string) *machine.Machine {
	c.Command, c.KeepFiles = append([]string{must(os.Executable())}, arguments...), true
	m, err := machine.New(c)
	if err != nil {
		t.Skipf("cannot create a machine on this system: %v", err)
	}
	t.Cleanup(m.Close)
	must(m.Do(machine.Start))
	return m
}

func TestPowerFailureDropsUnsyncedData(t *testing.T) {
	testflags.OnlySlow(t)
	if err := machine.Probe().Power; err != nil {
		t.Skipf("this system does not support power faults: %v", err)
	}
	for _, isolation := range []machine.Isolation{machine.Privileged, machine.AsUser} {
		t.Run(fmt.Sprint(isolation), func(t *testing.T) {
			m := newMachine(t, machine.Config{Root: t.TempDir(), Name: "S1", Isolation: isolation, Forgetful: true}, "change")
			ended := func() bool { return must(m.Do(machine.Report)).Ended != "" }
			require.Eventually(t, ended, patience, 10*time.Millisecond)
			require.Empty(t, string(output(m)))
			must(m.Do(machine.CutPower))
			must(m.Do(machine.Start))
			require.Eventually(t, ended, patience, 10*time.Millisecond)
			for name, c := range changes {
				assert.Contains(t, strings.Fields(string(output(m))), fmt.Sprintf("%s=%q", name, c.want))
			}
		})
	}
}

func TestPartitionAndPauseDelayMessages(t *testing.T) {
	testflags.OnlySlow(t)
	can := machine.Probe()
	if can.Partition != nil {
		t.Skipf("this system does not support partitions: %v", can.Partition)
	}
	root := must(os.MkdirTemp("", "drill")) // Unix socket paths must be short
	t.Cleanup(func() { os.RemoveAll(root) })
	config := machine.Config{Root: root, Isolation: can.Isolation, Ports: map[int]string{27001: "S1", 27002: "S2"}}
	var c cluster
	for i, ports := range [][]string{{"27001", "27002"}, {"27002"}} {
		config.Name = machineName(i + 1)
		c.servers = append(c.servers, newMachine(t, config, append([]string{"forward"}, ports...)...))
	}
	var client net.Conn
	text := "heartbeat"
	echoes := func(within time.Duration) bool {
		_, _ = client.Write([]byte(text))
		_ = client.SetReadDeadline(time.Now().Add(within))
		_, err := io.ReadFull(client, make([]byte, len(text)))
		return err == nil
	}
	connects := func() bool {
		client = must(config.Dial(t.Context(), 27001))
		return echoes(patience)
	}
	require.Eventually(t, connects, patience, 10*time.Millisecond)
	_, doubt, err := c.begin(step{kind: partition, servers: servers(1)})
	require.NoError(t, err)
	assert.Contains(t, doubt, "the partition may have had no effect")
	require.NoError(t, c.end(step{kind: partition}))

	text = machine.Marker
	for _, s := range []step{{kind: partition, servers: servers(1)}, {kind: partition, servers: servers(2)}, {kind: pause, servers: servers(2)}} {
		require.Eventually(t, connects, patience, 10*time.Millisecond)
		_, doubt, err := c.begin(s)
		require.NoError(t, err)
		assert.Empty(t, doubt)
		time.Sleep(200 * time.Millisecond) // signal delivery is asynchronous
		assert.False(t, echoes(200*time.Millisecond), s.name)
		require.NoError(t, c.end(s))
		assert.True(t, echoes(patience), s.name)
	}
	_, err = config.Dial(t.Context(), 27003)
	assert.ErrorContains(t, err, "does not belong to the drill")
}

// The server starts a daemon, and both hold a pipe open, so EOF on the pipe shows that both have exited.
func TestNoProcessOutlivesDrill(t *testing.T) {
	testflags.OnlySlow(t)
	for _, system := range []string{"as it is", "shared"} {
		t.Run(system, func(t *testing.T) {
			pipe, temporary := filepath.Join(t.TempDir(), "pipe"), must(os.MkdirTemp("", "drill"))
			defer os.RemoveAll(temporary)
			require.NoError(t, unix.Mkfifo(pipe, 0o600))
			file := fileWith(t, fmt.Sprintf(`ports = ["p"]
client = { protocol = "mqtt", port = "p" }
command = ["sh", "-c", 'exec >"$0"; (setsid sh -c "echo; exec sleep 600" &); sleep 600', %q, '{{port "p"}}']`, pipe))
			drill := exec.Command(must(os.Executable()), "drill", file, system, t.TempDir())
			drill.Env, drill.Stderr, drill.SysProcAttr = append(os.Environ(), "TMPDIR="+temporary), os.Stderr, &syscall.SysProcAttr{Setpgid: true}
			require.NoError(t, drill.Start())
			alive := must(os.Open(pipe))
			defer alive.Close()
			must(alive.Read(make([]byte, 1)))

			require.NoError(t, syscall.Kill(-drill.Process.Pid, syscall.SIGKILL))
			_ = drill.Wait()
			require.NoError(t, alive.SetReadDeadline(time.Now().Add(patience)))
			_, err := io.ReadAll(alive)
			require.NoError(t, err)
			assert.Eventually(t, func() bool { return len(must(os.ReadDir(temporary))) == 0 }, patience, 10*time.Millisecond)
		})
	}
}
