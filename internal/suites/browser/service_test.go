package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
	"quorumlab/play/page"
	"quorumlab/play/site"
)

const saidNow = `document.querySelector("#said").textContent`

// pressAction clicks the button with the given label below the queue view.
func pressAction(t *testing.T, ctx context.Context, label string) {
	t.Helper()
	button := fmt.Sprintf(`[...document.querySelectorAll("#service-actions button")].find(b => b.textContent === %q)`, label)
	await(t, ctx, button)
	do(t, ctx, evaluate(button+`.click()`))
}

// stepUntil presses → until the step's description contains text.
func stepUntil(t *testing.T, ctx context.Context, text string) {
	t.Helper()
	var all []string
	for range 20 {
		if all = append(all, ask[string](t, ctx, saidNow)); strings.Contains(all[len(all)-1], text) {
			return
		}
		press(t, ctx, kb.ArrowRight)
	}
	t.Fatalf("no step contains %q:\n%s", text, strings.Join(all, "\n"))
}

// perform clicks a button that changes the run, and waits until the link contains the change and the page
// tries to resume playback. Playback itself is disabled, because its progress depends on the machine's speed.
func perform(t *testing.T, ctx context.Context, label, change string) {
	t.Helper()
	do(t, ctx, evaluate(`window.wantsToPlay = false; play.start = () => { wantsToPlay = true; }`))
	pressAction(t, ctx, label)
	await(t, ctx, fmt.Sprintf(`wantsToPlay && play.link().includes(%q)`, change))
	do(t, ctx, evaluate(`document.activeElement.blur()`))
}

// visitCalmly opens a page with animations disabled, because they would prevent it from becoming idle.
func visitCalmly(t *testing.T, address string) context.Context {
	t.Helper()
	ctx := visit(t, address)
	do(t, ctx, emulateMedia("prefers-reduced-motion", "reduce"))
	return ctx
}

func TestQueuePlayground(t *testing.T) {
	ctx := visitCalmly(t, player(t)+"/#queue-playground/raft/1?v=8")
	await(t, ctx, saidNow+`.includes("until you publish")`)
	perform(t, ctx, "Lose an acknowledgement", "do=lose-ack")

	pressAction(t, ctx, "Add a binding")
	await(t, ctx, `document.querySelector("#service-actions input")`)
	do(t, ctx, setValue("#service-actions input", "a b"))
	pressAction(t, ctx, "Add a binding")
	await(t, ctx, `document.querySelector("#problem").textContent.includes("binding key")`)
	do(t, ctx, setValue("#service-actions input", "order.#"))
	perform(t, ctx, "Add a binding", "do=bind+topic+alerts+order.")

	pressAction(t, ctx, "Publish")
	await(t, ctx, `document.querySelector("#service-actions input")`)
	perform(t, ctx, "Publish", "do=publish+topic+order.new")
	for _, text := range []string{"“alerts” stores m1", "“orders” stores m1", "is lost", "lease expires", "redelivered", "twice"} {
		stepUntil(t, ctx, text)
	}
	picture(t, ctx, "queue-playground")
	link := ask[string](t, ctx, `(play.keepAddress(), location.href)`)

	do(t, ctx, evaluate(`document.querySelector('#service [data-machine="C2"]').click()`))
	perform(t, ctx, "Pause the machine", "pause,")
	stepUntil(t, ctx, "C2 is paused")
	perform(t, ctx, "Crash the leader", "crash,")
	stepUntil(t, ctx, "is the new leader")

	do(t, ctx, evaluate(`document.querySelector("#service-servers").click()`))
	await(t, ctx, `document.querySelector(".cluster").offsetHeight > 0 && !document.querySelector("#service").offsetHeight`)
	do(t, ctx, evaluate(`document.querySelector("#service-back").click()`))
	await(t, ctx, saidNow+`.includes("is the new leader")`)

	await(t, visit(t, link), saidNow+`.includes("twice")`)
}

// TestFollowQueueMessage follows one message among hundreds, across multiple chunks of the recording.
func TestFollowQueueMessage(t *testing.T) {
	ctx := visitCalmly(t, player(t)+"/#queue-slow-consumer/raft/1?v=8&at=1s")
	await(t, ctx, "true")
	do(t, ctx, evaluate(`{
		const {messages} = play.state.runs[0].recording.picture, longest = messages.filter(Boolean).reduce((a, b) => play.service.stepsOf(b).length > play.service.stepsOf(a).length ? b : a);
		play.service.go(play.service.stepsOf(longest)[0]);
	}`))
	await(t, ctx, saidNow+`.includes("publishes")`)
	message := ask[string](t, ctx, `document.querySelector("#service-follow").click(), play.service.followed`)
	for _, text := range []string{"lease expires", "redelivered", "twice"} {
		stepUntil(t, ctx, text)
		if got := ask[string](t, ctx, `play.service.scene().step.message`); got != message {
			t.Fatalf("the step %q is about %s, not %s", text, got, message)
		}
	}
	// The page must show the client operations. They become available only when the run ends, which
	// is after the page loaded these events.
	await(t, ctx, `play.state.runs[0].operations(play.state.events[0], play.state.time).length > 0`)
}

