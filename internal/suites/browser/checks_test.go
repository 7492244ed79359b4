package browser

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
)

const (
	// In beforeStaleRead, S3 is isolated and has missed the second write.
	beforeStaleRead = "sandbox-reads/raft/1?v=8&set=reads=local&faults=request,at=250ms,from=C1;request,at=345ms,from=C1;" +
		"partition,start=380ms,side=S3;request,at=407ms,from=C1"
	staleRead = beforeStaleRead + ";request,at=470ms,from=C1,to=S3"
	wipedS2   = "sandbox/raft/1?v=8&faults=wipe,start=301ms,end=801ms,target=S2"

	redCaption = `(document.querySelector("#said.bad")?.textContent ?? "")`
)

// resultOfCheck evaluates to the sign and the text of a property in the list of checks.
func resultOfCheck(name string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("li[data-holds]")].map((li) => li.textContent).find((text) => text.slice(2).startsWith(%q))`, name)
}

func wantTexts(t *testing.T, ctx context.Context, selector string, want ...string) {
	t.Helper()
	got := ask[[]string](t, ctx, fmt.Sprintf(`[...document.querySelectorAll(%q)].map((e) => e.lastChild.textContent).sort()`, selector))
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", selector, got, want)
	}
}

func TestSignsDescribeTheRunUpToTheCursor(t *testing.T) {
	address := player(t)
	for link, signs := range map[string]map[string]string{
		staleRead + "&at=493ms": {"Linearizability": "✓", "Election Safety": "✓", "Reads Wait": "?"},
		staleRead + ";request,at=521ms,from=C1;request,at=599ms,from=C1,to=S3&at=493.79ms": {"Linearizability": "✗", "Liveness": "?"},
		staleRead + ";wipe,start=600ms,end=1100ms,target=S3&at=2s": {
			"Linearizability": "✗ LinearizabilityC1 received", "Election Safety": "✗ Election Safetyserver 3 lost", "Log Matching": "?",
		},
		wipedS2 + "&at=300ms":     {"Terms Never": "✓", "Liveness": "?"},
		wipedS2 + "&at=violation": {"Terms Never": "?", "Liveness": "?", "Linearizability": "✓"},
		"sandbox/raft/1?v=8&faults=crash,start=400ms,target=S1+S2+S3;request,at=500ms,from=C1&at=1s": {"Liveness": "?", "Log Matching": "✓"},
		"leader-crash/raft/7?v=8&at=1s": {"Liveness": "✓", "Linearizability": "✓"},
	} {
		ctx := visit(t, address+"/#"+link)
		for name, want := range signs {
			if got := ask[string](t, ctx, resultOfCheck(name)); !strings.HasPrefix(got, want) {
				t.Errorf("%s: the page shows %q, want %q", link, got, want)
			}
		}
	}
}

func TestStepModeTicksNothingAfterAViolation(t *testing.T) {
	ctx, _ := openSteps(t, "membership-2015/-1")
	until(t, ctx, `document.querySelector('.step-invariants [data-holds="false"]') && document.querySelector('.step-invariants [data-holds="unknown"]')`)
	wantTexts(t, ctx, `.step-invariants [data-holds="true"]`)
}

func TestViolationPausesPlayback(t *testing.T) {
	ctx := visit(t, player(t)+"/#"+beforeStaleRead+"&at=465ms")
	resize(t, ctx, 390, 667)
	do(t, ctx, evaluate(`play.start(); play.act({ kind: "ask", server: 2 })`))
	const isPausedAtViolation = `!play.state.playing && play.state.events[0] === play.state.runs[0].recording.broken?.event`
	await(t, ctx, isPausedAtViolation+` && `+redCaption+`.startsWith("Linearizability: C1 received")`)
	await(t, ctx, `document.querySelector("#said").getBoundingClientRect().bottom <= document.querySelector("#controls").getBoundingClientRect().top`)
	picture(t, ctx, "violation-phone")
	caption := ask[string](t, ctx, redCaption)
	if image := ask[string](t, ctx, `play.picture().text`); !strings.Contains(charactersIn(t, []byte(image)), withoutSpace(caption)) {
		t.Errorf("the saved image does not contain %q", caption)
	}
	do(t, ctx, click("#play"))
	await(t, ctx, `play.state.playing && play.state.events[0] > play.state.runs[0].recording.broken.event`)
}

func TestStoppedRunAcceptsNoAction(t *testing.T) {
	ctx := visit(t, player(t)+"/#"+wipedS2+"&at=violation")
	await(t, ctx, redCaption+`.endsWith("The run has stopped.")`)
	do(t, ctx, click(`[data-action="request"]`))
	await(t, ctx, `document.querySelector("#problem").textContent.includes("has stopped")`)
	if ask[bool](t, ctx, `play.state.playing || play.link().includes("request")`) {
		t.Errorf("the page has restarted or changed the run: %s", ask[string](t, ctx, `play.link()`))
	}
}

func TestRecoveryEndsShadedFault(t *testing.T) {
	const faults = "crash,start=352ms,target=S1;partition,start=544ms,side=S4;recovery,at=899ms,target=S1,of=power;recovery,at=1s,target=all,of=links"
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&faults="+faults)
	for ms, want := range map[float64][2]bool{700: {true, true}, 990: {false, true}, 1500: {false, false}} {
		seek(t, ctx, ms)
		image := ask[string](t, ctx, `play.picture().text`)
		if got := [2]bool{strings.Contains(image, ">S1 down"), strings.Contains(image, ">S4 isolated")}; got != want {
			t.Errorf("at %v ms, the crash and the partition are shown: %v, want %v", ms, got, want)
		}
	}
}

func TestComparisonListsTheActionsOfBothRuns(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=500ms~vs~sandbox/paxos/3?v=8")
	do(t, ctx, click(`[data-action="crash"]`))
	await(t, ctx, `document.querySelectorAll("#faults li").length === 2`)
	wantTexts(t, ctx, "#faults .plain", "Paxos: S2 down", "Raft: S1 down")
	do(t, ctx, evaluate(`play.pause()`), click(`#faults [aria-label^="Remove Paxos"]`))
	await(t, ctx, `!play.link().includes("crash")`)
}

