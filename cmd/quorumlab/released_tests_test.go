package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/outfile"
	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/sim"
)

// This file reads the files that users' tests wrote with releases 0.6 to 0.18.

// The expectation's time limit is shorter than an election, so the replay must still fail.
func TestReleasedReplayOfExpectation(t *testing.T) {
	down := sim.Between(time.Second, 3*time.Second)
	requireFailedExpectation(t, release06+"/tests/expectation.json", lab.Scenario{
		Schedule: sim.Schedule{sim.Crash{Span: down, Target: sim.Leader}},
		Expect:   []lab.Expectation{lab.AnswersWithin(down, 100*time.Millisecond)},
	}, "raft")
}

// The replay file identifies the source line after which the handler crashes.
func TestReleasedReplayOfHandler(t *testing.T) {
	s := lab.Queues{"orders": {Lease: time.Second}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 2},
		lab.Consumer{Queue: "orders"}.Handle(chargeAndAcknowledge),
	)
	s.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	requireFailedExpectation(t, release06+"/tests/handler.json", s, "raft")
}

// TestReleasedReplayOfPausedHandler replays a crash point that pauses a consumer until its lease expires.
func TestReleasedReplayOfPausedHandler(t *testing.T) {
	consumer := lab.Consumer{Queue: "orders"}.Handle(chargeUnlessRecorded)
	s := lab.Queues{"orders": {Lease: time.Second}}.Scenario(lab.Producer{Queue: "orders", Rate: 2}, consumer, consumer)
	s.Expect = []lab.Expectation{lab.AtMostOnce("orders", "charge")}
	requireFailedExpectation(t, release07+"/tests/paused-handler.json", s, "raft")
}

// TestReleasedReplayWithTimeout replays a run whose expectation raised the client timeout. The scenario
// now specifies a shorter limit, so the timeout must come from the file.
func TestReleasedReplayWithTimeout(t *testing.T) {
	down := sim.Between(time.Second, 8*time.Second)
	requireFailedExpectation(t, release07+"/tests/timeout.json", lab.Scenario{
		Schedule: sim.Schedule{sim.Pause{Span: down, Target: sim.All}},
		Expect:   []lab.Expectation{lab.AnswersWithin(down, time.Second)},
	}, "backup")
}

func TestReleasedReplayOfCallFailure(t *testing.T) {
	consumer := lab.Consumer{Queue: "orders"}.Handle(dropAfterFiveAttempts)
	s := lab.Queues{"orders": {Contract: mq.EffectivelyOnce}}.Scenario(lab.Producer{Queue: "orders", Rate: 2}, consumer)
	s.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	requireFailedExpectation(t, release09+"/tests/call-failure.json", s, "raft")
}

// The replay makes a call fail until the handler gives up, and then crashes the consumer.
func TestReleasedReplayOfCrashWhileGivingUp(t *testing.T) {
	consumer := lab.Consumer{Queue: "orders"}.Handle(saveAfterAcknowledging)
	s := lab.Queues{"orders": {Lease: time.Second}}.Scenario(lab.Producer{Queue: "orders", Rate: 2}, consumer)
	s.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	requireFailedExpectation(t, release016+"/handler-replay.json", s, "raft")
	s.NoAutomaticFaults = true // a replay keeps its faults, although they were automatic
	requireFailedExpectation(t, release016+"/handler-replay.json", s, "raft")
}

// The replay makes a call take effect and then time out, and later calls fail for a limited time.
func TestReleasedReplayOfCallTimeout(t *testing.T) {
	consumer := lab.Consumer{Queue: "orders"}.Handle(chargeAndAcknowledge)
	s := lab.Queues{"orders": {Lease: time.Second}}.Scenario(lab.Producer{Queue: "orders", Rate: 2}, consumer)
	s.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	requireFailedExpectation(t, release017+"/call-timeout-replay.json", s, "raft")
}

// The handler drops a message only if calls fail for two different messages, which requires an outage.
func TestReleasedReplayOfOutage(t *testing.T) {
	consumer := lab.Consumer{Queue: "orders"}.Handle(dropAfterAnotherMessageFails)
	s := lab.Queues{"orders": {Lease: time.Second}}.Scenario(lab.Producer{Queue: "orders", Rate: 2}, consumer)
	s.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	requireFailedExpectation(t, release018+"/outage-replay.json", s, "raft")
}

