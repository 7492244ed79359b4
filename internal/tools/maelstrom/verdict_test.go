package maelstrom

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
)

// These nodes are unusual but correct, so our additional rules must not report them.
func TestUnusualButCorrectNodesPass(t *testing.T) {
	late := func(kind string, nth int, b behaviour) behaviour {
		return sometimes(kind, nth, delaying(5*time.Second, b))
	}
	for _, c := range []struct {
		workload, name string
		behaviour      behaviour
	}{
		{"lin-kv", "late write", late("write", 3, correct)},
		{"lin-kv", "late read", late("read", 30, correct)},
		{"lin-kv", "late rejection", late("write", 3, rejecting(11))},
		{"broadcast", "late broadcast", late("broadcast", 20, correct)},
		{"broadcast", "late read", late("read", 20, correct)},
		{"broadcast", "acknowledged after the final reads", sometimes("broadcast", 20, func(n *fakeNode, r object) object {
			n.reply(18*time.Second+100*time.Microsecond-n.now, r, object{})
			return nil
		})},
		{"pn-counter", "late addition", late("add", 20, correct)},
		{"txn-list-append", "late transaction", late("txn", 20, correct)},
		{"kafka", "late send", late("send", 20, correct)},
		{"kafka", "late poll", late("poll", 50, correct)},
		{"kafka", "commit of unknown outcome", sometimes("commit_offsets", 3, rejecting(13))},
		{"kafka", "no commit is kept", setting("list_committed_offsets", "offsets", `{}`)},
		{"kafka", "next offset reported as committed", editing("list_committed_offsets", func(n *fakeNode, r object) {
			next := object{}
			for key, offset := range n.shared.committed {
				next[key] = offset.(float64) + 1
			}
			r["offsets"] = next
		})},
		{"kafka", "offsets begin at 1000", beginningAt1000},
	} {
		o := small(c.workload)
		o.TimeLimit, o.Rate = 8, 20
		r, text := runFakesOnce(t, o, c.behaviour)
		assert.Equal(t, "ok", r.verdict().String(), "%s/%s: %s", c.workload, c.name, text)
	}
}

// beginningAt1000 numbers records from offset 1000, and reports that offset as committed.
func beginningAt1000(n *fakeNode, request object) object {
	const first = 1000
	switch request["type"] {
	case "send":
		return object{"offset": correct(n, request)["offset"].(int) + first}
	case "list_committed_offsets":
		return object{"offsets": object{"8": first, "9": first}}
	case "poll":
		offsets := request["offsets"].(object)
		for key, offset := range offsets {
			offsets[key] = max(offset.(float64)-first, 0)
		}
	}
	return editingPolls(func(records [][]any) [][]any {
		for _, record := range records {
			record[0] = record[0].(int) + first
		}
		return records
	})(n, request)
}

// The nodes lose the last second of writes and then reject requests for a while, as they might after an election.
func TestLostWritesToOldKeysAreDetected(t *testing.T) {
	o := small("lin-kv")
	o.TimeLimit = 12
	_, text := runFakesOnce(t, o, func(n *fakeNode, request object) object {
		switch {
		case n.now < 9*time.Second:
			defer func() { n.earlier = n.shared.copy() }()
		case n.now >= 11*time.Second:
			return n.apply(n.earlier, request)
		case n.now >= 10*time.Second:
			return failure(11)
		}
		return correct(n, request)
	})
	assert.Contains(t, text, "not linearizable")
}

func TestWritesWithUnknownOutcomeAreLimitedPerKey(t *testing.T) {
	o := small("lin-kv")
	o.TimeLimit, o.Rate = 3, 200
	r, text := runFakesOnce(t, o, sometimes("write", 2, func(n *fakeNode, request object) object {
		correct(n, request)
		return failure(13)
	}))
	assert.Equal(t, "ok", r.verdict().String(), text)
	most := 0
	for key := range r.driver.writes {
		most = max(most, r.driver.unknownWrites(key))
	}
	assert.Equal(t, 10, most)
}

