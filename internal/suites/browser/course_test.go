package browser

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const (
	frame   = `document.querySelector("iframe").contentWindow`
	verdict = `document.querySelector("#verdict").textContent`
	begin   = `//a[text()="Start the challenge"]`
)

// read opens a course page in a new tab.
func read(t *testing.T, address string) context.Context {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	ctx, cancelTime := context.WithTimeout(ctx, 5*time.Minute)
	t.Cleanup(cancelTime)
	listen(t, ctx, func(event any) {
		if e, ok := event.(*runtime.EventExceptionThrown); ok {
			t.Errorf("%s: %v", address, exceptionText(e))
		}
	})
	do(t, ctx, chromedp.EmulateViewport(1280, 720), chromedp.Navigate(address))
	return ctx
}

func until(t *testing.T, ctx context.Context, condition string) {
	t.Helper()
	if err := chromedp.Do(ctx, poll(condition)); err != nil {
		t.Fatalf("%s: %v; the page shows %q", condition, err, ask[string](t, ctx, `document.querySelector("#verdict")?.textContent ?? ""`))
	}
}

// TestStudentSolvesAChallenge navigates from the player to lesson 5 and solves its challenge with buttons alone.
func TestStudentSolvesAChallenge(t *testing.T) {
	ctx := visit(t, player(t))
	do(t, ctx, leaveBy(click(`//a[text()="Course"]`)), visible(`//a[text()="5 A leader"]`))
	picture(t, ctx, "course")
	do(t, ctx, leaveBy(click(`//a[text()="5 A leader"]`)), click(begin))
	until(t, ctx, verdict+`.startsWith("Challenge: not solved yet.")`)
	until(t, ctx, frame+`.eval("play.settled() && !play.link().includes('crash')")`)
	do(t, ctx, evaluate(frame+`.document.querySelector('[data-action="split"]').click()`))
	until(t, ctx, frame+`.location.hash.includes("partition")`)
	do(t, ctx, evaluate(frame+`.eval("play.state.playing || play.start(); 0")`))
	until(t, ctx, verdict+`.startsWith("Solved.")`)
	picture(t, ctx, "course-solved")
	do(t, ctx, leaveBy(click(`//a[text()="Contents"]`)), visible(`//a[@class="solved" and text()="5 A leader"]`))
}

// inFrame wraps an expression so that it is evaluated in the lesson's embedded player.
func inFrame(expression string) string { return fmt.Sprintf("%s.eval(%q)", frame, expression) }

// untilStep waits until both the lesson and the player show the step that contains text.
func untilStep(t *testing.T, ctx context.Context, text string) {
	t.Helper()
	until(t, ctx, fmt.Sprintf(`document.querySelector("li[aria-current]")?.textContent.includes(%q) && `, text)+
		inFrame(fmt.Sprintf(`play.settled() && document.querySelector("#lesson-step")?.checkVisibility() && document.querySelector("#lesson-step").textContent.includes(%q)`, text)))
}

func clickStep(t *testing.T, ctx context.Context, text string) {
	t.Helper()
	do(t, ctx, click(fmt.Sprintf(`//li[@data-at]/button[contains(., %q)]`, text)))
	untilStep(t, ctx, text)
}

func clickInFrame(t *testing.T, ctx context.Context, selector string) {
	t.Helper()
	do(t, ctx, evaluate(inFrame(fmt.Sprintf(`document.querySelector(%q).click()`, selector))))
}

