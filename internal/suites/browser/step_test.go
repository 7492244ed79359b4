package browser

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"quorumlab/play/site"
)

// openSteps opens step mode at a link, and returns the errors that the page reports.
func openSteps(t *testing.T, link string) (ctx context.Context, complaints func() []string) {
	t.Helper()
	server := httptest.NewServer(site.Handler())
	t.Cleanup(server.Close)
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	ctx, cancelTime := context.WithTimeout(ctx, 5*time.Minute)
	t.Cleanup(cancelTime)
	said := make(chan string, 100)
	listen(t, ctx, func(event any) {
		if e, thrown := event.(*runtime.EventExceptionThrown); thrown && len(said) < cap(said) {
			said <- exceptionText(e)
		}
	})
	do(t, ctx, chromedp.EmulateViewport(1280, 720), chromedp.Navigate(server.URL+"/#step/"+link), visible("#step .spot"))
	return ctx, func() (all []string) {
		for len(said) > 0 {
			all = append(all, <-said)
		}
		return all
	}
}

const (
	told = `document.querySelector(".step-told").textContent`
	logs = `document.querySelector("#step .logs canvas").ariaLabel`
)

// stepped waits until the page shows a step position, such as "2 of 18".
func stepped(where string) chromedp.Action[chromedp.Void] {
	return poll(`document.querySelector(".step-where")?.textContent === "` + where + `"`)
}

// clickOn clicks the step-mode button with the given text or label, even if the button is still moving.
func clickOn(label string) chromedp.Action[chromedp.Void] {
	return poll(fmt.Sprintf(`[...document.querySelectorAll("#step button")].filter(b => b.checkVisibility() && (b.ariaLabel || b.textContent).includes(%q)).slice(0, 1).some(b => !b.click())`, label))
}

// wantLogs waits until the view shows logs with the given terms.
func wantLogs(t *testing.T, ctx context.Context, terms ...string) {
	t.Helper()
	for i, want := range terms {
		if err := chromedp.Do(ctx, poll(fmt.Sprintf(`%s.includes("S%d: %s (")`, logs, i+1, want))); err != nil {
			t.Fatalf("the log of S%d is not %s: %s", i+1, want, ask[string](t, ctx, logs))
		}
	}
}

// The logs must match panels (a) to (d) of Figure 8 in the Raft paper. A crashed server keeps its log.
func TestFigure8MatchesPaper(t *testing.T) {
	ctx, _ := openSteps(t, "figure-8")
	for _, part := range []struct {
		moment int
		terms  []string
	}{
		{17, []string{"1 2", "1 2", "1", "1", "1"}},
		{27, []string{"1 2", "1 2", "1", "1", "1 3"}},
		{42, []string{"1 2 4", "1 2", "1 2", "1", "1 3"}},
		{68, []string{"1 3", "1 3", "1 3", "1 3", "1 3 5"}}, // the paper omits the leader's entry for term 5
	} {
		do(t, ctx, evaluate(fmt.Sprintf(`location.hash = "step/figure-8/%d"`, part.moment)))
		wantLogs(t, ctx, part.terms...)
	}
}

// TestStepThroughFigure8 opens Figure 8, steps to its end with the keyboard, and saves it.
func TestStepThroughFigure8(t *testing.T) {
	file, err := os.ReadFile("../../../raft/testdata/traces/figure-8-overwritten")
	if err != nil {
		t.Fatal(err)
	}
	ctx, complaints := openSteps(t, "figure-8-overwritten")
	picture(t, ctx, "step-begin")
	length := ask[string](t, ctx, `document.querySelector(".step-where").textContent.split(" ")[2]`)
	do(t, ctx, chromedp.KeyEvent(kb.Enter), stepped("7 of "+length))
	if got := ask[string](t, ctx, told); got != "The election timer on S1 expires. S1 becomes candidate in term 4 and sends a request for a vote in term 4 to all other servers." {
		t.Errorf("after one step, the page shows %q", got)
	}
	// Selecting the message that the trace would deliver next keeps the rest of the trace.
	do(t, ctx, clickOn("From S1 to S2"), click(".step-choices .invitation"), stepped("8 of "+length))
	for range 9 {
		do(t, ctx, chromedp.KeyEvent(kb.Enter))
	}
	do(t, ctx, stepped("17 of "+length))
	wantLogs(t, ctx, "1 2 4", "1 2", "1 2", "1", "1 3") // (c) in the paper
	picture(t, ctx, "step-middle")
	do(t, ctx, evaluate(`for (let i = 17; i < `+length+`; i++) document.body.dispatchEvent(new KeyboardEvent("keydown", {key: "Enter", bubbles: true}))`), stepped(length+" of "+length))
	picture(t, ctx, "step-end")
	wantLogs(t, ctx, "1 2 4", "1 3 5", "1 3 5", "1 3 5", "1 3 5")
	do(t, ctx, visible(`#step .spot[aria-label="S5: leader, term 5"]`))
	saved := ask[string](t, ctx, `new Promise(done => {
		const make = URL.createObjectURL;
		URL.createObjectURL = (blob) => { blob.text().then(done); return make.call(URL, blob); };
		[...document.querySelectorAll(".step-files button")].find(b => b.textContent === "Save").click();
	})`, chromedp.EvalAwaitPromise)
	if saved != string(file) {
		t.Errorf("the saved trace differs from the original:\n%s", saved)
	}
	if all := complaints(); len(all) > 0 {
		t.Errorf("the page reported errors: %v", all)
	}
}

