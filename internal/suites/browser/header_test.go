package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// Every page's header has the same labels at the same positions.
func TestSameHeaderOnAllPages(t *testing.T) {
	const (
		header = `[...document.querySelectorAll("header .name, header nav > *")].map(e => {
			const box = e.getBoundingClientRect();
			return [e.textContent, ...[box.x, box.y, box.width].map(Math.round)].join(" ");
		}).join(", ")`
		marked = `[...document.querySelectorAll('header nav > :is([aria-current], [aria-pressed="true"])')].map(e => e.textContent).join()`
	)
	contents := player(t) + "/course/"
	ctx := read(t, contents)
	first := make(map[int64]string)
	for _, page := range []string{"Course", "Consensus", "Queues", "Step by step", "Exercises", "Plots", "Manual"} {
		do(t, ctx, chromedp.Navigate(contents), leaveBy(click(`//nav/a[text()="`+page+`"]`)))
		until(t, ctx, marked+` === "`+page+`"`)
		for _, size := range [][2]int64{{390, 844}, {844, 390}, {1280, 720}} {
			width := size[0]
			resize(t, ctx, width, size[1])
			got := ask[string](t, ctx, header)
			if first[width] == "" {
				first[width] = got
			}
			if got != first[width] {
				t.Errorf("%s at a width of %d pixels: got header\n%s, want\n%s", page, width, got, first[width])
			}
		}
	}
}

func TestHeaderWithAllToolsFitsProjector(t *testing.T) {
	ctx := visit(t, player(t)+"/#steady/raft/1?v=8&set=duration=1s")
	const height = `document.querySelector("header").offsetHeight`
	do(t, ctx, evaluate(`play.act({kind: "crash", server: 1})`), visible("#undo"))
	if got := ask[int](t, ctx, height); got > 60 {
		t.Errorf("the header is %d pixels high, want one row", got)
	}
}

func TestManualLinksToSource(t *testing.T) {
	ctx := visit(t, player(t))
	do(t, ctx, leaveBy(click(`//nav/a[text()="Manual"]`)),
		leaveBy(click(`article a[href$="development/architecture.html"]`)), leaveBy(click(`article a[href$="source/lab/run.go.html"]`)))
	until(t, ctx, `document.querySelector("pre").textContent.includes("package lab")`)
	picture(t, ctx, "source")
}
