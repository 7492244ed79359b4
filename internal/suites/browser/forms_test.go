package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// enter replaces the text of a field by typing, and presses Enter.
func enter(selector, text string) chromedp.Action[chromedp.Void] {
	return chromedp.Steps(focus(selector), evaluate(`document.activeElement.select()`), chromedp.KeyEvent(text+kb.Enter))
}

const problem = `(document.querySelector("#problem:not([hidden])")?.textContent ?? "")`

func TestEnterRunsSeed(t *testing.T) {
	ctx := visit(t, player(t)+"/#steady/raft/1?v=8&set=duration=1s")
	do(t, ctx, evaluate(`window.notReloaded = true`), enter("#seed", "7"))
	awaitRuns(t, ctx, "steady/raft/7?v=8&set=duration=1s")
	for _, seed := range []string{"2.5", "-1", "x", "1/2", "1?v=1", "18446744073709551616"} {
		do(t, ctx, evaluate(`play.complain("")`), enter("#seed", seed))
		await(t, ctx, problem+`.includes("from 0 to 18446744073709551615")`)
	}
	do(t, ctx, enter("#seed", "7"))
	await(t, ctx, `window.notReloaded && !`+problem)
	do(t, ctx, click("#undo")) // entering the same seed again was not a change
	awaitRuns(t, ctx, "steady/raft/1?v=8&set=duration=1s")
}

func TestEnterPerformsActionOfField(t *testing.T) {
	const field = `[name="clock-jump by"]`
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=400ms")
	press(t, ctx, "2")
	do(t, ctx, click("#actions summary"), enter(field, "5"))
	await(t, ctx, problem+`.includes("want a duration")`)
	do(t, ctx, click("#actions summary"), enter(field, "2s"))
	await(t, ctx, `/clock-jump,.*by=2s/.test(play.link()) && play.state.runs[0].recording.faults.length === 1`)
}

const smallStudy = "/study.html#scenario=steady&vary=servers=3,5&set=duration=1s&measure=p50"

func TestStudySeedsFieldStatesItsRange(t *testing.T) {
	ctx := read(t, player(t)+smallStudy+"&seeds=3")
	until(t, ctx, studyEnded)
	for _, seeds := range []string{"2.5", "5000", "1001", "2", "0", "-4", "1e99", "e"} {
		do(t, ctx, enter("#study-seeds", seeds))
		until(t, ctx, problem+`.includes("from 3 to 1000") && location.hash.endsWith("seeds=3")`)
		do(t, ctx, enter("#study-seeds", "3"))
		until(t, ctx, `!`+problem+` && `+studyEnded)
	}
	do(t, ctx, enter("#study-seeds", "4"))
	until(t, ctx, `location.hash.endsWith("seeds=4") && `+studyEnded)
}

func TestStudyExplainsInvalidNumbersInAddress(t *testing.T) {
	ctx := read(t, player(t)+smallStudy+"&seeds=2.5")
	until(t, ctx, problem+`.startsWith("seeds:") && document.querySelector("#study-scenario").value`) // the form still works
	for _, name := range []string{"seed", "seeds", "align-at", "margin"} {
		for _, value := range []string{"2.5", "-1", "x", "1e30", "Infinity"} {
			do(t, ctx, evaluate(fmt.Sprintf(`play.complain(""); location.hash = "scenario=leader-crash&timeline=on&%s=%s"`, name, value)))
			until(t, ctx, problem+`.startsWith("`+name+`: invalid value")`)
		}
	}
}