// TestRecordedQueue opens an excerpt from the middle of a run, without the engine.
func TestRecordedQueue(t *testing.T) {
	s, err := lab.ByName("queue-poison")
	if err != nil {
		t.Fatal(err)
	}
	s.Duration = 2 * time.Second
	result, closeUp := lab.Record(s, lab.Raft, 1)
	var times []time.Duration
	for _, e := range closeUp.Events {
		times = append(times, e.At)
	}
	part := recording.Part(result, times, 1500, 3500, times[1499])
	data, err := json.Marshal(map[string]any{"runs": []any{map[string]any{"recording": part.Recording, "details": part.Details()}}})
	if err != nil {
		t.Fatal(err)
	}
	file, err := page.File("queue", "", page.Recording{Data: data})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(site.Recording(file))
	t.Cleanup(server.Close)
	ctx := visitCalmly(t, server.URL)
	await(t, ctx, `document.querySelector("#service-actions").textContent.includes("recording")`)
	steps := part.Steps()
	next := sort.Search(len(steps), func(i int) bool { return steps[i].Event > part.Position.Event })
	for _, want := range steps[next-1 : next+3] {
		if got := ask[string](t, ctx, saidNow); got != want.Text {
			t.Fatalf("the page shows %q, want %q", got, want.Text)
		}
		press(t, ctx, kb.ArrowRight)
	}
	await(t, ctx, `play.picture().text.includes("Consumer C2")`)
}

// textProblems renders the current step as SVG, and lists the labels that overlap, are truncated, or extend
// outside the figure.
const textProblems = `(width) => {
	const scene = play.service.scene(), layout = play.layOutService(scene, width), pen = new play.SvgPen(), holder = document.createElement("div");
	play.drawService(pen, scene, layout, layout.height, play.state.time);
	holder.innerHTML = pen.finish(width, layout.height);
	document.body.append(holder);
	const texts = [...holder.querySelectorAll("text")].filter(t => t.textContent).map(t => ({text: t.textContent, box: t.getBBox()})), problems = [];
	holder.remove();
	texts.forEach(({text, box: a}, i) => {
		if (text.includes("…") || a.x < 0 || a.x + a.width > width || a.y < -1 || a.y + a.height > layout.height) problems.push(text + " is cut off");
		for (const {text: other, box: b} of texts.slice(0, i)) {
			if (a.x + 1 < b.x + b.width && b.x + 1 < a.x + a.width && a.y + 3 < b.y + b.height && b.y + 3 < a.y + a.height) problems.push(text + " collides with " + other);
		}
	});
	return problems.map(p => width + " px: " + scene.step.text + " " + p);
}`

func TestQueueViewLabelsAreReadable(t *testing.T) {
	address := player(t)
	for name, link := range map[string]string{
		"queue": "queue-playground/raft/1?v=8&faults=action,at=1s,target=C2,do=lose-ack;action,at=1.1s,target=C3,do=consume+alerts;action,at=1.2s,target=C4,do=consume+dead;" +
			"action,at=2s,target=C1,do=publish+topic+order.error;action,at=2.2s,target=C1,do=publish+direct+order;action,at=2.3s,target=C3,do=reject;pause,start=3.5s,end=9s,target=C2",
		"log": "log-playground/insync/1?v=8&faults=action,at=1s,target=C4,do=join;action,at=2s,target=C2,do=publish+alice;action,at=2.1s,target=C2,do=publish+bob;" +
			"crash,start=3s,target=S1;action,at=3.2s,target=C2,do=publish+bob",
		"mqtt":      "mqtt-playground/mqtt/1?v=8&faults=action,at=1s,target=C2,do=lose+PUBREC;action,at=1.5s,target=C3,do=subscribe+1;action,at=2s,target=C1,do=publish+2",
		"poison":    "queue-poison/raft/1?v=8&at=1.5s",
		"groups":    "log-groups/raft/1?v=8&at=1.5s",
		"in-sync":   "insync-swarm/insync/1?v=8&at=1.5s",
		"handshake": "mqtt-swarm/mqtt/2?v=8&at=1s",
	} {
		t.Run(name, func(t *testing.T) {
			ctx := visitCalmly(t, address+"/#"+link)
			await(t, ctx, `play.service.shown()`)
			do(t, ctx, evaluate(`(async () => {
				const found = [];
				for (let step = 0; step < 30; step++) {
					found.push(...[374, 632, 900].flatMap(`+textProblems+`));
					await play.stepBy(1);
				}
				window.problems = found;
			})()`))
			await(t, ctx, `window.problems`)
			for _, problem := range ask[[]string](t, ctx, `problems.slice(0, 5)`) {
				t.Error(problem)
			}
			picture(t, ctx, "service-"+name)
		})
	}
}