func TestRunDoesNotPassIfMaelstromWouldRejectIt(t *testing.T) {
	r, text := runFakesOnce(t, small("lin-kv"), sometimes("cas", 1, rejecting(22)))
	assert.Equal(t, "unknown", r.verdict().String(), text)
	assert.Contains(t, text, "may be due to chance")

	// Only reads of missing keys fail in this run, and they must count against availability.
	o := small("lin-kv")
	r, _ = runFakesOnce(t, o, correct)
	counts := r.driver.counts()
	o.Availability = fmt.Sprint(float64(counts.OK) / float64(counts.all()))
	r, text = runFakesOnce(t, o, correct)
	assert.Equal(t, "violation", r.verdict().String(), text)
	assert.Contains(t, text, "Availability: Only")

	// The node drops one key's committed records, which must not stop the final polls from reading the other keys.
	o = small("kafka")
	o.Rate, o.MaxWritesPerKey = 100, 4
	r, text = runFakesOnce(t, o, editing("poll", func(n *fakeNode, reply object) {
		if n.now > 3*time.Second {
			delete(reply["msgs"].(map[string][][]any), "10")
		}
	}))
	assert.Equal(t, "violation", r.verdict().String(), text)
	assert.Contains(t, text, `for key "10" was acknowledged, but no poll returned that record`)
	assert.NotContains(t, text, "no poll reached")
	assert.Greater(t, len(r.driver.logs.highest), 8)
}

func TestStricterRulesDoNotHideOtherViolations(t *testing.T) {
	o := small("txn-rw-register")
	atLevel("read-committed")(&o)
	zeros := editingReads(zeroForNull)
	r, text := runFakes(t, o, zeros)
	assert.Equal(t, newKeysAreNull, r.Invariant)
	assert.Contains(t, text, "This check is stricter than Maelstrom, which may pass this run.")
	assert.Contains(t, text, "apart from the violations below, the history is read")

	o.Availability = "total"
	r, text = runFakes(t, o, func(n *fakeNode, request object) object {
		if n.nth(request, "txn", 5) {
			return failingAfterApplying(0)(n, request)
		}
		return zeros(n, request)
	})
	assert.Equal(t, "Isolation", r.Invariant)
	assert.Empty(t, r.Stricter)
	assert.Empty(t, r.Rest)
	require.Len(t, r.Others, 2, text)
	assert.Equal(t, []string{available, newKeysAreNull}, []string{r.Others[0].Invariant, r.Others[1].Invariant})
	assert.Contains(t, text, "Another violation in the run of seed 1:\nNew Keys Are Null: ")
}

// Each hint must appear when it applies to the run, and only then.
func TestHintsAppearOnlyWhenApplicable(t *testing.T) {
	repeating := func(n *fakeNode, request object) object {
		n.reply(0, request, correct(n, request))
		return correct(n, request)
	}
	for name, c := range map[string]struct {
		workload  string
		behaviour behaviour
		says, not string
	}{
		"wrong in_reply_to": {"echo", setting("echo", "in_reply_to", "1"), `(?s)Availability.*in this case the integer 2.*"in_reply_to":1`, "Warning"},
		"duplicate replies": {"echo", func(n *fakeNode, request object) object {
			if n.nth(request, "echo", 50) {
				return nil
			}
			return repeating(n, request)
		}, "no reply within 5s", "in_reply_to field must contain"},
		"null for an object": {"kafka", sometimes("poll", 5, setting("poll", "msgs", "null")), `(?s)seed 1: ok.*Warning: A malformed reply.*"msgs"`, "violation"},
		"another type is malformed": {"g-set", func(n *fakeNode, request object) object {
			if request["type"] == "add" {
				return failure(10)
			}
			return sometimes("read", 5, setting("read", "value", "1"))(n, request)
		}, `(?s)Warning: A malformed reply.*Requests Succeed: No add request`, "Well-Formed Reply:"},
		"objects as IDs": {"unique-ids", editing("generate", func(_ *fakeNode, r object) { r["id"] = object{"n": r["id"]} }), `(?s)seed 1: ok.*Warning: .*\{"n":1\} and \{"n":2\}`, "violation"},
		"lists as IDs":   {"unique-ids", editing("generate", func(_ *fakeNode, r object) { r["id"] = []any{"n", r["id"]} }), "seed 1: ok", "Warning"},
		"stricter, but Maelstrom fails it too": {"lin-kv", func(n *fakeNode, request object) object {
			if request["type"] == "cas" {
				return failure(preconditionFailed)
			}
			return sometimes("read", 10, rejecting(keyDoesNotExist))(n, request)
		}, `(?s)Warning: No cas request.*Maelstrom would fail this run.*This check is stricter`, "Another violation"},
		"late error":               {"lin-kv", sometimes("write", 2, failingAfterApplying(time.Second)), `(?s)violation.*→ n\d: write.*"code":11.*stricter.*after the client's timeout`, "error 20"},
		"garbage is not a default": {"txn-rw-register", editingReads(func(any) any { return 999 }), "999", "must return null"},
	} {
		_, text := runFakesOnce(t, small(c.workload), c.behaviour)
		assert.Regexp(t, c.says, text, name)
		assert.NotContains(t, text, c.not, name)
	}
}