// TestTextAndPlayerMoveTogether steps through lesson 1, whose player must show only the concepts that the
// lesson has introduced.
func TestTextAndPlayerMoveTogether(t *testing.T) {
	ctx := read(t, player(t)+"/course/01-one-message.html")
	clickStep(t, ctx, "S1 sets x to 1")
	until(t, ctx, inFrame(scene+`.servers.map(s => s.summary).join() === "x=1" && `+controls+`.join() === "Send a request,Previous step,Play,Next step,Time"`))
	const clientSymbols = `(() => {
		const pen = new play.SvgPen();
		for (const name of ["Request", "Reply"]) play.drawMessage(pen, ` + scene + `, {name}, 10, 10, 5);
		return pen.parts.join();
	})()`
	withOneServer := ask[string](t, ctx, inFrame(clientSymbols))

	clickStep(t, ctx, "C1 sends its request to the leader")
	if withRaft := ask[string](t, ctx, inFrame(clientSymbols)); withRaft != withOneServer {
		t.Errorf("the symbols for client messages changed from %s to %s", withOneServer, withRaft)
	}
	for _, next := range []string{"S1 adds the command", "Each follower writes", "Once two followers have acknowledged"} {
		clickInFrame(t, ctx, "#forward")
		untilStep(t, ctx, next)
	}
	const drawn = `(() => {
		const pen = new play.SvgPen();
		play.drawScene(pen, 600, 500, ` + scene + `);
		play.drawLogs(pen, 600, 500, ` + scene + `);
		return pen.parts.map(part => />([^<]*)<\/text>/.exec(part)?.[1]).join(" ");
	})()`
	words := ask[string](t, ctx, inFrame(drawn))
	if !strings.Contains(words, "response") || regexp.MustCompile(`term|vote|timer|Index|Append`).MatchString(words) {
		t.Errorf("the figures must mention a response, but no Raft terminology: %q", words)
	}
	clickInFrame(t, ctx, "#back")
	untilStep(t, ctx, "Each follower writes")

	// Changing the run deselects the lesson's steps, and clicking a step restores the original run.
	clickInFrame(t, ctx, `[data-action="request"]`)
	until(t, ctx, `!document.querySelector("li[aria-current]")`)
	clickStep(t, ctx, "S1 adds the command")
	until(t, ctx, inFrame(`play.state.runs[0].recording.faults.length === 2 && play.state.time === 419e6`))

	do(t, ctx, click(`//a[text()="Show the diagram"]`))
	until(t, ctx, inFrame(`play.settled() && play.state.time === 456e6 && document.querySelector(".spacetime").clientHeight > 400 && !document.querySelector(".cluster").checkVisibility()`))
	picture(t, ctx, "lesson-1-diagram")
}

func TestLessonExplainsItsSymbolsOnAPhone(t *testing.T) {
	ctx := read(t, player(t)+"/course/06-raft.html")
	resize(t, ctx, 390, 664)
	clickStep(t, ctx, "S5 lowers its nextIndex")
	picture(t, ctx, "lesson-6-phone-key")
	drawn := ask[string](t, ctx, inFrame(`(() => {
		const pen = new play.SvgPen(), cluster = play.find("#runs .cluster"), logs = play.find("#runs .logs");
		play.drawScene(pen, cluster.clientWidth, cluster.clientHeight, `+scene+`);
		play.drawLogs(pen, logs.clientWidth, logs.clientHeight, `+scene+`);
		return pen.parts.join();
	})()`))
	for _, want := range []string{"AppendEntries", "AppendEntriesReply", "rejection", "Request", ">Reply", "committed", "matchIndex", "nextIndex"} {
		if !strings.Contains(drawn, want+"</text>") {
			t.Errorf("the legends omit %q", want)
		}
	}
}

func TestLessonStaysInSyncWithStepModeAndQueueView(t *testing.T) {
	address := player(t)
	ctx := read(t, address+"/course/04-one-value.html")
	const boxes = `[...document.querySelectorAll(".step-chosen dd")].map(line => line.innerText).join("; ")`
	clickStep(t, ctx, "The value is now chosen, although no machine knows this yet")
	until(t, ctx, inFrame(boxes+` === "A, accepted by S3 and S4; nothing"`))
	clickStep(t, ctx, "the two proposers disagree")
	until(t, ctx, inFrame(boxes+` === "A, accepted by S3 and S4; B, accepted by S4 and S5; A, known to S1; B, known to S2"`))
	clickStep(t, ctx, "S4 reports that it has accepted A")
	clickInFrame(t, ctx, ".step-next")
	untilStep(t, ctx, "so it proposes A instead of its own value")
	until(t, ctx, inFrame(`play.step.moment() === 13`))

	ctx = read(t, address+"/course/q2-a-queue.html")
	clickStep(t, ctx, "C2 receives m1. The queue keeps the message")
	until(t, ctx, inFrame(`play.service.scene().box.filter(b => b.shape !== "below").map(b => b.title).join() === "Producer C1,orders,Consumer C2"`))
	clickInFrame(t, ctx, "#forward")
	untilStep(t, ctx, "Only now does the queue delete it")
	until(t, ctx, inFrame(`play.service.scene().step.kind === "acknowledged"`))
}

