package browser

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

const (
	// captions evaluates to the captions of two compared runs.
	captions = `[...document.querySelectorAll(".run-caption")].map((line) => line.textContent)`

	raftFailover  = "sandbox/raft/1?v=8&faults=request,at=300ms,from=C1;crash,start=400ms,target=S1"
	paxosFailover = "sandbox/paxos/1?v=8&faults=request,at=300ms,from=C1;crash,start=400ms,target=S1"
)

type playedStep struct {
	Run     int
	Caption string
}

// stepsUntil steps in one direction until the cursor passes a time, and returns the steps without the heartbeats.
func stepsUntil(t *testing.T, ctx context.Context, direction int, ms float64) []playedStep {
	t.Helper()
	all := ask[[]playedStep](t, ctx, fmt.Sprintf(`(async () => {
		const { state } = play, steps = [];
		for (;;) {
			await play.stepBy(%d);
			if (%[1]d * (state.time - %g * 1e6) > 0) return steps;
			while (!play.settled()) await new Promise(requestAnimationFrame);
			steps.push({ run: state.last, caption: play.captionLine(state.last).textContent });
		}
	})()`, direction, ms), chromedp.EvalAwaitPromise)
	return slices.DeleteFunc(all, func(s playedStep) bool { return strings.Contains(s.Caption, "sends a heartbeat") })
}

// Each of two compared runs has the steps and the captions that it has alone, in both directions.
func TestPairHasTheStepsOfBothRuns(t *testing.T) {
	address := player(t)
	ctx := visitCalmly(t, address+"/#"+raftFailover+"&at=399ms~vs~"+paxosFailover)
	together := stepsUntil(t, ctx, 1, 700)
	backwards := stepsUntil(t, ctx, -1, 399)
	slices.Reverse(backwards)
	if !slices.Equal(together, backwards) {
		t.Errorf("the steps are\n%v\nbut backwards, they are\n%v", together, backwards)
	}
	for i, link := range []string{raftFailover, paxosFailover} {
		alone := stepsUntil(t, visitCalmly(t, address+"/#"+link+"&at=399ms"), 1, 700)
		var inPair []playedStep
		for _, s := range together {
			if s.Run == i {
				inPair = append(inPair, playedStep{0, s.Caption})
			}
		}
		if len(alone) < 10 || !slices.Equal(inPair, alone) {
			t.Errorf("%s has the steps\n%v\nbut beside another run, it has\n%v", link, alone, inPair)
		}
	}
}

// The test controls the clock, so that its result does not depend on the speed of the machine.
func TestPairKeepsEachCaptionDuringPlayback(t *testing.T) {
	ctx := visit(t, player(t)+"/#"+raftFailover+"&at=350ms~vs~"+paxosFailover)
	do(t, ctx, evaluate(`window.clock = 0; performance.now = () => clock; play.state.playing = true`))
	captionsAt := func(clock, ms int) []string {
		do(t, ctx, evaluate(fmt.Sprintf(`clock = %d; play.seek(%d * 1e6)`, clock, ms)), poll(`play.settled()`))
		return ask[[]string](t, ctx, captions)
	}
	crash := captionsAt(0, 401)
	if got := captionsAt(1000, 900); !slices.Equal(got, crash) {
		t.Errorf("the captions %q have become %q after only a second", crash, got)
	}
	if got := captionsAt(1300, 900); !strings.Contains(got[0], "leader in term 2") || !strings.Contains(got[1], "leader in ballot 2") {
		t.Errorf("unexpected captions after the election: %q", got)
	}
}

func TestPairInspectsAndDropsMessageOfSecondRun(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&faults=request,at=250ms,from=C1,to=S1&at=270ms~vs~sandbox/paxos/1?v=8&faults=request,at=250ms,from=C1,to=S1")
	at := resultOf(t, ctx, pollFor[[2]float64](`(box => [box.x + box.width / 2, box.y + box.height / 2])(
		document.querySelector('.run:last-child .spot.message[aria-label$="x←1"]').getBoundingClientRect())`))
	do(t, ctx, chromedp.MouseClickXY(at[0], at[1]))
	await(t, ctx, `/^Accept\s[^]*x←1/.test(play.find("#runs .run:last-child .card:not([hidden])").innerText) && play.find("#runs .card").hidden`)
	do(t, ctx, chromedp.MouseClickXY(at[0], at[1]))
	await(t, ctx, `play.state.runs.map((run) => run.recording.link.includes("drop,")).join() === "false,true"`)
	await(t, ctx, captions+`[1].includes("never receives") && play.find("#problem").textContent.endsWith("only to Paxos.")`)
}