// TestReleasedReplayOfFailedJobsAndCalls covers each way in which a job or one of its calls can fail.
// Every fault interrupts a job between its two effects, so the next delivery repeats the charge
// regardless of how the failure recurs.
func TestReleasedReplayOfFailedJobsAndCalls(t *testing.T) {
	const path = release017 + "/job-failure-replay.json"
	afterCharge := func(start time.Duration, call int, by sim.Interruption, length time.Duration) sim.Fault {
		return sim.CrashPoint{
			Span: sim.Between(start, start+2*time.Second), Target: "C2", After: "shop_test.go:61",
			Call: call, By: by, Length: sim.Duration(length),
		}
	}
	faults := sim.Schedule{
		afterCharge(0, 1, sim.ByJobFailure, 0),
		afterCharge(2*time.Second, 2, sim.ByCallFailure, 0),
		afterCharge(4*time.Second, 1, sim.ByCallFailure, time.Nanosecond), // fails only one call
		afterCharge(6*time.Second, 1, sim.ByCallTimeout, 100*time.Millisecond),
	}
	replay, err := lab.ReadReplayFile(path)
	require.NoError(t, err)
	require.Equal(t, faults, replay.Schedule)

	consumer := lab.Consumer{Queue: "orders"}.Handle(chargeAndShip)
	s := lab.Queues{"orders": {Lease: time.Second, DeliveryLimit: 3}}.Scenario(lab.Producer{Queue: "orders", Rate: 5}, consumer)
	s.Expect = []lab.Expectation{lab.AtMostOnce("orders", "charge")}
	requireFailedExpectation(t, path, s, "raft")

	// One violation would hide a fault that no longer takes effect, so run each fault alone too.
	for _, fault := range faults {
		replay.Schedule = sim.Schedule{fault}
		require.Equal(t, replay.Failure, replay.Run(s, lab.Raft).Failure, "%v", fault)
	}
	replay.Schedule = sim.Schedule{}
	require.Equal(t, "ok", replay.Run(s, lab.Raft).Verdict.String(), "the violation must need a fault")
}

// TestReleasedReplayOptions covers the fullChunks, only and wantViolation fields of release 0.9.
func TestReleasedReplayOptions(t *testing.T) {
	swarm, err := lab.ByName("swarm")
	require.NoError(t, err)
	for file, s := range map[string]lab.Scenario{
		"tests/only.json":            {Name: "snapshots", Settings: lab.Settings{SnapshotEvery: 20}},
		"swarm-backup-3-replay.json": swarm,
	} {
		path := filepath.Join(release09, file)
		replay, err := lab.ReadReplayFile(path)
		require.NoError(t, err)
		p, err := lab.ProtocolByName(replay.Protocol)
		require.NoError(t, err)
		requireReplayKept(t, textOf(t, path), replay.Run(s, p))
	}
}

// requireFailedExpectation replays a file that must still fail.
func requireFailedExpectation(t *testing.T, path string, s lab.Scenario, protocol string) {
	replay, err := lab.ReadReplayFile(path)
	require.NoError(t, err)
	p, err := lab.ProtocolByName(protocol)
	require.NoError(t, err)
	got := replay.Run(s, p)
	require.Equal(t, "violation", got.Verdict.String(), got.Err)
	requireReplayKept(t, textOf(t, path), got)
}

// An output file that release 0.6 wrote is overwritten, but one that the user has since edited
// is preserved under a new name.
func TestReleasedRecordOfWrittenFiles(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(release06+"/written")))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "changed.txt"), []byte("mine"), 0o644))
	for _, name := range []string{"unchanged.txt", "changed.txt"} {
		require.NoError(t, outfile.WriteFile(filepath.Join(dir, name), []byte("new")))
	}
	require.Equal(t, "new", textOf(t, filepath.Join(dir, "unchanged.txt")))
	require.NoFileExists(t, filepath.Join(dir, "unchanged.old-1.txt"))
	require.Equal(t, "mine", textOf(t, filepath.Join(dir, "changed.old-1.txt")))
}

func TestReleasedRecordOfRun(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(release015+"/written")))
	require.NoError(t, outfile.WriteFile(filepath.Join(dir, "steady-raft-1-schedule.json"), []byte("new")))
	require.NoFileExists(t, filepath.Join(dir, "steady-raft-1-schedule.old-1.json"))
}

// The saved replays refer to line numbers in the following handlers, so their lines must not move.
//
//line shop_test.go:9
func chargeAndAcknowledge(job *lab.Job) {
	job.Effect("charge")
	job.Acknowledge()
}

//line shop_test.go:20
func chargeUnlessRecorded(job *lab.Job) {
	if job.Get(job.Text) == "" {
		job.Set(job.Text, "charged")
		job.Effect("charge")
	}
	job.Acknowledge()
}

//line shop_test.go:30
func dropAfterFiveAttempts(job *lab.Job) {
	if job.Attempt <= 5 {
		job.EffectOnce("charge", job.Text)
	}
	job.Acknowledge()
}

//line shop_test.go:40
func saveAfterAcknowledging(job *lab.Job) {
	if job.Attempt <= 3 {
		job.EffectOnce("charge", job.Text)
	}
	job.Acknowledge()
	if job.Attempt > 3 {
		job.Set("failed/"+job.Text, job.Text)
	}
}

//line shop_test.go:60
func chargeAndShip(job *lab.Job) {
	job.Effect("charge")
	job.Effect("ship")
	job.Acknowledge()
}

//line shop_test.go:70
func dropAfterAnotherMessageFails(job *lab.Job) {
	if err := job.Try(func() { job.EffectOnce("charge", job.Text) }); err != nil {
		if first := job.Get("first failure"); first == "" || first == job.Text {
			job.Set("first failure", job.Text)
			return
		}
	}
	job.Acknowledge()
}
