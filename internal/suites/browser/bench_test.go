package browser

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/systeminfo"
	"github.com/chromedp/chromedp"
)

// BenchmarkPlayer measures the published player, whose engine runs as WebAssembly. It opens a link, so that
// the page must load the engine. The first-picture and interactive metrics are the wall-clock times until
// the cluster appears and until the run responds to clicks. The other metrics are CPU times of the page's
// process, including its worker. An action is complete once the page can show its effect, which is before
// the engine has recorded the rest of the run.
//
//	cd internal/suites/browser && go test . -run '^$' -bench Player -benchtime 1x
func BenchmarkPlayer(b *testing.B) {
	server := httptest.NewServer(http.FileServer(http.Dir(publish(b))))
	defer server.Close()
	for range b.N {
		ctx, cancel := chromedp.NewContext(browser)
		evaluate := func(script string) float64 {
			result, err := chromedp.Run(ctx, chromedp.Evaluate[float64]("(async () => {"+script+"})()", chromedp.EvalAwaitPromise))
			if err != nil {
				b.Fatal(err)
			}
			return result
		}
		if err := chromedp.Do(ctx, chromedp.Navigate("about:blank")); err != nil {
			b.Fatal(err)
		}
		stopwatch := page.AddScriptToEvaluateOnNewDocumentParams{Source: stopwatchScript}
		if _, err := chromedp.Call(ctx, page.AddScriptToEvaluateOnNewDocument, stopwatch); err != nil {
			b.Fatal(err)
		}
		begun := pageTime(b, ctx)
		if err := chromedp.Do(ctx, chromedp.Navigate(server.URL+"/#leader-crash/raft/7?v=8"), poll(`window.interactive`)); err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(1000*(pageTime(b, ctx)-begun), "loading-cpu-ms")
		b.ReportMetric(evaluate(`return firstPicture`), "first-picture-ms")
		b.ReportMetric(evaluate(`return interactive`), "interactive-ms")

		// measure reports the mean CPU time of a script over multiple executions.
		measure := func(name string, times int, prepare, script string) {
			total := 0.0
			for i := range times {
				evaluate(fmt.Sprintf("const i = %d; %s; return 0", i, prepare))
				begun := pageTime(b, ctx)
				evaluate(fmt.Sprintf("const i = %d; %s", i, script+"; return 0"))
				total += pageTime(b, ctx) - begun
			}
			b.ReportMetric(1000*total/float64(times), name)
		}
		const whole = `await play.open("leader-crash/raft/7?v=8"); await play.state.runs[0].rest`
		const ready = `for (let more = true; more;) more = (await play.call("work", {link: play.state.runs[0].recording.link, at: Math.floor(play.state.time)})).more`
		measure("action-ms", 10, whole+`; await play.seek((i + 1) * 1e9); `+ready, `await play.act({kind: "crash", server: i % 5})`)
		evaluate(whole + `; play.prepare = () => {}; return 0`)
		const drawn = `; await new Promise((done) => requestAnimationFrame(() => setTimeout(done)))`
		measure("jump-ms", 12, "", `await play.seek((i * 5 % 12 + 0.5) * 1e9)`+drawn)
		measure("step-ms", 50, "", `await play.advance(1)`+drawn)
		cancel()
	}
}

// stopwatchScript records the times at which the cluster first appears and its servers become clickable.
const stopwatchScript = `requestAnimationFrame(function frame() {
	if (document.querySelector(".cluster canvas")) window.firstPicture ??= performance.now();
	if (document.querySelector(".cluster .spot")) window.interactive = performance.now(); else requestAnimationFrame(frame);
});`

// pageTime returns the total CPU time, in seconds, that all pages have used so far.
func pageTime(b *testing.B, ctx context.Context) (seconds float64) {
	processes, err := chromedp.CallBrowser(ctx, systeminfo.GetProcessInfo, cdp.Empty{})
	if err != nil {
		b.Fatal(err)
	}
	for _, p := range processes.ProcessInfo {
		if p.Type == "renderer" {
			seconds += p.CPUTime
		}
	}
	return seconds
}
