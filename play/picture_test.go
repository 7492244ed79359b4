package play

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/picture"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

func recordLink(t *testing.T, text string) *recording.Run {
	t.Helper()
	link, err := recording.ParseLink(text)
	require.NoError(t, err)
	run, err := link.Record()
	require.NoError(t, err)
	return run
}

// reached returns the destination of each step of the given kind that involves the message.
func reached(run *recording.Run, kind picture.Kind, message string) (boxes []string) {
	for _, s := range run.Steps() {
		if s.Kind == kind && s.Message == message {
			boxes = append(boxes, s.To())
		}
	}
	return boxes
}

func TestPlaygroundChallenges(t *testing.T) {
	const (
		queue = "queue-playground/raft/1?v=8&faults="
		log   = "log-playground/insync/1?v=8&faults="
		mqtt  = "mqtt-playground/mqtt/1?v=8&faults="
		order = "action,at=2s,target=C1,do=publish+topic+order.new"
		alice = "action,at=2s,target=C2,do=publish+alice"
	)
	type want = map[picture.Kind][]string
	for _, c := range []struct {
		name, link string
		want       want
	}{
		{"a message is processed once", queue + order,
			want{picture.Stored: {"queue orders"}, picture.Processed: {"C2"}, picture.Acknowledged: {"queue orders"}, picture.Expired: nil}},
		{"a message is processed twice", queue + "action,at=1s,target=C2,do=lose-ack;" + order,
			want{picture.Processed: {"C2", "C2"}, picture.Expired: {"queue orders"}}},
		{"a paused consumer is too late", "queue-playground/paxos/1?v=8&faults=" + order + ";pause,start=2.5s,end=9s,target=C2;action,at=3s,target=C3,do=consume+orders",
			want{picture.Processed: {"C3", "C2"}, picture.Acknowledged: {"queue orders"}, picture.Dropped: {"queue orders"}}},
		{"a lease expires without any consumer", queue + order + ";crash,start=2.5s,target=C2",
			want{picture.Processed: nil, picture.Expired: {"queue orders"}}},
		{"a message goes into two queues", queue + "action,at=1s,target=C1,do=bind+topic+alerts+order.%23;" + order,
			want{picture.Stored: {"queue alerts", "queue orders"}}},
		{"a binding comes too late", queue + order + ";action,at=3s,target=C1,do=bind+topic+alerts+order.#",
			want{picture.Stored: {"queue orders"}}},
		{"no binding matches", queue + "action,at=2s,target=C1,do=publish+direct+order.new",
			want{picture.Stored: nil, picture.Lost: {"exchange direct"}}},
		{"a rejected message is a dead letter", queue + "action,at=1s,target=C2,do=reject;" + order,
			want{picture.Processed: nil, picture.DeadLettered: {"queue dead"}}},
		{"a message survives its leader", queue + order + ";crash,start=2.1s,target=leader",
			want{picture.Stored: {"queue orders"}, picture.Processed: {"C2"}}},

		{"a record is processed once", log + alice + ";action,at=2.7s,target=C4,do=join;crash,start=6s,target=leader",
			want{picture.Processed: {"C3"}, picture.Acknowledged: {"partition 1"}}},
		{"a group processes a record twice", log + "action,at=1s,target=C3,do=lose-commit;" + alice + ";action,at=5s,target=C4,do=join",
			want{picture.Processed: {"C3", "C4"}}},
		{"a paused member is too late", log + alice + ";pause,start=3s,end=9s,target=C3;action,at=3.1s,target=C4,do=join",
			want{picture.Processed: {"C4", "C3"}, picture.Dropped: {"partition 1"}}},

		{"a QoS 0 message is lost", mqtt + "action,at=1s,target=C1,do=lose+PUBLISH;action,at=2s,target=C1,do=publish+0",
			want{picture.Lost: {"S1"}, picture.Processed: nil}},
		{"a QoS 1 message is delivered twice", mqtt + "action,at=1s,target=C2,do=lose+PUBACK;action,at=2s,target=C1,do=publish+1",
			want{picture.Processed: {"C2", "C2"}}},
		{"a QoS 2 message is delivered once", mqtt + "action,at=1s,target=C2,do=lose+PUBREC;action,at=2s,target=C1,do=publish+2;crash,start=2.1s,end=5s,target=S1",
			want{picture.Processed: {"C2"}, picture.Acknowledged: {"C1", "S1"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if !strings.Contains(c.name, "twice") && !strings.Contains(c.name, "two") && !strings.Contains(c.name, "lost") {
				testflags.OnlySlow(t)
			}
			run := recordLink(t, c.link)
			for _, s := range run.Steps() {
				t.Log(s.At, s.Kind, s.Route, s.Text)
			}
			assert.Equal(t, "ok", run.Verdict, run.Failure)
			assert.Less(t, len(run.Steps()), 30)
			for kind, boxes := range c.want {
				assert.Equal(t, boxes, reached(run, kind, "m1"), kind)
			}
		})
	}
}

func TestUnsupportedActionsAreRejected(t *testing.T) {
	for fault, problem := range map[string]string{
		"target=C1,do=jump":                 "want an action such as publish+topic+order.new or bind+",
		"target=C1,do=publish+topic":        `C1 does not support "publish+topic"`,
		"target=C1,do=publish+headers+a":    `exchange: "headers" is not one of direct, topic, fanout`,
		"target=C1,do=publish+topic+a%20b":  `routing key: invalid value "a b"`,
		"target=S1,do=publish+topic+a":      "S1 does not support actions",
		"target=C2,do=consume+orders":       `C2 does not support "consume+orders"`,
		"target=C9,do=publish+topic+orders": "C9",
	} {
		link, err := recording.ParseLink("queue-playground/raft/1?v=8&faults=action,at=1s," + fault)
		require.NoError(t, err)
		_, err = link.Record()
		assert.ErrorContains(t, err, problem)
	}
	_, err := recording.ParseLink("log-playground/raft/1?v=8")
	assert.ErrorContains(t, err, "runs only on insync")
}

// The in-sync replicas wrap each message to route it to a partition.
func TestPlayerNamesWrappedMessages(t *testing.T) {
	link, err := recording.ParseLink("insync-simple/insync/1?v=8&set=duration=1s")
	require.NoError(t, err)
	run, err := link.Record()
	require.NoError(t, err)
	assert.Contains(t, run.Messages, "Fetch")
	assert.NotContains(t, run.Messages, "envelope")
	for _, detail := range run.Details() {
		for _, e := range detail.Events {
			require.NotEqual(t, "envelope", e.Name)
		}
	}
}

// partsAt returns the elements that the queue view shows at a step.
func partsAt(b *picture.Board, step int) (parts []picture.Part) {
	for _, p := range b.Parts {
		if p.From <= step && (p.To == 0 || p.To > step) {
			parts = append(parts, p.Part)
		}
	}
	return parts
}

// partsAtTime returns the elements that the queue view shows at a time.
func partsAtTime(run *recording.Run, at time.Duration) []picture.Part {
	steps := run.Steps()
	last := len(steps) - 1
	for steps[last].At > at {
		last--
	}
	return partsAt(run.CloseUp.Picture, last)
}

// When a fault ends, each machine handles its backlog before the next machine resumes.
func TestQueueViewShowsEveryResumedMachine(t *testing.T) {
	pausedAt := func(run *recording.Run, at time.Duration) (names []string) {
		for _, name := range []string{"S1", "S2", "S3", "C1", "C2"} {
			if slices.Contains(partsAtTime(run, at), picture.Part(picture.Status{Machine: name, State: "paused"})) {
				names = append(names, name)
			}
		}
		return names
	}
	for _, protocol := range []string{"raft", "paxos"} {
		for _, target := range []string{"S2", "S2+S3", "S1+S2+S3", "S1+C2"} {
			t.Run(protocol+"/"+target, func(t *testing.T) {
				run := recordLink(t, "queue-playground/"+protocol+"/1?v=8&set=duration=2s&faults=pause,start=1s,end=1.5s,target="+target)
				assert.Equal(t, strings.Split(target, "+"), pausedAt(run, time.Second))
				assert.Empty(t, pausedAt(run, 1500*time.Millisecond))
			})
		}
	}
}

// Without a majority, S1 steps down, and no server can replace it.
func TestQueueViewShowsLeaderSteppingDown(t *testing.T) {
	leadersAt := func(run *recording.Run, at time.Duration) (names []string) {
		for _, part := range partsAtTime(run, at) {
			if box, ok := part.(picture.Box); ok && box.Note == "leader" {
				names = append(names, box.ID)
			}
		}
		return names
	}
	for _, protocol := range []string{"raft", "paxos"} {
		t.Run(protocol, func(t *testing.T) {
			run := recordLink(t, "queue-playground/"+protocol+"/1?v=8&set=duration=4s&faults=crash,start=1s,end=2.5s,target=S2+S3")
			assert.Equal(t, []string{"S1"}, leadersAt(run, time.Second))
			assert.Empty(t, leadersAt(run, 2400*time.Millisecond))
			assert.Len(t, leadersAt(run, 4*time.Second), 1)
		})
	}
}

// Random sequences of the actions that the queue view offers must not cause a violation in any playground.
func TestPlaygroundsPassUnderRandomActions(t *testing.T) {
	testflags.OnlySlow(t)
	for _, path := range []string{"queue-playground/raft", "queue-playground/paxos", "log-playground/insync", "mqtt-playground/mqtt"} {
		for seed := range uint64(3) {
			r := rand.New(rand.NewPCG(seed, 1))
			link, err := recording.ParseLink(fmt.Sprintf("%s/%d?v=8", path, seed))
			require.NoError(t, err)
			s, p, err := link.Setting()
			require.NoError(t, err)
			tape := lab.NewTape(s, p, seed)
			for at := time.Second; len(link.Faults) < 40; at += time.Duration(1+r.IntN(600)) * time.Millisecond {
				tape.Record(at-1, 1e9)
				var offered []picture.Action
				for _, part := range partsAt(tape.Picture, len(tape.Picture.Steps)-1) {
					if a, ok := part.(picture.Action); ok {
						weight := map[string]int{"publish": 8, "restart": 6}[a.Name]
						offered = append(offered, slices.Repeat([]picture.Action{a}, 1+weight)...)
					}
				}
				a := offered[r.IntN(len(offered))]
				words := []string{a.Name}
				for _, f := range a.Fields {
					choices := f.Choices
					if choices == nil {
						choices = []string{f.Value, "order", "order.error", "#", "bob"}
					}
					words = append(words, choices[r.IntN(len(choices))])
				}
				link.Faults = append(link.Faults, picture.Fault(at, sim.Target(a.Target), words))
				s, _, err = link.Setting()
				require.NoError(t, err)
				if !tape.AddFaults(s) {
					tape = lab.NewTape(s, p, seed)
				}
			}
			link.Faults = append(link.Faults, sim.Heal{Instant: sim.At(30 * time.Second), Target: "all+clients"})
			run, err := link.Record()
			require.NoError(t, err)
			assert.Equal(t, "ok", run.Verdict, "%s\n%s", link, run.Failure)
			if seed == 0 {
				s, err = lab.ByName(link.Scenario)
				require.NoError(t, err)
				assert.Equal(t, run.Result.Fingerprint, run.Result.Freeze().Run(s, p).Fingerprint, "a replay of %s", path)
			}
		}
	}
}

// The queue view must agree with the checkers' results, which are computed independently of it.
func TestQueueViewAgreesWithCheckers(t *testing.T) {
	testflags.OnlySlow(t)
	for _, text := range []string{
		"queue-poison/raft/1?v=8", "queue-failover/paxos/1?v=8", "queue-slow-consumer/raft/1?v=8", "queue-unknown-receive/raft/1?v=8", "log-groups/raft/1?v=8",
		"queue-swarm/raft/2?v=8", "queue-swarm/raft/3?v=8", "queue-swarm/paxos/5?v=8", "queue-failover/backup/1?v=8", "insync-swarm/insync/1?v=8", "insync-swarm/insync/4?v=8", "mqtt-swarm/mqtt/1?v=8",
	} {
		t.Run(text, func(t *testing.T) {
			link, _ := recording.ParseLink(text)
			s, p, _ := link.Setting()
			run := recordLink(t, text)
			require.Equal(t, lab.Run(s, p, link.Seed).Fingerprint, run.Result.Fingerprint, "recording the view must not change the run")
			count := make(map[picture.Kind]int)
			for _, step := range run.Steps() {
				count[step.Kind]++
				require.Regexp(t, `^\S([^%]|\d%[ )])*\.$`, step.Text)
			}
			t.Log(len(run.Steps()), len(run.CloseUp.Picture.Parts), run.Events, count)
			assert.Positive(t, count[picture.Published])
			assert.Positive(t, count[picture.Delivered])
			if m := run.Result.Messages; m != nil && p.Name != "backup" && s.Name != "queue-swarm" {
				assert.Equal(t, m.Dead, count[picture.DeadLettered])
				for _, part := range partsAt(run.CloseUp.Picture, len(run.Steps())-1) {
					item, ok := part.(picture.Item)
					assert.False(t, ok && strings.HasPrefix(item.Box, "queue"), "the queues are drained, but the view shows %v", item)
				}
			}
		})
	}
}

func TestMQTTLatency(t *testing.T) {
	run := recordLink(t, "mqtt-playground/mqtt/1?v=8&faults=action,at=2s,target=C1,do=publish+1")
	assert.Equal(t, 40*time.Millisecond, run.Result.Operations[1].Latency(), "two hops of 20 ms")
}