// TestLessons opens the first run of every lesson, at projector and phone screen sizes.
func TestLessons(t *testing.T) {
	ctx := read(t, player(t)+"/course/")
	lessons := ask[[]string](t, ctx, `[...document.querySelectorAll("td a")].map(a => a.href)`)
	if len(lessons) < 17 {
		t.Fatalf("unexpected lessons in the table of contents: %q", lessons)
	}
	const fits = `document.documentElement.scrollWidth <= innerWidth`
	for i, lesson := range lessons {
		scheme := [...]string{"light", "dark"}[i%2]
		do(t, ctx, chromedp.EmulateViewport(1280, 720), emulateMedia("prefers-color-scheme", scheme), chromedp.Navigate(lesson))
		if !ask[bool](t, ctx, `Boolean(document.querySelector("iframe"))`) {
			resize(t, ctx, 390, 844)
			until(t, ctx, fits)
			continue
		}
		until(t, ctx, frame+`.document.querySelector("#problem")?.hidden && `+frame+`.document.body.innerText.length > 40 && `+frame+`.eval("typeof play === 'object' && play.idle()") && `+fits)
		picture(t, ctx, fmt.Sprint("lesson-", i+1))
		resize(t, ctx, 390, 844)
		until(t, ctx, fits+` && !document.querySelector("iframe").checkVisibility({visibilityProperty: true})`)
		picture(t, ctx, fmt.Sprint("lesson-", i+1, "-phone"))
		t.Log(lesson)
		do(t, ctx, click(begin))
		until(t, ctx, verdict+`.startsWith("Challenge: not solved yet.") && document.querySelector("aside").getBoundingClientRect().top === 0`)
		picture(t, ctx, fmt.Sprint("lesson-", i+1, "-phone-player"))
	}
}

// TestSliders solves the challenge of the first queue lesson by moving its sliders with the keyboard.
func TestSliders(t *testing.T) {
	ctx := read(t, player(t)+"/course/q1-why-queues.html")
	const (
		first   = `document.querySelector(".backlog")`
		summary = first + `.querySelector("[role=status]").textContent`
		plots   = first + `.querySelector(".plots").innerHTML`
	)
	move := func(selector, keys string) {
		t.Helper()
		do(t, ctx, focus(selector), chromedp.KeyEvent(keys))
	}
	until(t, ctx, summary+`.includes("waited 0.11 s")`)
	before := ask[string](t, ctx, plots)
	move(`[name=publish-rate]`, strings.Repeat(kb.ArrowRight, 4))
	until(t, ctx, summary+`.includes("waited 1.11 s") && `+first+`.textContent.includes("Producer: 9 msg/s")`)
	if ask[string](t, ctx, plots) == before {
		t.Error("the plots did not change")
	}
	move(`[name=publish-rate]`, strings.Repeat(kb.ArrowRight, 6))
	move(`[name=consumers]`, kb.ArrowRight)
	until(t, ctx, summary+`.includes("waited 0.09 s") && `+first+`.querySelectorAll(".consumer").length === 2`)

	resize(t, ctx, 390, 844)
	until(t, ctx, verdict+`.startsWith("Challenge: not solved yet. An order waits")`)
	move(`[data-challenge] [name=queue-limit]`, kb.Home)
	move(`[data-challenge] [name=overflow]`, "d")
	until(t, ctx, verdict+`.includes("without the producer being notified")`)
	move(`[data-challenge] [name=overflow]`, kb.End)
	until(t, ctx, verdict+`.startsWith("Solved.") && document.documentElement.scrollWidth <= innerWidth`)
	picture(t, ctx, "why-queues-solved")
	do(t, ctx, leaveBy(click(`//a[text()="Contents"]`)), visible(`//a[@class="solved" and text()="1 Why queues exist"]`))
}

// The course works from a file URL, even though the browser then prevents a lesson from accessing the player's iframe.
func TestCourseWithoutAServer(t *testing.T) {
	ctx := read(t, "file://"+publish(t)+"/course/q2-a-queue.html")
	do(t, ctx, click(begin))
	until(t, ctx, verdict+`.startsWith("Challenge: not solved yet.")`)
	do(t, ctx, evaluate(frame+`.postMessage({open: [...document.querySelectorAll("a.run")].at(-1).hash, challenge: "a-queue"}, "*")`))
	until(t, ctx, verdict+`.startsWith("Solved.")`)
}
