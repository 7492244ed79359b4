package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// The tooltip and the card announce that a second click drops a message, unless a lesson disables that action.
func TestMessageClickMatchesTooltip(t *testing.T) {
	const (
		tip  = `play.find(".cluster .tip:not([hidden])").textContent`
		card = `play.find(".cluster .card:not([hidden])").textContent`
	)
	for _, canDrop := range []bool{true, false} {
		ctx := visitCalmly(t, player(t)+"/#sandbox/raft/1?v=8&at=402ms&faults=request,at=400ms,from=C1,to=S1")
		if !canDrop {
			do(t, ctx, evaluate(`play.introduce({buttons: ["crash"]})`))
		}
		at := ask[[2]float64](t, ctx, `(box => [box.x + box.width / 2, box.y + box.height / 2])(play.find(".spot.message").getBoundingClientRect())`)
		do(t, ctx, chromedp.MouseEvent(chromedp.MouseMoved, at[0], at[1]))
		await(t, ctx, fmt.Sprintf(`%[1]s.includes("see its fields") && %[1]s.includes("again to drop") === %[2]t`, tip, canDrop))
		do(t, ctx, chromedp.MouseClickXY(at[0], at[1]))
		await(t, ctx, fmt.Sprintf(`%s.includes("again to drop") === %t`, card, canDrop))
		do(t, ctx, chromedp.MouseEvent(chromedp.MouseMoved, at[0]+1, at[1]))
		await(t, ctx, fmt.Sprintf(`!%[1]s.includes("see its fields") && %[1]s.includes("again to drop") === %[2]t`, tip, canDrop))
		do(t, ctx, chromedp.MouseClickXY(at[0], at[1]))
		await(t, ctx, fmt.Sprintf(`play.link().includes("drop,") === %t`, canDrop))
	}
}

func TestNewScenarioOpensWithItsDefaultView(t *testing.T) {
	ctx := visitCalmly(t, player(t)+"/#queue-playground/raft/1?v=8")
	do(t, ctx, click("#service-servers"))
	press(t, ctx, "2", "k")
	await(t, ctx, `play.link().includes("crash") && !play.service.shown() && play.state.selected.server === 1`)
	do(t, ctx, setValue("#scenario", "mqtt-playground"))
	await(t, ctx, `play.link().startsWith("mqtt-playground") && play.find("#service").checkVisibility() && play.state.selected.kind === "none"`)
}
