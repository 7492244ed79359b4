package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

func TestCaptionsFollowActions(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=400ms")
	press(t, ctx, "1")
	clickAction(t, ctx, "pause", "pause,start=")
	await(t, ctx, said+` === "S1 is paused."`)
	seek(t, ctx, 450)
	await(t, ctx, said+` === "S1 is the leader in term 1, but it is paused."`)
	picture(t, ctx, "paused-leader")
	clickAction(t, ctx, "restart", "of=power")
	await(t, ctx, `!document.querySelector("#faults").textContent.includes("restarted") && !`+said+`.includes("restart")`)

	seek(t, ctx, 600)
	press(t, ctx, "3")
	do(t, ctx, click("#actions summary"))
	clickAction(t, ctx, "wipe", "wipe,start=")
	await(t, ctx, said+` === "S3 crashes and loses its in-memory state and its disk contents."`)

	// A server that loses a vote violates an invariant, so this disk is wiped before the first election.
	ctx = visit(t, player(t)+"/#sandbox/raft/1?v=8&at=restart&faults=wipe,start=50ms,end=100ms,target=S3")
	await(t, ctx, said+` === "S3 restarts with an empty disk."`)
}

func TestSavedImageDescribesRun(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=450ms&faults=pause,start=400ms,target=S1")
	const want = "S1 is the leader in term 1, but it is paused."
	for range 2 {
		if svg := string(saveImage(t, ctx, "svg")); !strings.Contains(svg, ">"+want+"<") {
			t.Errorf("the image does not contain the caption %q: %s", want, svg)
		}
		await(t, ctx, said+`.startsWith("Saved ")`)
	}
}

func TestCompareCarriesFaults(t *testing.T) {
	const crash = "faults=crash,start=400ms,target=S3"
	address := player(t)
	for link, want := range map[string]struct{ runs, note string }{
		"sandbox/raft/1?v=8&" + crash: {"sandbox/raft/1?v=8&" + crash + "~vs~sandbox/paxos/1?v=8&" + crash, ""},
		"steady/raft/1?v=8&set=duration=1s;terms=own&" + crash: {
			"steady/raft/1?v=8&set=duration=1s&" + crash + "~vs~steady/paxos/1?v=8&set=duration=1s&" + crash, "",
		},
		"sandbox/paxos/1?v=8&set=write-quorum=2&" + crash: {
			"sandbox/paxos/1?v=8&set=write-quorum=2&" + crash + "~vs~sandbox/raft/1?v=8&" + crash,
			"The Raft run has no equivalent of the setting write-quorum=2.",
		},
	} {
		t.Run(link, func(t *testing.T) {
			ctx := visit(t, address+"/#"+link)
			do(t, ctx, evaluate(`play.showTools(true)`), click("#compare summary"), click("#compare .menu button:first-child"))
			awaitRuns(t, ctx, want.runs)
			await(t, ctx, `play.state.runs.every((run) => run.recording.faults[0].servers[0] === 2)`)
			await(t, ctx, fmt.Sprintf(`document.querySelector("#problem").textContent === %q`, want.note))
		})
	}
}

// Starting or ending a comparison leaves the cursor where it is, but must still update the caption.
func TestCaptionMovesToItsRunInComparison(t *testing.T) {
	const caption = "S1 is the leader in term 1, but it is paused."
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&faults=pause,start=400ms,target=S1&at=450ms")
	await(t, ctx, fmt.Sprintf(`%s === %q`, said, caption))
	do(t, ctx, evaluate(`play.showTools(true)`), click("#compare summary"), click("#compare .menu button:first-child"))
	await(t, ctx, fmt.Sprintf(`play.state.runs.length === 2 && %s === "" && %s[0] === %q`, said, captions, caption))
	do(t, ctx, click("#undo"))
	await(t, ctx, fmt.Sprintf(`play.state.runs.length === 1 && %s === %q`, said, caption))
}

func TestPausedServerIsLabelled(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&faults=pause,start=400ms,target=S1&at=450ms")
	await(t, ctx, `document.querySelector(".spot.server").ariaLabel === "S1: leader, term 1, paused"`)
	if svg := ask[string](t, ctx, `play.picture().text`); !strings.Contains(svg, ">leader, paused<") {
		t.Errorf(`want the label "leader, paused" in %s`, svg)
	}
}

// A value that a Paxos server has learned has no ballot, and has the colour of the other servers' copies.
func TestLearnedSlotLooksLikeAgreement(t *testing.T) {
	ctx, _ := openSteps(t, "gap/47")
	do(t, ctx, poll(logs+`.includes("S1: 1.1 no-op c3 (3 in total, 3 committed)")`))
	picture(t, ctx, "learned-slot")
	svg := ask[string](t, ctx, `play.picture().text`)
	if strings.Contains(svg, "0.0<") || strings.Count(svg, ">learned<") != 2 {
		t.Errorf("want two learned slots and no ballot 0.0 in %s", svg)
	}
	colour := ask[string](t, ctx, `play.termColour("2.3")`)
	if got := strings.Count(svg, `fill="`+colour+`"`); got != 6 {
		t.Errorf("%d boxes have the colour of ballot 2.3, want slots 2 and 3 on all three servers", got)
	}

	ctx = visit(t, player(t)+"/#sandbox/paxos/1?v=8&at=2s&faults=crash,start=390ms,end=700ms,target=S5;request,at=400ms,from=C1,to=S1")
	await(t, ctx, scene+`.servers.map((s) => s.entry(1).term).join() === "1.1,1.1,1.1,1.1,"`)
}

// A producer's next message is not part of the queue's length.
func TestBacklogSummaryRespectsLimit(t *testing.T) {
	ctx := read(t, player(t)+"/course/q1-why-queues.html")
	const summary = `document.querySelector("[data-challenge] [role=status]").textContent`
	until(t, ctx, summary+`.includes("the queue held at most 50. Up to ")`)
	do(t, ctx, focus(`[data-challenge] [name=queue-limit]`), chromedp.KeyEvent(kb.End))
	for _, want := range [][2]string{{"d", "Messages dropped"}, {kb.End, "Messages rejected"}} {
		do(t, ctx, focus(`[data-challenge] [name=overflow]`), chromedp.KeyEvent(want[0]))
		until(t, ctx, summary+`.includes("the queue held at most 100. `+want[1]+`")`)
	}
}