// When a Paxos leader proposes a value again in its own ballot, the value is unchanged, so step mode
// must not describe the step as an overwrite.
func TestReproposalIsNotDescribedAsOverwrite(t *testing.T) {
	ctx, _ := openSteps(t, "howard-mortier/0")
	var current, length int
	where := ask[string](t, ctx, `document.querySelector(".step-where").textContent`)
	if _, err := fmt.Sscanf(where, "%d of %d", &current, &length); err != nil {
		t.Fatalf("parsing the position %q: %v", where, err)
	}
	var sentences []string
	for current < length {
		current++
		do(t, ctx, chromedp.KeyEvent(kb.Enter), stepped(fmt.Sprintf("%d of %d", current, length)))
		sentences = append(sentences, ask[string](t, ctx, told))
	}
	all := strings.Join(sentences, "\n")
	if strings.Contains(all, "overwrites") || !strings.Contains(all, "proposes the values of 2 slots again") {
		t.Errorf("want a repeated proposal and no overwrite, got:\n%s", all)
	}
}

// TestStepExamples opens examples with other protocols and with a violation.
func TestStepExamples(t *testing.T) {
	ctx, complaints := openSteps(t, "membership-2015/-1")
	if got := ask[string](t, ctx, `document.querySelector('.step-invariants [data-holds="false"]').textContent`); !strings.Contains(got, "Leader Completeness") {
		t.Errorf("the violated invariant is %q", got)
	}
	picture(t, ctx, "step-violation")
	do(t, ctx, setValue(".step-example", "chosen-value-stands"),
		poll(`document.querySelector(".step-protocol").value === "synod"`), chromedp.KeyEvent(kb.Enter), stepped("2 of 18"))
	picture(t, ctx, "step-synod")
	do(t, ctx, click("#mode-run"), poll(`play.state.runs.length === 1`), visible("#player"), click("#mode-step"), stepped("2 of 18"))
	do(t, ctx, chromedp.KeyEvent("l"), hidden(".step-example"), click(".step-leave"), visible(".step-example"))
	if all := complaints(); len(all) > 0 {
		t.Errorf("the page reported errors: %v", all)
	}
}