func TestClientCrashIsNotCountedAsRequest(t *testing.T) {
	o := small("kafka")
	o.Rate = 250
	r, text := runFakesOnce(t, o, correct)
	require.Contains(t, string(r.driver.history(asObserved)), `"f":"crash"`)
	assert.Contains(t, text, " 0 unknown")
	assert.NotContains(t, text, "no response")
}

// proxy forwards lin-kv requests to the given service, and applies edit to the replies.
func proxy(service string, edit func(reply object)) behaviour {
	return func(n *fakeNode, m object) object {
		switch {
		case n.from == setupClient:
			return object{}
		case n.from == service:
			request := n.waiting[int(m["in_reply_to"].(float64))]
			delete(m, "client")
			delete(m, "in_reply_to")
			edit(m)
			n.reply(0, request, m)
		default:
			n.send(0, service, object{"type": m["type"], "msg_id": len(n.waiting), "key": m["key"], "value": m["value"], "from": m["from"], "to": m["to"]})
			n.waiting = append(n.waiting, m)
		}
		return nil
	}
}

func TestReportIdentifiesStaleService(t *testing.T) {
	o := small("lin-kv")
	o.Rate = 100
	for _, service := range []string{"seq-kv", "lww-kv"} {
		_, text := runFakesOnce(t, o, proxy(service, func(object) {}))
		assert.Regexp(t, service+` sent n\d a stale reply`, text)
	}
	o.Nodes = o.Nodes[:1] // with a single node, seq-kv is never stale
	_, text := runFakesOnce(t, o, proxy("seq-kv", func(reply object) {
		if reply["value"] != nil {
			reply["value"] = 7
		}
	}))
	assert.Contains(t, text, "not linearizable")
	assert.NotContains(t, text, "stale")
}

func TestReportStatesThatShrinkingTimedOut(t *testing.T) {
	o := small("lin-kv")
	o.TimeLimit, o.Shrink = 1, time.Nanosecond
	r, text := runFakes(t, o, func(n *fakeNode, request object) object {
		if request["type"] == "write" && request["value"] != 0.0 {
			return failingAfterApplying(0)(n, request)
		}
		return correct(n, request)
	})
	assert.True(t, r.ShrinkTimedOut)
	assert.Contains(t, text, "Stopped at its time limit")
}

func TestShrunkRunReportsTimesInSeconds(t *testing.T) {
	o := small("lin-kv")
	o.TimeLimit, o.Shrink = 1, time.Hour
	r, text := runFakes(t, o, func(n *fakeNode, request object) object {
		if request["type"] == "write" && request["value"] != 0.0 {
			return failingAfterApplying(0)(n, request)
		}
		return correct(n, request)
	})
	require.NotNil(t, r.Shrunk, text)
	assert.Equal(t, 2, r.Shrunk.Operations.all(), text)
	assert.Regexp(t, `called at 0\.\d{4}s`, text)
	assert.NotContains(t, text, "time limit")

	early := driver{calls: []*call{{time: 10_000_001}}}
	assert.Equal(t, "client c2, called at 0.0100s, at 7", early.inRunTerms("client 1002, called at 10000001, at 7"))
}