func TestPairShowsHeadingsCaptionsAndCommands(t *testing.T) {
	ctx := visit(t, player(t)+"/#"+raftFailover+"&at=900ms~vs~"+paxosFailover)
	const commandsDrawn = `[...document.querySelectorAll("#runs .logs")].every((logs, i) => {
		const pen = new play.SvgPen();
		play.drawLogs(pen, logs.clientWidth, logs.clientHeight, play.sceneAt(i));
		return pen.finish(1, 1).split("x←1<").length > 5;
	})`
	for _, mode := range []string{"tools", "lecture"} {
		for _, size := range [][2]int64{{1280, 720}, {390, 844}} {
			resize(t, ctx, size[0], size[1])
			picture(t, ctx, fmt.Sprintf("pair-%s-%d", mode, size[0]))
			if !ask[bool](t, ctx, commandsDrawn) {
				t.Errorf("%s, %v: the logs omit their commands", mode, size)
			}
			shown := ask[[]string](t, ctx, `["#runs h2 b", ".run-caption"].flatMap((s) => [...document.querySelectorAll(s)]).filter((e) => e.checkVisibility()).map((e) => e.textContent)`)
			if len(shown) != 4 || shown[0] != "Raft" || shown[1] != "Paxos" {
				t.Errorf("%s, %v: unexpected headings and captions: %q", mode, size, shown)
			}
		}
		press(t, ctx, "l")
	}
	image := withoutSpace(charactersIn(t, []byte(ask[string](t, ctx, `play.picture().text`))))
	for _, caption := range ask[[]string](t, ctx, captions) {
		if !strings.Contains(image, withoutSpace(caption)) {
			t.Errorf("the saved image omits the caption %q", caption)
		}
	}
}

// The keys of compared runs have no space for all message types of Paxos, but must name the visible types.
func TestPairKeysNameVisibleMessages(t *testing.T) {
	const faults = "?v=8&faults=request,at=303ms,from=C1;crash,start=509ms,target=S1"
	ctx := visit(t, player(t)+"/#sandbox/raft/1"+faults+"&at=915.138628ms~vs~sandbox/paxos/1"+faults)
	resize(t, ctx, 1366, 768)
	picture(t, ctx, "pair-keys")
	omitted := ask[[]string](t, ctx, `(async () => {
		const { state } = play, omitted = new Set(), seen = new Set();
		const check = (selector, i, messages, draw) => {
			const { clientWidth, clientHeight } = document.querySelectorAll(selector)[i], pen = new play.SvgPen();
			draw(pen, clientWidth, clientHeight, state.runs[i], state.events[i], state.time, state.span);
			const image = pen.finish(1, 1);
			for (const { name, refusal } of messages) {
				seen.add(name);
				if (!image.includes(refusal ? ">rejection" : ">" + name + "<")) omitted.add(selector + " omits " + name);
			}
		};
		for (let ms = 100; ms < 1000; ms += 13) {
			await play.seek(ms * 1e6);
			state.runs.forEach((run, i) => {
				const near = [...run.flights.values()].flat().filter((f) => f.sent < state.time + state.span / 3 && f.end > state.time - state.span / 2);
				check(".cluster", i, near.filter((f) => f.sent <= state.time && f.end > state.time), play.drawCluster);
				check(".spacetime", i, near, play.drawSpaceTime);
			});
		}
		return seen.has("HeartbeatReply") ? [...omitted] : ["the runs have no HeartbeatReply"];
	})()`, chromedp.EvalAwaitPromise)
	if len(omitted) > 0 {
		t.Errorf("incomplete keys: %q", omitted)
	}
}

func TestWaitingRunKeepsItsLatestStep(t *testing.T) {
	ctx := visitCalmly(t, player(t)+"/#"+raftFailover+"&at=290ms~vs~"+paxosFailover)
	const waiting = `[...document.querySelectorAll(".run-caption")].map((line) => line.matches(".waiting"))`
	if got := ask[[]bool](t, ctx, waiting); slices.Contains(got, true) {
		t.Errorf("before the first step, the runs are waiting: %v", got)
	}
	latest := make(map[int]string)
	checked := 0
	for range 40 {
		press(t, ctx, "]")
		texts, run := ask[[]string](t, ctx, captions), ask[int](t, ctx, `play.state.last`)
		latest[run] = texts[run]
		want, ok := latest[1-run]
		if !ok || !ask[[]bool](t, ctx, waiting)[1-run] {
			continue
		}
		checked++
		// The buttons skip repeated heartbeats, so the latest step may be one that the test has not seen.
		if got := texts[1-run]; got != want && !strings.Contains(got, "sends a heartbeat") {
			t.Errorf("the waiting caption changed from %q to %q", want, got)
		}
	}
	if checked < 10 {
		t.Errorf("a run was waiting in only %d steps", checked)
	}
}

// A server that exists in only one of the runs can be selected and crashed.
func TestPairWithDifferentServers(t *testing.T) {
	const three, five = "sandbox/raft/1?v=8&set=servers=3", "sandbox/paxos/1?v=8"
	for _, link := range []string{three + "&at=400ms~vs~" + five, five + "&at=400ms~vs~" + three} {
		ctx := visit(t, player(t)+"/#"+link)
		press(t, ctx, "5")
		wantTexts(t, ctx, "#facts h3", "Paxos: follower, ballot 1.1")
		press(t, ctx, "k")
		await(t, ctx, `play.state.runs.every(({ recording: r }) => r.faults.length === Number(r.protocol === "paxos"))`)
	}
}

func TestCompareMenuListsProtocolsFirst(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/paxos/1?v=8")
	do(t, ctx, evaluate(`location.hash = "sandbox/raft/1?v=8"`))
	await(t, ctx, `play.link().startsWith("sandbox/raft")`)
	do(t, ctx, evaluate(`play.showTools(true)`), click("#compare summary"), visible("#compare button"))
	entries := ask[[]string](t, ctx, `[...document.querySelectorAll("#compare button")].map((b) => b.textContent)`)
	if entries[0] != "Paxos" || entries[len(entries)-1] != "Earlier run: Paxos, seed 1" {
		t.Errorf("unexpected menu: %q", entries)
	}
}
