package browser

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"quorumlab/internal/testing/testflags"
)

// comparisonReport runs the compare command and returns the path of its HTML report.
func comparisonReport(t *testing.T, arguments ...string) string {
	t.Helper()
	dir := t.TempDir()
	testflags.NeverCache()
	command := exec.Command("go", append([]string{"run", "./cmd/quorumlab", "compare", "--out", dir}, arguments...)...)
	command.Dir = filepath.Join("..", "..", "..")
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(dir, "report.html")
}

// frameOf returns the frame that contains the player, which the browser treats as a separate page.
func frameOf(t *testing.T, ctx context.Context) context.Context {
	t.Helper()
	for {
		all, err := chromedp.Targets(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for _, one := range all {
			if one.Type == "iframe" && strings.HasPrefix(one.URL, "blob:") {
				inside, cancel := chromedp.NewContext(ctx, chromedp.WithTargetID(one.TargetID))
				t.Cleanup(cancel)
				return inside
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// TestComparison opens a pair of runs in the player that a comparison report embeds.
func TestComparison(t *testing.T) {
	path := comparisonReport(t, "cost", "partitions", "leader-crash", "queue-failover", "--seed", "7")
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	ctx, cancelTime := context.WithTimeout(ctx, 90*time.Second)
	t.Cleanup(cancelTime)
	listen(t, ctx, func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			t.Errorf("uncaught exception: %v", exceptionText(e))
		case *runtime.EventConsoleAPICalled:
			t.Errorf("console: %v", e.Type)
		}
	})

	// The first screen shows the results with a stable leader, and then those for leader changes.
	do(t, ctx, chromedp.EmulateViewport(1280, 720), chromedp.Navigate("file://"+path))
	visible := ask[[]string](t, ctx, `[...document.querySelectorAll("h2.group, .card")].filter(e => e.getBoundingClientRect().bottom < 720).map(e => e.hash ?? e.firstChild.data.trim())`)
	if want := []string{"With a stable leader", "#cost", "When the leader changes", "#partitions"}; !slices.Equal(visible, want) {
		t.Errorf("the first screen shows %q; want %q", visible, want)
	}
	if !ask[bool](t, ctx, `document.querySelector("#partitions").offsetTop < document.querySelector("#runs").offsetTop`) {
		t.Error("the scenarios separate the cards from their measurements")
	}
	shootWhole(t, ctx, "compare-first", "body")
	if ask[int](t, ctx, `document.querySelectorAll("iframe").length`) > 0 {
		t.Error("the page opened runs before the user selected them")
	}

	do(t, ctx, click("details.together summary"), poll(`document.querySelector("iframe.player")`),
		evaluate(`document.querySelector("iframe").scrollIntoView()`)) // the browser renders only visible frames
	inside := frameOf(t, ctx)
	until := func(condition string) {
		t.Helper()
		for !ask[bool](t, inside, `typeof play !== "undefined" && play.state.runs.length > 0 && play.settled() && (`+condition+`)`) {
			time.Sleep(20 * time.Millisecond)
		}
	}
	until(`play.state.runs.length === 2 && document.querySelectorAll("#runs .run").length === 2`)
	until(`document.querySelector("#runs .sentence").textContent.includes("crashes")`)
	until(`document.querySelectorAll("#report .verdict").length === 2`)
	picture(t, ctx, "compare-pair")

	// The events of the two runs are interleaved in chronological order.
	do(t, ctx, evaluate(`document.querySelector("iframe").focus()`))
	seen := make(map[int]int)
	before := 0.0
	for range 60 {
		do(t, ctx, chromedp.KeyEvent(kb.ArrowRight))
		until("true")
		now := ask[[]float64](t, inside, `[play.state.time, play.state.last]`)
		if now[0] < before {
			t.Errorf("%v comes after %v", now[0], before)
		}
		before = now[0]
		seen[int(now[1])]++
	}
	if len(seen) != 2 {
		t.Errorf("unexpected runs in the first 60 events: %v", seen)
	}
	if wide := ask[int64](t, ctx, `document.documentElement.scrollWidth`); wide > 1280 {
		t.Errorf("the page is %d pixels wide", wide)
	}
}