func TestInterruptKeepsTheLogs(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := small("echo")
	o.Out, o.Seeds = t.TempDir(), 50
	var progress fmt.Stringer
	o.Working = func(what string, details ...fmt.Stringer) func() {
		if what == "running" {
			progress = details[0]
		}
		return func() {}
	}
	r, err := fakeTest(ctx, t, o, func(n *fakeNode, request object) object {
		if n.now > time.Second {
			cancel()
		}
		return correct(n, request)
	}).execute()
	assert.ErrorIs(t, err, context.Canceled)
	require.NotNil(t, r)
	assert.Equal(t, "unknown", r.Verdict)
	assert.Regexp(t, `^The test was interrupted at \d\.\d+s, after \d+ messages\.`, r.Problem)
	assert.Regexp(t, `^seed \d+ at \d\.\d of 2 virtual seconds, \d+ messages`, progress.String())
	assert.Less(t, len(r.Seeds), o.Seeds)
	assert.FileExists(t, filepath.Join(r.Folder, "node-logs", "n1.log"))
	assert.FileExists(t, filepath.Join(r.Folder, "history.jsonl"))
}

func TestSlowRunsSuggestRealTime(t *testing.T) {
	p := &progress{length: time.Minute, traced: true}
	assert.NotContains(t, p.String(), "--real-time", "a slow start must not trigger the suggestion")
	p.began.Store(new(time.Now().Add(-time.Hour)))
	p.now.Store(int64(time.Second))
	p.messages.Store(9000)
	assert.Equal(t, "at 1.0 of 60 virtual seconds, 9000 messages, slow: try --real-time", p.String())
	p.traced = false
	assert.NotContains(t, p.String(), "--real-time")
}

func TestHTMLReportUsesNodeNames(t *testing.T) {
	o := small("broadcast")
	o.Nodes, o.Rate, o.Out = []string{"left", "right"}, 10, t.TempDir()
	o.Schedule = filepath.Join(t.TempDir(), "faults.json")
	require.NoError(t, os.WriteFile(o.Schedule, []byte(`{"version":1,"faults":[{"kind":"partition","start":"1s","side":"right"}]}`), 0o644))
	r, text := runFakes(t, o, func(n *fakeNode, m object) object {
		switch m["type"] {
		case "gossip":
			n.own.set = append(n.own.set, m["message"])
			return nil
		case "write_ok":
			return nil
		case "broadcast":
			n.send(0, map[string]string{"left": "right", "right": "left"}[n.name], object{"type": "gossip", "message": m["message"]})
			n.send(0, "seq-kv", object{"type": "write", "msg_id": 1, "key": "S1", "value": 1})
		}
		return unreplicated(n, m)
	})
	require.Equal(t, "violation", r.Verdict, text)
	page, err := os.ReadFile(reportFile(r.Folder))
	require.NoError(t, err)
	_, below, _ := strings.Cut(string(page), `<section id="report">`)
	below, _, _ = strings.Cut(below, "</section>")
	assert.Contains(t, below, "msgs-per-op")
	assert.Contains(t, below, "right partitioned from the other servers")
	assert.Empty(t, regexp.MustCompile(`.{0,40}[ >(][SC]\d[ <):].{0,40}`).FindAllString(below, 3))

	packed, err := base64.StdEncoding.DecodeString(string(regexp.MustCompile(`class="recording" data-name="">([^<]*)`).FindSubmatch(page)[1]))
	require.NoError(t, err)
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	var player struct {
		Runs []struct {
			Recording recording.Recording
			Details   []struct{ Events []recording.Event }
		}
	}
	require.NoError(t, json.NewDecoder(unpacked).Decode(&player))
	shown, events := player.Runs[0].Recording, player.Runs[0].Details[0].Events
	assert.Equal(t, []string{"left", "right", "seq-kv"}, shown.Servers)
	assert.Equal(t, []string{"c1", "c2", "c3", "c4"}, shown.Clients)
	assert.NotRegexp(t, `\bS\d`, string(encode(shown)))
	write := events[slices.IndexFunc(events, func(e recording.Event) bool { return e.Kind == "delivered" && e.Name == "write" })]
	assert.Equal(t, 2, write.Machine)
	assert.Contains(t, write.Text, `"S1"`, "text written by a node must not be rewritten")
	lost := events[slices.IndexFunc(events, func(e recording.Event) bool { return e.Kind == "dropped" })]
	assert.Equal(t, lost.At, shown.Position.At)
}
