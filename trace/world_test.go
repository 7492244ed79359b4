package trace_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/trace"
)

// offers returns the commands that a view lists as available, with deliveries repeated to make them more likely.
func offers(v trace.View) []string {
	var all []string
	for _, m := range v.Messages {
		if m.Blocked == "" {
			all = append(all, m.Do, m.Do, m.Do, m.Duplicate)
		}
		all = append(all, m.Drop)
	}
	for _, a := range slices.Concat(v.Timers, v.Actions) {
		all = append(all, a.Do)
	}
	return all
}

// The test runs random commands from those that the view offers. Each must succeed without violating
// an invariant, and replaying them must produce the same results.
func TestOfferedCommandsSucceedAndReplay(t *testing.T) {
	testflags.OnlySlow(t)
	settings := map[string][]string{
		"raft":  {"", " prevote checkquorum", " reads=index snapshot=4", " machines=5"},
		"synod": {"", " proposers=1", "", ""},
		"paxos": {"", " keepleader askfirst checkquorum", " reads=quorum snapshot=4", " machines=5 stop"},
	}
	for _, p := range protocols {
		led := false
		for seed := range uint64(300) {
			r := rand.New(rand.NewPCG(seed, 0))
			w := trace.New(p)
			script := trace.Script{}
			do := "cluster n=3" + settings[p.Name][seed%4]
			for range 150 {
				results, err := w.Do(do)
				require.NoError(t, err, "%s, seed %d, after\n%v\n%s", p.Name, seed, script, do)
				script.Steps = append(script.Steps, trace.Step{Command: do, Results: results})
				v := w.View()
				require.Empty(t, v.Broken, "%s, seed %d, after\n%v", p.Name, seed, script)
				led = led || slices.ContainsFunc(v.Servers, func(s trace.Server) bool {
					return s.Role == "leader" && s.Committed > 2 || strings.Contains(s.Text, "done in")
				})
				all := offers(v)
				do = all[r.IntN(len(all))]
			}
			again, err := trace.Parse(script.String())
			require.NoError(t, err)
			require.NoError(t, again.Run(trace.New(p)))
			require.Equal(t, script.String(), again.String())
		}
		require.True(t, led, "%s: nothing was ever chosen", p.Name)
	}
}

// Watch splits a deliver command into one Part per message. Each Part's command must reproduce the results up to that message.
func TestWatchSplitsDeliveryIntoParts(t *testing.T) {
	begin := func(watch func(trace.Part)) *trace.World {
		w := trace.New(trace.Raft)
		w.Watch(watch)
		for _, do := range []string{"cluster n=3", "timeout server=1", "timeout server=3"} {
			_, err := w.Do(do)
			require.NoError(t, err)
		}
		return w
	}
	var parts []trace.Part
	var views []trace.View
	var w *trace.World
	w = begin(func(p trace.Part) { parts, views = append(parts, p), append(views, w.View()) })
	whole, err := w.Do("deliver only=(1,2)")
	require.NoError(t, err)
	require.Len(t, parts, 4)
	require.Equal(t, "deliver only=(1,2) max=5", parts[1].Do) // max also counts three messages to or from S3
	text := ""
	for i, part := range parts {
		again := begin(nil)
		results, err := again.Do(part.Do)
		require.NoError(t, err)
		text += part.Results
		require.Equal(t, text, results)
		require.Equal(t, again.View(), views[i])
	}
	require.Equal(t, whole, text)
}

// echo replies to a ping, and sends a ping when its timer fires. It exits on a client request,
// and panics on a read.
type echo struct{ env node.Env }

type ping struct{ Answer bool }

func (e echo) Start()                  { e.env.SetTimer(3, time.Second) }
func (e echo) Synced(node.Sync, error) {}
func (e echo) Timeout(node.Timer)      { e.env.Send(3-e.env.ID(), ping{}) }
func (e echo) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case ping:
		if !m.Answer {
			e.env.Send(from, ping{Answer: true})
		}
	case fmt.Stringer:
		if strings.Contains(m.String(), "read-only") {
			panic("no reads")
		}
		e.env.Exit(fmt.Errorf("no requests"))
	}
}

// A world must support a handler that implements only node.Handler.
func TestWorldSupportsMinimalHandler(t *testing.T) {
	w := trace.New(trace.Protocol{Name: "echo", Cluster: func([]node.ID, map[string]string) (trace.Cluster, error) {
		return trace.Cluster{Server: func(env node.Env) node.Handler { return echo{env} }}, nil
	}})
	for _, step := range [][2]string{
		{"cluster n=2", "ok\n"},
		{"fire server=1 timer=3", "ok\n"},
		{"deliver", "S1 -> S2 ping{Answer:false}\nS2 -> S1 ping{Answer:true}\n"},
		{"state", "S1 up\nS2 up\n"},
		{"request server=1", "  S1 exited: no requests\n"},
		{"read server=2", "  VIOLATION server 2: panic: no reads\n"},
		{"state", "S1 down\nS2 down\n"},
		{"start server=1", "ok\n"},
	} {
		results, err := w.Do(step[0])
		require.NoError(t, err)
		require.Equal(t, step[1], results, step[0])
	}
	require.Equal(t, "fire server=1 timer=timer-3", w.View().Timers[0].Do)
	_, err := w.Do("fire server=1 timer=timer-3")
	require.NoError(t, err)
	_, err = w.Do("force server=1 servers=(1)")
	require.ErrorContains(t, err, `unknown command "force"`)
}

// A single forced membership change in an idle cluster is safe, and only the leader accepts it.
func TestHarmlessForcedChanges(t *testing.T) {
	for server, isLeader := range map[int]bool{1: true, 2: false, 4: false} {
		for _, members := range []string{"1,4,5", "4,5", "1,2,3,4", "1,2,3,4,5", "2,3", "1", "4"} {
			force := fmt.Sprintf("force server=%d servers=(%s)", server, members)
			w := trace.New(trace.Raft)
			for _, command := range []string{"cluster n=3 machines=5", "timeout server=1", "deliver", force, "deliver"} {
				_, err := w.Do(command)
				require.NoError(t, err, force)
			}
			view := w.View()
			require.Empty(t, view.Broken, force)
			require.Equal(t, isLeader, len(view.Servers[server-1].Entries) > 1, force)
		}
	}
}

// Even a few short commands can generate many messages, so the number of messages must be limited.
func TestMessageLimit(t *testing.T) {
	w := trace.New(trace.Raft)
	_, err := w.Do("cluster n=50")
	for i := 0; i < 2000 && err == nil; i++ {
		_, err = w.Do("timeout server=1")
	}
	require.ErrorContains(t, err, "more than 50000 messages")
}
