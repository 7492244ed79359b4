package browser

import (
	"context"
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"quorumlab/internal/testing/testflags"
)

// typist operates a lesson's embedded player with the keyboard alone.
type typist struct {
	t   *testing.T
	ctx context.Context
}

func (y typist) wait(condition string) {
	y.t.Helper()
	until(y.t, y.ctx, inFrame(`(play.settled() || play.state.playing && play.idle()) && play.step.idle() && `+condition))
}

func (y typist) press(keys ...string) {
	y.t.Helper()
	for _, key := range keys {
		do(y.t, y.ctx, chromedp.KeyEvent(key))
		y.wait("true")
	}
}

// control returns an expression for the first visible control whose label begins with a pattern.
func control(pattern string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("button:enabled, summary, select, input")].find(e =>
		e.checkVisibility() && RegExp(%q).test(e.ariaLabel || (e.labels?.[0] ?? e).textContent.trim()))`, "^"+pattern)
}

// tabTo presses Tab or Shift-Tab until a control has the focus.
func (y typist) tabTo(pattern string) {
	y.t.Helper()
	y.wait(control(pattern))
	const precedes = 2 // Node.DOCUMENT_POSITION_PRECEDING
	for range 60 {
		position := ask[int](y.t, y.ctx, inFrame(`document.activeElement.compareDocumentPosition(`+control(pattern)+` ?? document.head)`))
		switch {
		case position == 0:
			return
		case position&precedes != 0:
			do(y.t, y.ctx, chromedp.KeyEvent(kb.Tab, chromedp.KeyModifiers(chromedp.ModifierShift)))
		default:
			do(y.t, y.ctx, chromedp.KeyEvent(kb.Tab))
		}
	}
	y.t.Fatalf("Tab never moves the focus to %s", pattern)
}

// use focuses each control in turn and presses Enter.
func (y typist) use(patterns ...string) {
	y.t.Helper()
	for _, pattern := range patterns {
		y.tabTo(pattern)
		y.press(kb.Enter)
	}
}

// fill types text into a field or a menu.
func (y typist) fill(pattern, text string) {
	y.t.Helper()
	y.tabTo(pattern)
	y.press(text)
}

// stepUntil steps forward until a condition holds.
func (y typist) stepUntil(condition string) {
	y.t.Helper()
	for range 100 {
		if ask[bool](y.t, y.ctx, inFrame("Boolean("+condition+")")) {
			return
		}
		y.press("]")
	}
	y.t.Fatalf("the run never satisfies %s", condition)
}

const responseToClient = "From S. to client C1.* ok"

// keyboardSolutions contains the keystrokes that solve the challenge of each lesson with a player.
var keyboardSolutions = map[string]func(y typist){
	"01-one-message": func(y typist) {
		y.use("S4:", "Crash", "S5:", "Crash", "S5:", "Send a request")
		y.press(kb.End)
	},
	"02-a-bad-network": func(y typist) {
		y.use("Clients", "Send a request")
		y.stepUntil(control(responseToClient))
		y.use(responseToClient, "Drop the message")
		y.stepUntil(control("From client C1"))
		y.stepUntil(control(responseToClient))
		y.press("m", kb.Delete, kb.End)
	},
	"03-what-is-correct": func(y typist) {
		y.use("S1:", "Isolate", "Send it a request")
		y.stepUntil(control("S2: (leader|primary)"))
		y.use("S2:", "Send it a request")
		y.press(kb.End)
	},
	"04-one-value": func(y typist) {
		for _, link := range []string{"13", "14", "31", "41", "13", "24", "25", "42", "52", "24", "25"} {
			y.use(fmt.Sprintf("From S%c to S%c", link[0], link[1]))
			y.press(kb.Enter)
		}
	},
	"05-a-leader": func(y typist) {
		y.use("Partition the network")
		y.press(kb.End)
	},
	"06-raft": func(y typist) {
		y.use("S1:", "Isolate", "Send it a request")
		y.press("e", kb.Escape)
		y.use("Heal the network")
		y.press(kb.End)
	},
	"07-paxos": func(y typist) {
		y.use("S5:", "Crash", "S1:", "Send it a request")
		y.stepUntil(control(responseToClient))
		y.stepUntil("!" + control("From S1"))
		y.use("Crash", "S5:", "Restart", "More", "Expire")
		y.press(kb.End)
	},
	"08-cut-off": func(y typist) {
		y.use("S1:", "Isolate")
		y.press("e")
		y.use("S[2-5]: leader", "Send it a request")
		y.stepUntil(control(responseToClient))
		y.stepUntil("!" + control(responseToClient))
		y.use("S1:", "Send it a request")
		y.press(kb.End)
	},
	"09-snapshots": func(y typist) {
		y.use("S1:", "Crash", "S2:", "Expire its election", "S2:", "Deliver all")
		y.use("S2:", "Send it a request", "Send it a request", "S2:", "Deliver all")
		y.use("S1:", "Restart", "S2:", "Expire its heartbeat", "S2:", "Deliver all")
	},
	"10-members": func(y typist) {
		y.press("[")
		y.wait("play.step.moment() === 10")
		y.press("]")
		y.wait("play.step.moment() === 11")
		y.use("Deliver all", "S1:", "Crash", "S2:", "Crash", "S3:", "Crash", "S4:", "Expire its election", "S4:", "Deliver all")
	},
	"q2-a-queue": func(y typist) {
		y.use("Lose", "Publish")
		y.press(kb.End)
	},
	"q3-a-replicated-queue": func(y typist) {
		y.use("Consumer C2", "Crash", "Publish")
		y.stepUntil(`play.service.scene().step.text.includes("publisher confirm")`)
		y.use("Crash the leader", "Add a consumer")
		y.press(kb.End)
	},
	"q4-routing": func(y typist) {
		y.use("Add a binding")
		y.fill("exchange", "d")
		y.fill("queue", "a")
		y.fill(".*key", "order")
		y.use("Add a binding", "Publish")
		y.fill("exchange", "d")
		y.fill(".*key", "order")
		y.use("Publish")
		y.press(kb.End)
	},
	"q6-mqtt": func(y typist) {
		y.use("Lose")
		y.fill("packet", "PUBACK")
		y.use("Lose", "Publish$")
		y.fill("QoS", "1")
		y.use("Publish$")
		y.press(kb.End)
	},
	"q7-a-log": func(y typist) {
		y.use("Lose", "Publish", "Publish")
		y.stepUntil(`play.service.scene().step.kind === "processed"`)
		y.use(".*C3", "Crash", ".*C3", "Restart")
		y.press(kb.End)
	},
}

// TestChallengesByKeyboard moves the focus from the lesson into the player, solves the challenge, and returns.
func TestChallengesByKeyboard(t *testing.T) {
	address := player(t)
	for lesson, solve := range keyboardSolutions {
		t.Run(lesson, func(t *testing.T) {
			if lesson != "02-a-bad-network" && lesson != "10-members" {
				testflags.OnlyExhaustive(t)
			}
			ctx := read(t, address+"/course/"+lesson+".html")
			do(t, ctx, emulateMedia("prefers-reduced-motion", "reduce"))
			do(t, ctx, typeInto(begin, kb.Enter))
			until(t, ctx, verdict+`.startsWith("Challenge: not solved yet.") && document.activeElement.matches("iframe")`)
			solve(typist{t, ctx})
			until(t, ctx, verdict+`.startsWith("Solved.")`)
			for !ask[bool](t, ctx, `document.activeElement.id === "close"`) {
				do(t, ctx, chromedp.KeyEvent(kb.Tab, chromedp.KeyModifiers(chromedp.ModifierShift)))
			}
			picture(t, ctx, "keyboard-"+lesson)
			do(t, ctx, chromedp.KeyEvent(kb.Enter))
			until(t, ctx, `document.activeElement.textContent === "Start the challenge"`)
		})
	}
}
