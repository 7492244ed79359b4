package scenarios_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/examples/vr"
	"quorumlab/lab"
	"quorumlab/node"
	_ "quorumlab/report" // enables the diagrams for -artifacts
	"quorumlab/rsm"
	"quorumlab/sim"
)

// These scripts reproduce common examples from lectures on consensus and queues. With -artifacts, each
// test writes a sequence diagram. The tour contains one more case, TestRecovery.

// lecture returns a scenario with three servers that run the protocols without their optimisations.
func lecture(name, title string) lab.Scenario {
	return lab.Scenario{
		Name:  name,
		Title: title,
		Set:   map[string]string{"leader": "S1", "additions": "off", "latency": "5ms"},
	}
}

func TestDiagramOfWrite(t *testing.T) {
	scenario := lecture("write", "With a stable leader, both protocols commit in one round trip")
	scenario.DiagramFrom = time.Second
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Wait(time.Second)
		cluster.Put("y", "2")
	})
}

func TestDiagramOfElection(t *testing.T) {
	scenario := lecture("election", "Leader crash: both elect in one round; Raft adds a no-op")
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Wait(100 * time.Millisecond)
		cluster.Crash("S1")
		cluster.Wait(400 * time.Millisecond)
		cluster.Put("y", "2")
	})
}

func TestDiagramOfSplitVote(t *testing.T) {
	scenario := lecture("split-vote", "Two candidates: Raft splits the vote; in Paxos, the higher ballot wins")
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Wait(100 * time.Millisecond)
		cluster.Crash("S1")
		cluster.Wait(100 * time.Millisecond)
		cluster.Begin(sim.Expiry{Target: "S2+S3"})
		cluster.Wait(time.Second)
	})
}

func TestDiagramOfPartition(t *testing.T) {
	scenario := lecture("partition", "An isolated leader cannot commit; the majority elects a new one")
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Wait(100 * time.Millisecond)
		cluster.Partition("S1", "S2+S3")
		cluster.Client(1).Start(rsm.Put("y", "2"))
		cluster.Wait(time.Second)
	})
}

func TestDiagramOfLogRepair(t *testing.T) {
	scenario := lecture("log-repair", "The partition heals, and the new leader overwrites y←2 on S1")
	scenario.Protocols = []lab.Protocol{lab.Raft}
	scenario.DiagramFrom = 2 * time.Second
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Partition("S1", "S2+S3")
		cluster.Client(1).Start(rsm.Put("y", "2")) // S1 cannot commit this write
		cluster.Client(cluster.WaitForLeader(1)).Put("y", "3")
		cluster.Wait(scenario.DiagramFrom - cluster.Now())
		cluster.Heal()
		cluster.WaitForSameState()
	})
}

func TestDiagramOfRedelivery(t *testing.T) {
	scenario := lab.Queues{"orders": {Lease: time.Second}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 5},
		lab.Consumer{Queue: "orders"}.Handle(func(job *lab.Job) {
			job.EffectOnce("charge", job.Text)
			job.Acknowledge()
		}),
	)
	scenario.Name = "redelivery"
	scenario.Title = "A consumer crashes, and its message is redelivered"
	scenario.Seeds = 1
	scenario.Protocols = []lab.Protocol{lab.Raft}
	scenario.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(3*time.Second, 5*time.Second), Target: "C2"}}
	scenario.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	lab.Test(t, scenario)
}

func TestDiagramOfCustomProtocol(t *testing.T) {
	viewstamped := lab.Protocol{
		Name: "vr", Family: "Viewstamped Replication",
		Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return func(env node.Env) node.Handler { return vr.New(env, servers, machine()) }
		},
		Guarantees: lab.Guarantees{NoDisk: true},
	}
	lab.Scenario{
		Name:      "custom-protocol",
		Title:     "The primary crashes in Viewstamped Replication",
		Protocols: []lab.Protocol{viewstamped},
		Set:       map[string]string{"latency": "5ms"},
	}.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Wait(100 * time.Millisecond)
		cluster.CrashLeader()
		cluster.Wait(time.Second)
	})
}

func TestDiagramOfDuplicateWrite(t *testing.T) {
	scenario := lecture("duplicate-write", "Without deduplication, a retry is applied twice")
	scenario.Protocols = []lab.Protocol{lab.Raft}
	scenario.Workload = lab.CounterWorkload()
	scenario.Set["deduplication"] = "off"
	scenario.DiagramFrom = time.Second
	scenario.WantViolation = "Linearizability"
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		client := cluster.Client(cluster.WaitForLeader())
		cluster.Wait(time.Second)
		cluster.Begin(sim.OneMessage{From: "S1", To: "C1", Is: sim.Lost})
		client.Do(rsm.Add(1))
	})
}

// This test draws a diagram for one column of a book, which is 85 mm wide.
func TestDiagramForBook(t *testing.T) {
	scenario := lecture("book", "Both protocols commit a write in one round trip")
	runs := scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) { cluster.Put("x", "1") })
	files, err := lab.SequenceDiagram(85, 0, runs...)
	require.NoError(t, err)
	for _, file := range files {
		require.NoError(t, file.Write(filepath.Join(t.ArtifactDir(), file.Name)))
	}
}