func TestProtocolMenuKeepsSettings(t *testing.T) {
	ctx := visit(t, player(t)+"/#"+beforeStaleRead)
	resize(t, ctx, 390, 844)
	do(t, ctx, setValue("#protocol", "paxos"))
	await(t, ctx, `play.link().startsWith("sandbox-reads/paxos/1?v=8&set=reads=local")`)
	await(t, ctx, `document.body.innerText.includes("reads=local")`)
}

func TestResumedLeaderStepsDown(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&faults=pause,start=400ms,target=S1&at=900ms")
	do(t, ctx, evaluate(`play.act({ kind: "restart", server: 0 })`))
	await(t, ctx, `document.querySelector("#said").textContent.startsWith("S1 has resumed and stepped down.")`)
}

func TestPlaygroundShowsNoteAboutOldLink(t *testing.T) {
	ctx := visit(t, player(t)+"/#queue-playground/raft/1?v=4")
	await(t, ctx, `play.state.time > 0 && document.querySelector("#problem").textContent.includes("current version")`)
}

func TestMessageDescriptionNamesItsCommand(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/paxos/1?v=8&faults=request,at=250ms,from=C1,to=S1&at=270ms")
	await(t, ctx, `[...document.querySelectorAll(".spot.message")].some((spot) => spot.ariaLabel.endsWith("Accept 1.1: x←1"))`)
}