// TestStepModeManualDelivery elects a leader by delivering each message manually, undoes a step, and
// reloads the page.
func TestStepModeManualDelivery(t *testing.T) {
	ctx, complaints := openSteps(t, "")
	do(t, ctx, chromedp.KeyEvent(kb.ArrowDown))
	if got := ask[string](t, ctx, `document.activeElement.ariaLabel`); got != "S1: follower, term 0" {
		t.Errorf("the arrow keys move the focus to %q", got)
	}
	if buttons := ask[int](t, ctx, `[...document.querySelectorAll("#step :is(button:not(.spot), summary)")].filter(b => b.checkVisibility()).length`); buttons > 8 {
		t.Errorf("step mode begins with %d buttons", buttons)
	}
	if nameless := ask[[]string](t, ctx, `[...document.querySelectorAll("#step :is(button,input,select,textarea,summary)")].filter(e => !(e.textContent.trim() || e.ariaLabel)).map(e => e.outerHTML.slice(0, 80))`); len(nameless) > 0 {
		t.Errorf("controls without an accessible name: %q", nameless)
	}
	do(t, ctx, clickOn("S1: follower"), clickOn("Expire its election timer"), stepped("2 of 2"), clickOn("From S1 to S3"), clickOn("From S1 to S3"), stepped("3 of 3"),
		clickOn("From S3 to S1"), click(`[data-do="deliver from=3 to=1"]`), stepped("4 of 4"))
	if got := ask[string](t, ctx, told); !strings.Contains(got, "It becomes leader in term 1") {
		t.Errorf("after the vote, the page shows %q", got)
	}
	if !ask[bool](t, ctx, `document.querySelector("#step").contains(document.activeElement)`) {
		t.Error("the focus is lost")
	}
	do(t, ctx, chromedp.KeyEvent(kb.Backspace), stepped("3 of 4"), chromedp.Reload(), stepped("3 of 4"))
	do(t, ctx, clickOn("From S1 to S2"), click(`[data-do="drop from=1 to=2"]`), stepped("4 of 4"), clickOn("Restore the original steps"), stepped("3 of 4"))
	do(t, ctx, click("#more"), typeInto(".step-command", "timeout server=7"+kb.Enter), poll(told+`.includes("want a number between 1 and 3")`))
	// Open a handwritten trace that has no recorded results.
	do(t, ctx, clickOn("Open…"), setValue(".step-dialog textarea", "cluster n=2\nfly"), click(`//dialog//button[text()="Open"]`),
		poll(`document.querySelector(".step-dialog [role=alert]").textContent.includes("line 2: unknown command")`),
		setValue(".step-dialog textarea", "# By hand.\ncluster n=2\ntimeout server=2\ndeliver"), click(`//dialog//button[text()="Open"]`),
		hidden(".step-dialog"), stepped("1 of 6"))
	do(t, ctx, evaluate(`(() => {
		const clipboard = new DataTransfer();
		clipboard.setData("text", "cluster n=3 proposers=1\ndeliver from=1 to=2");
		document.body.dispatchEvent(new ClipboardEvent("paste", {clipboardData: clipboard, bubbles: true}));
	})()`), stepped("1 of 2"))
	if got := ask[string](t, ctx, `document.querySelector(".step-protocol").value`); got != "synod" {
		t.Errorf("only synod has proposers, but the trace opens with %q", got)
	}
	for _, scheme := range []string{"light", "dark"} {
		do(t, ctx, emulateMedia("prefers-color-scheme", scheme))
		resize(t, ctx, 390, 844)
		picture(t, ctx, "step-phone-"+scheme)
	}
	if width := ask[int](t, ctx, `document.documentElement.scrollWidth`); width > 390 {
		t.Errorf("the page is %d pixels wide on a phone", width)
	}
	if small := ask[[]string](t, ctx, `[...document.querySelectorAll(".step-choices button, .step-controls button")].filter(b => b.checkVisibility() && b.getBoundingClientRect().height < 44).map(b => b.outerHTML.slice(0, 80))`); len(small) > 0 {
		t.Errorf("touch targets are too small: %q", small)
	}
	if all := complaints(); len(all) > 0 {
		t.Errorf("the page reported errors: %v", all)
	}
}

func TestExamAnswerContainsLinksToRuns(t *testing.T) {
	ctx, complaints := openSteps(t, "exam-raft/7")
	do(t, ctx, poll(told+` === "Yes: S1, S2 or S5 can be elected."`))
	picture(t, ctx, "answer")
	do(t, ctx, poll(`!document.querySelectorAll(".step-answer a")[2].click()`), poll(`document.querySelector(".step-where").textContent.startsWith("6 of")`))
	do(t, ctx, clickOn("Go to the end"), poll(told+`.includes("leader")`))
	do(t, ctx, evaluate(`history.back()`), stepped("7 of 8"))
	do(t, ctx, evaluate(`location.hash = "step/raft/4/cluster+n=3;log+server=1+entries=(1,5);log+server=2+entries=(2,5);timeout+server=2"`),
		poll(`document.querySelector(".step-answer").textContent.includes("impossible")`))
	if all := complaints(); len(all) > 0 {
		t.Error(all)
	}
}

// A granted vote and a rejection must differ in shape, so the test draws them with a pen that ignores colours.
func TestRejectedVoteDiffersInShapeFromGrantedVote(t *testing.T) {
	ctx, _ := openSteps(t, "raft/-1/cluster+n=3;timeout+server=3;drop;timeout+server=1;deliver+max=2")
	picture(t, ctx, "refusal")
	do(t, ctx, evaluate(`void play.call("step", { protocol: "raft", at: -1, trace: play.step.link().split(/[/?]/)[3].replaceAll("+", " ").replaceAll(";", "\n") }).then(({ view }) => {
		const scene = play.stepScene(view);
		const shapes = scene.messages.map((m) => {
			const calls = [];
			play.drawMessage(new Proxy({}, { get: (_, name) => (...values) => calls.push(name, values.slice(0, -1)) }), scene, m, 0, 0, 8);
			return String(calls);
		});
		window.drawn = new Set(shapes).size + " shapes: " + scene.types.map((kind) => kind.text);
	})`), poll(`window.drawn`))
	if got := ask[string](t, ctx, `window.drawn`); got != "2 shapes: rejection,RequestVoteReply" {
		t.Error(got)
	}
}
