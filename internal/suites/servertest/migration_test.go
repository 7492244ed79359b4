package servertest

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server"
	"quorumlab/internal/server/upgrade"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/mq/broker"
	"quorumlab/node"
	"quorumlab/programs"
	"quorumlab/sim"
)

// releasedFolders maps each release to the directory with the data archives that it wrote.
var releasedFolders = map[string]string{
	"0.2": "internal/released/testdata",
	"0.3": "internal/released/testdata/0.3",
}

// TestMigration cuts the power while the server is migrating its files to the new format. The
// tests in cmd/quorumlab check the full contents after a migration without crashes.
func TestMigration(t *testing.T) {
	testflags.OnlySlow(t)
	manifestLine := lineOf(t, inModule("internal/server/manifest.go"), "durable.WriteFile(")
	identityLine := lineOf(t, inModule("mq/broker/identity.go"), "durable.WriteFile(")
	for i, release := range []string{"0.2", "0.3"} {
		t.Run(release, func(t *testing.T) {
			c := migration(t, release, broker.Protocols()[i], 1)
			c.Seeds = 3
			c.Faults = func(r *rand.Rand, _ int) sim.Schedule {
				return sim.Schedule{
					sim.CrashPoint{Span: sim.Between(0, 2*time.Second), Target: "S1", After: manifestLine, Call: 1 + r.IntN(8)},
					sim.CrashPoint{Span: sim.Between(0, 3*time.Second), Target: "S1", After: identityLine, Call: 1 + r.IntN(60)},
				}
			}
			programs.Test(t, c)
		})
	}
}

func TestMigrationAtEveryCrashPoint(t *testing.T) {
	testflags.OnlyExhaustive(t)
	for _, protocol := range broker.Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c := migration(t, "0.2", protocol, 0)
			c.EveryCrashPoint = true
			programs.Test(t, c)
		})
	}
}

// inModule returns the absolute path of a file in this module, because each run's process has a
// different working directory.
func inModule(path string) string {
	_, source, _, _ := runtime.Caller(0)
	return filepath.Join(filepath.Dir(source), "..", "..", "..", path)
}

// lineOf returns the file:line position of text in a source file, for use as a crash point.
func lineOf(t *testing.T, file, text string) string {
	source, err := os.ReadFile(file)
	require.NoError(t, err)
	before, _, found := strings.Cut(string(source), text)
	require.True(t, found, "%s does not contain %s", file, text)
	return fmt.Sprint(filepath.Base(file), ":", 1+strings.Count(before, "\n"))
}

// migration returns a cluster that runs all three servers from a release's data directory in one
// process. The process must crash at least the given number of times.
func migration(t *testing.T, release, protocol string, crashes int) programs.Cluster {
	if runtime.GOOS != "linux" {
		t.Skip("package programs needs Linux")
	}
	released := unpack(t, inModule(releasedFolders[release]+"/"+protocol+"-data.tar.gz"), protocol+"/")
	var unpacked, ready bool
	var starts int
	var migrated struct {
		Format upgrade.Level
		ID     string
	}
	return programs.Cluster{
		Servers: 1,
		Main: func(m *programs.Machine) error {
			if !unpacked {
				writeFiles(dataDir, released)
				unpacked = true
			}
			starts++
			s, err := server.Start(context.Background(), server.Config{
				Dir:        dataDir,
				Protocol:   protocol,
				Ports:      []server.Port{server.AMQP.At(m.Address())},
				Log:        slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{ReplaceAttr: withoutTime})),
				Simulation: new(server.Simulation),
			})
			if err != nil {
				return err
			}
			select {
			case err := <-s.Failed():
				return err
			case <-s.Ready():
			}
			time.Sleep(2 * time.Second)
			text, err := os.ReadFile(filepath.Join(dataDir, manifest))
			must(errors.Join(err, json.Unmarshal(text, &migrated)))
			ready = true
			return <-s.Failed()
		},
		Step: func(*programs.Machine, *rand.Rand) error { return nil },
		Check: func(m *programs.Machine) error {
			for deadline := now() + recoveryTimeout; !ready && now() < deadline; {
				time.Sleep(pollInterval)
			}
			if migrated.Format != upgrade.Current || migrated.ID == "" {
				return &node.Violation{Invariant: "Migration Ends", Detail: fmt.Sprintf("the manifest has %+v", migrated)}
			}
			if starts <= crashes {
				return &node.Violation{Invariant: "Something Is Checked", Detail: "no crash interrupted the migration"}
			}
			return checkReleasedOrders(clientStep{Machine: m, server: 1}.withAmpleTime())
		},
		Clients:  []lab.Load{{Sessions: 1, Think: 100 * time.Millisecond}},
		Duration: time.Second,
		Settle:   2 * time.Second,
		POSIX:    true,
		Date:     runStart,
	}
}

// checkReleasedOrders reads a queue whose first half is in the snapshot and whose second half is in the log.
func checkReleasedOrders(v clientStep) error {
	socket, _, channel, err := v.connectAMQP()
	if err != nil {
		return err
	}
	defer socket.Close()
	for n := 1; n <= 50; n++ {
		d, _, err := channel.Get(ordersQueue, true)
		if want := fmt.Sprint("order ", n); err != nil || string(d.Body) != want {
			return &node.Violation{Invariant: "No Loss", Detail: fmt.Sprintf("got %q and the error %v instead of %q", d.Body, err, want)}
		}
	}
	return nil
}

// unpack returns the files under dir in an archive.
func unpack(t *testing.T, archive, dir string) files {
	file, err := os.Open(archive)
	require.NoError(t, err)
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	require.NoError(t, err)
	all := make(files)
	for r := tar.NewReader(unzipped); ; {
		header, err := r.Next()
		if err == io.EOF {
			return all
		}
		require.NoError(t, err)
		if name, inside := strings.CutPrefix(header.Name, dir); inside && header.Typeflag == tar.TypeReg {
			all[name], err = io.ReadAll(r)
			require.NoError(t, err)
		}
	}
}