func TestCommentEndsWhenTheUserLeavesTheExample(t *testing.T) {
	const hasComment = `!document.querySelector(".step-comment.general")`
	ctx, _ := openSteps(t, "figure-8-overwritten/18")
	until(t, ctx, `document.querySelector(".step-comment").textContent.includes("NOT committed")`)
	do(t, ctx, evaluate(`play.showTools(true)`), enter(".step-command", "heartbeat server=1"))
	until(t, ctx, `play.step.link().includes("heartbeat") && play.step.moment() === 19 && !`+hasComment)
	do(t, ctx, click(".step-back"))
	until(t, ctx, hasComment)
}

func TestStepModeWorksAfterMistypedLink(t *testing.T) {
	ctx := emptyTab(t, "step/figure8")
	do(t, ctx, chromedp.Navigate(player(t)+"/#step/figure8"), visible("#step .spot"))
	until(t, ctx, `document.querySelector(".step-told.bad")?.textContent.includes("figure8")`)
	do(t, ctx, evaluate(`navigator.clipboard.writeText = async () => {}; document.querySelector('[data-save="link"]').click()`))
	until(t, ctx, `document.querySelector(".step-told").textContent === "Copied the link"`)
	do(t, ctx, chromedp.KeyEvent("?"))
	until(t, ctx, `document.querySelector("#keys[open]")?.textContent.includes("Focus the nearest button")`)
}

func TestQueueShowsCountsAndWaivedProperty(t *testing.T) {
	ctx := visit(t, player(t)+"/#queue-unknown-receive/raft/1?v=8")
	await(t, ctx, `/never delivered\s+54\s/.test(play.find("#counts").innerText)`)
	await(t, ctx, resultOfCheck("Lost Message")+`.startsWith("–")`)
	picture(t, ctx, "queue-counts")
}

// A deadline can pass between two events, and the earlier event has not violated anything.
func TestCrossWaitsForTheTimeOfItsViolation(t *testing.T) {
	s, err := lab.ByName("sandbox")
	if err == nil {
		s, err = s.With("duration=1s", "faults=partition,start=400ms,end=900ms,side=S5;request,at=450ms,from=C1")
	}
	if err != nil {
		t.Fatal(err)
	}
	s.Expect = []lab.Expectation{lab.CaughtUpBy(777*time.Millisecond, "S5")}
	ctx := visit(t, recorded(t, recordedRuns{runs: []*recording.Run{recording.Record(s, lab.Raft, 1)}}))
	const crossed = `Boolean(document.querySelector('li[data-holds="false"]') && ` + redCaption + `)`
	do(t, ctx, evaluate(`window.violation = play.state.runs[0].recording.violations[0]; play.goTo(violation.event)`))
	await(t, ctx, `play.state.events[0] === violation.event`)
	if !ask[bool](t, ctx, `play.state.time < violation.at`) {
		t.Fatal("the test needs a violation between two events")
	}
	if ask[bool](t, ctx, crossed) {
		t.Error("the cross appears before the violation")
	}
	press(t, ctx, "b")
	await(t, ctx, `play.state.time === violation.at && location.hash.endsWith("at=violation") && `+crossed)
	press(t, ctx, kb.Home)
	do(t, ctx, evaluate(`play.setSpeed(1); play.start()`))
	await(t, ctx, `!play.state.playing && play.state.time === violation.at && `+crossed)
}

func TestMenusReturnToShownRunAfterInvalidSeed(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8")
	do(t, ctx, evaluate(`play.find("#seed").value = "x"`), setValue("#protocol", "paxos"))
	await(t, ctx, `play.find("#problem").textContent.includes("seed")`)
	if got := ask[string](t, ctx, `play.find("#protocol").value + play.find("#seed").value`); got != "raft1" {
		t.Errorf("the header shows %q above the Raft run with seed 1", got)
	}
}

func TestOnlyPlaybackIsCalledPause(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=400ms")
	press(t, ctx, "1")
	if all := ask[[]string](t, ctx, controls); slices.Contains(all, "Pause") || !slices.Contains(all, "Pause the server") {
		t.Errorf("unexpected controls of a paused player: %q", all)
	}
}
