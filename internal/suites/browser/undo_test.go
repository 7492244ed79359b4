package browser

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// awaitFaults waits until the run has the given number of faults, and the address identifies that run.
func awaitFaults(t *testing.T, ctx context.Context, count int) {
	t.Helper()
	await(t, ctx, fmt.Sprintf(`play.state.runs[0].recording.faults.length === %d && play.address.current() === play.link()`, count))
}

func wantTime(t *testing.T, ctx context.Context, ms float64) {
	t.Helper()
	if got := ask[float64](t, ctx, `play.state.time / 1e6`); got != ms {
		t.Errorf("the cursor is at %v ms, want %v ms", got, ms)
	}
}

func TestUndoRemovesOneChangeAndKeepsTime(t *testing.T) {
	for _, link := range []string{"sandbox/raft/1?v=8&at=400ms", "sandbox/raft/1?v=8&at=400ms~vs~sandbox/paxos/1?v=8"} {
		ctx := visit(t, player(t)+"/#"+link)
		for i := range 3 {
			seek(t, ctx, float64(400+100*i))
			do(t, ctx, evaluate(fmt.Sprintf(`play.act({kind: "pause", server: %d})`, i+1)))
			awaitFaults(t, ctx, i+1)
		}
		const now = 733.25 // between two events
		seek(t, ctx, now)
		awaitFaults(t, ctx, 3)
		copied := visit(t, ask[string](t, ctx, `location.href`))
		wantTime(t, copied, now)
		if _, err := chromedp.Call(ctx, page.BringToFront, cdp.Empty{}); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			action chromedp.Action[chromedp.Void]
			faults int
		}{
			{click("#undo"), 2}, {click("#undo"), 1}, {click("#redo"), 2}, {evaluate(`history.back()`), 1},
			{chromedp.Reload(), 1}, {click("#redo"), 2}, {click("#undo"), 1}, {click("#undo"), 0},
		} {
			do(t, ctx, step.action)
			awaitFaults(t, ctx, step.faults)
			wantTime(t, ctx, now)
		}
		await(t, ctx, `play.find("#undo").disabled && !play.find("#redo").disabled`)
	}
}

// The user acts again before the engine has responded. No change may be lost, and Undo must remove the last change.
func TestUndoWhileChangesArePending(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=400ms")
	const targets = `play.state.runs[0].recording.faults.map((fault) => fault.servers).join()`
	do(t, ctx, evaluate(`for (const server of [1, 2, 2, 3]) play.act({kind: "crash", server}); play.undo()`))
	await(t, ctx, targets+` === "1,2"`)
	do(t, ctx, evaluate(`for (let i = 0; i < 4; i++) play.undo()`)) // the surplus must not leave the page
	awaitFaults(t, ctx, 0)
	do(t, ctx, evaluate(`for (let i = 0; i < 4; i++) play.redo()`))
	await(t, ctx, targets+` === "1,2,3"`)
}

// While Undo waits for the earlier run, moving the cursor must not write the later run to the address.
func TestSlowUndoKeepsItsAddress(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=400ms")
	do(t, ctx, evaluate(`play.act({kind: "crash", server: 1})`))
	awaitFaults(t, ctx, 1)
	do(t, ctx, evaluate(`const {load} = play;
		play.load = (link) => new Promise((resolve) => { window.release = () => resolve(load(link)); });
		play.undo()`), poll(`window.release`))
	if address := ask[string](t, ctx, `play.keepAddress(), location.hash`); strings.Contains(address, "crash") {
		t.Errorf("the earlier step of the history was rewritten to %s", address)
	}
	do(t, ctx, evaluate(`release()`))
	awaitFaults(t, ctx, 0)
}
