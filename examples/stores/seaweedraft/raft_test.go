//go:build known

package seaweedraft

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/seaweedfs/raft"

	"quorumlab/linearizability"
	"quorumlab/programs"
	"quorumlab/sim"
)

// TestRaft runs three servers with the default faults. No seed is known to fail.
func TestRaft(t *testing.T) { programs.Test(t, programs.Cluster{Main: serve, Client: connect}) }

// TestTornEntry is expected to fail. It kills a single-server cluster between the two writes that
// make up a log entry, and crashes it again later.
func TestTornEntry(t *testing.T) {
	const s = time.Second
	programs.Test(t, programs.Cluster{Servers: 1, Main: serve, Client: connect, KeepWrites: true, Settle: 5 * s,
		Faults: func(*rand.Rand, int) sim.Schedule {
			return sim.Schedule{
				sim.CrashPoint{Span: sim.Between(s, 2*s), Target: "S1", After: "log_entry.go:78", By: sim.ByKill, Length: sim.Duration(s / 10)},
				sim.Crash{Span: sim.Between(6*s, 7*s), Target: "S1"},
			}
		}})
}

// command sets Key to Value, or reads Key if Value is empty.
type command struct{ Key, Value string }

func init() { raft.RegisterCommand(&command{}) }

func (*command) CommandName() string { return "command" }

func (c *command) Apply(s raft.Context) (any, error) {
	values := s.Server().Context().(map[string]string)
	if c.Value != "" {
		values[c.Key] = c.Value
	}
	return values[c.Key], nil
}

// serve runs a server with a static list of peers. The first server bootstraps the cluster by
// writing the initial log entry.
func serve(m *programs.Machine) error {
	name := m.Address()
	transporter := raft.NewHTTPTransporter("/raft", time.Second)
	s, err := raft.NewServer(name, ".", transporter, nil, map[string]string{}, "http://"+name)
	if err != nil {
		return err
	}
	s.SetHeartbeatInterval(100 * time.Millisecond)
	s.SetElectionTimeout(time.Second)
	if err := s.Init(); err != nil {
		panic(err)
	}
	for _, peer := range m.Servers() {
		err = errors.Join(err, s.AddPeer(peer, "http://"+peer))
	}
	if err := errors.Join(err, s.Start()); err != nil {
		panic(err)
	}
	if m.Number() == 1 && s.IsLogEmpty() {
		go s.Do(&raft.DefaultJoinCommand{Name: name, ConnectionString: "http://" + name})
	}
	transporter.Install(s, http.DefaultServeMux)
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		value, err := s.Do(&command{r.FormValue("key"), r.FormValue("value")})
		if errors.Is(err, raft.NotLeaderError) {
			w.WriteHeader(http.StatusMisdirectedRequest)
		} else if err != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprint(w, value)
	})
	return http.ListenAndServe(":80", nil)
}

// connect returns a client that moves on to the next server after each error, until it finds the
// leader.
func connect(m *programs.Machine) func(programs.Operation) (any, error) {
	client, next := http.Client{Timeout: time.Second}, 0
	return func(o programs.Operation) (any, error) {
		form := url.Values{"key": {o.Key}}
		w, writes := o.Input.(linearizability.Write)
		if writes {
			form.Set("value", w.Value.(string))
		}
		response, err := client.PostForm("http://"+m.Endpoint(next%len(m.Servers())+1, 80), form)
		var value []byte
		if err == nil {
			value, err = io.ReadAll(response.Body)
			response.Body.Close()
			if response.StatusCode != http.StatusOK {
				err = errors.New(response.Status)
			}
		}
		if err != nil {
			next++
			if !writes || response != nil && response.StatusCode == http.StatusMisdirectedRequest {
				err = programs.NoEffect(err)
			}
		}
		if err != nil || writes || len(value) == 0 {
			return nil, err
		}
		return string(value), nil
	}
}
