package browser

import (
	"testing"
)

// Pressing the buttons on the first screen must not change its layout, on a laptop or a phone.
func TestFirstScreenKeepsItsLayout(t *testing.T) {
	const (
		boxes = `[...document.querySelectorAll("header, header select, #undo, #redo, #more, #actions > *, #play")].map(e => {
			const box = e.getBoundingClientRect();
			return [box.x, box.y, box.width, box.height].map(Math.round).join();
		}).join(" ")`
		actionsInView = `play.find("#actions").getBoundingClientRect().bottom <= play.find("#controls").getBoundingClientRect().top`
	)
	address := player(t)
	for _, size := range [][2]int64{{1366, 680}, {390, 664}} {
		ctx := visit(t, address+"/#sandbox/raft/1?v=8&at=400ms")
		resize(t, ctx, size[0], size[1])
		want := ask[string](t, ctx, boxes)
		for _, button := range []string{`[data-action="request"]`, `[data-action="crash"]`, `[data-action="split"]`, "#undo"} {
			do(t, ctx, evaluate(`window.before = play.state.runs[0]; play.find('`+button+`').click()`),
				poll(`play.state.runs[0] !== before && play.idle()`), evaluate(`play.pause()`))
			await(t, ctx, actionsInView)
			if got := ask[string](t, ctx, boxes); got != want {
				t.Errorf("%d pixels wide: after pressing %s, the boxes are\n%s, want\n%s", size[0], button, got, want)
			}
		}
	}
}

func TestLogGridFitsItsContents(t *testing.T) {
	const indexes = `(() => {
		const pen = new play.SvgPen();
		play.drawLogs(pen, 580, 400, ` + scene + `);
		return pen.parts.map(part => />([^<]*)<\/text>/.exec(part)?.[1]).filter(Boolean).join(" ");
	})()`
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=400ms")
	await(t, ctx, indexes+`.startsWith("index 1 2 3 S1")`)
}
