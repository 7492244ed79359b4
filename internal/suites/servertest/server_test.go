package servertest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"quorumlab/internal/server"
	"quorumlab/internal/system/resources"
	"quorumlab/programs"
)

var amqpPort, mqttPort, kafkaPort = server.AMQP.Port, server.MQTT.Port, server.Kafka.Port

// servers is the state that all servers in a run share.
type servers struct {
	profile
	protocol string
	logLost  bool
	retired  int // the server that is permanently stopped, or zero
}

func (s *servers) retire(server int) { s.retired = server }

// main runs a server, and injects the faults that do not need the simulator's fault schedule.
func (s *servers) main(m *programs.Machine) error {
	if s.retired == m.Number() {
		select {}
	}
	r := rand.New(rand.NewPCG(rand.Uint64(), 0))
	id, dir := m.Number(), filepath.Join(m.Folder(), "data")
	if s.losesLog && !s.logLost && id == 2 && now() >= logLostAt {
		s.logLost = true
		loseData(r, dir, s.protocol)
	}
	var hosts []string
	for i := range m.Servers() {
		hosts = append(hosts, fmt.Sprint("s", i+1))
	}
	config := server.Config{
		Dir:      dir,
		Protocol: s.protocol,
		ID:       id,
		Peers:    server.PeersOn(hosts),
		Ports:    []server.Port{server.AMQP.At(m.Address()), server.MQTT.At(m.Address())},
		Log:      slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{ReplaceAttr: withoutTime})),
		Simulation: &server.Simulation{
			LogMemory: pick[int64](r, 64<<10, 64<<20), // with little memory, followers soon need a snapshot
			Watch:     func(ctx context.Context, changed func(resources.Shortage)) { watchResources(ctx, dir, r, changed) },
		},
	}
	if s.kafka {
		config.Ports = append(config.Ports, server.Kafka.At(m.Address()))
	}
	if s.silences {
		p := new(proxy)
		config.Simulation.WrapPeers = p.wrap
		if at := between(r, firstFault, lastFault); at > now() {
			duration := between(r, 0, 6*time.Second)
			time.AfterFunc(at-now(), func() { p.silence(duration) })
		}
	}
	running, err := server.Start(context.Background(), config)
	if err != nil {
		return err
	}
	queue := running.Queue()

	restartAt := between(r, firstFault, 4*lastFault) // simulates an operator restarting some servers
	if restartAt < now() || restartAt > lastFault {
		restartAt = time.Hour
	}
	for leads := false; s.retired != m.Number() && now() < restartAt; {
		select {
		case err := <-running.Failed():
			return err
		case <-time.After(100 * time.Millisecond):
		}
		if leads != queue.Leads() { // report leadership, for faults that target the leader
			leads = !leads
			m.Leads(uint64(now())+uint64(id), leads)
		}
	}
	return running.Stop()
}

func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// loseData deletes the log files, truncates them by half, or deletes the whole data directory.
func loseData(r *rand.Rand, dir, protocol string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*", protocol+".*"))
	if len(files) == 0 {
		panic("the server has no log to lose")
	}
	lose := pick(r, os.Remove, func(string) error { return os.RemoveAll(dir) }, func(file string) error {
		content, err := os.ReadFile(file)
		return errors.Join(err, os.Truncate(file, int64(len(bytes.TrimRight(content, "\x00"))/2)))
	})
	for _, file := range files {
		if err := lose(file); err != nil {
			panic(err)
		}
	}
}

// watchResources reports real disk shortages and random memory shortages. Memory cannot be
// measured, because all machines share one heap. A memory shortage makes the server move even a
// short backlog to disk.
func watchResources(ctx context.Context, dir string, r *rand.Rand, changed func(resources.Shortage)) {
	var disk, memory resources.Shortage
	tell := func() {
		changed(resources.Shortage{High: disk.High || memory.High, Block: cmp.Or(disk.Block, memory.Block)})
	}
	go resources.Watch(ctx, 8<<30, dir, func(s resources.Shortage) {
		disk = s
		tell()
	})
	for now() < lastFault {
		time.Sleep(between(r, 0, time.Second))
		if memory = (resources.Shortage{High: r.IntN(3) == 0}); memory.High && now() > firstFault && r.IntN(10) == 0 {
			memory.Block = "low on memory"
		}
		tell()
	}
	memory = resources.Shortage{}
	tell()
}
