package browser

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
	"quorumlab/play/site"
)

var fingerprints = flag.Int("fingerprints", 50, "number of seeds to run both in the browser and natively")

// publish writes the player and its WebAssembly engine to a directory.
func publish(t testing.TB) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "site")
	if err := site.Write(context.Background(), dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestSiteWithoutAServer opens the published site from a file URL. It then runs links, saves a file,
// requests the explanation of a failing run, and opens step mode.
func TestSiteWithoutAServer(t *testing.T) {
	dir := publish(t)
	for _, link := range []string{"", "#playground/raft/2?v=8&at=election", "#duels/synod/1?v=8"} {
		ctx := visit(t, "file://"+dir+"/index.html"+link)
		await(t, ctx, `play.state.runs[0].recording.verdict === "ok"`)
		if link == "" {
			do(t, ctx, evaluate(`play.call("save", {link: "steady/raft/1?v=8", as: "replay"}).then((file) => { window.saved = file.name; })`),
				poll(`window.saved === "steady-raft-1-replay.json"`))
			do(t, ctx, evaluate(`play.call("run", {link: "stale-lease/raft/1?v=8"}).then((run) => { window.why = run.broken.headline; })`),
				poll(`window.why`))
		}
	}
	ctx, cancel := chromedp.NewContext(browser)
	defer cancel()
	ctx, cancelTime := context.WithTimeout(ctx, 5*time.Minute)
	defer cancelTime()
	do(t, ctx, chromedp.Navigate("file://"+dir+"/index.html#step/figure-7"), visible("#step .spot"))
}

// The page must show the cluster while the engine's download is delayed.
func TestSiteWhileTheEngineLoads(t *testing.T) {
	files := http.FileServer(http.Dir(publish(t)))
	for name, c := range map[string]struct{ link, meanwhile string }{
		"start": {"", `play.state.playing && play.state.time > 0 && document.querySelector(".cluster .spot")`},
		"link":  {"#leader-crash/paxos/7?v=8&at=election", `play.state.runs.length === 0 && document.querySelector(".cluster canvas")?.width > 300`},
	} {
		t.Run(name, func(t *testing.T) {
			held, release := context.WithCancel(t.Context())
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/engine-program.js" {
					<-held.Done()
				}
				files.ServeHTTP(w, r)
			}))
			defer server.Close()
			defer release()
			ctx, cancel := chromedp.NewContext(browser)
			defer cancel()
			ctx, cancelTime := context.WithTimeout(ctx, 5*time.Minute)
			defer cancelTime()
			// Avoid Navigate, which would wait for the engine.
			do(t, ctx, chromedp.EmulateViewport(1280, 720), evaluate(fmt.Sprintf("location.href = %q", server.URL+"/"+c.link)))
			for shown := false; !shown; time.Sleep(50 * time.Millisecond) {
				shown, _ = chromedp.Run(ctx, chromedp.Evaluate[bool]("Boolean("+c.meanwhile+")")) // fails until the page has loaded
				if ctx.Err() != nil {
					t.Fatalf("without the engine, the page never satisfies %s", c.meanwhile)
				}
			}
			picture(t, ctx, "loading-"+name)
			release()
			do(t, ctx, evaluate(`play.pause()`))
			await(t, ctx, `play.state.runs[0]?.recording.verdict === "ok" && document.querySelectorAll("#runs .cluster").length === 1`)
			picture(t, ctx, "loaded-"+name)
		})
	}
}

// If the engine is missing, the page names the missing file.
func TestSiteWithoutItsEngine(t *testing.T) {
	dir := publish(t)
	if err := os.Remove(filepath.Join(dir, "engine-program.js")); err != nil {
		t.Fatal(err)
	}
	ctx := visit(t, "file://"+dir+"/index.html#leader-crash/raft/7?v=8")
	await(t, ctx, `document.querySelector("#problem").textContent.includes("engine-program.js")`)
}

// linkFor returns a link to a run with the given seed. Most of the runs are short, and each seed has
// different faults.
func linkFor(seed int) string {
	protocol := [...]string{"raft", "paxos"}[seed%2]
	switch {
	case seed%9 == 8:
		return fmt.Sprintf("swarm/%s/%d?v=8", protocol, seed)
	case seed%25 == 0:
		return fmt.Sprintf("lossy/%s/%d?v=8", protocol, seed)
	}
	faults := [...]string{
		"crash,start=%dms,end=2s,target=leader",
		"disturbance,start=%dms,end=3s,target=leader,loss=0.2,duplication=0.1,reordering=0.1",
		"slow-disk,start=%dms,end=3s,target=leader,perSync=exponential(20ms)",
		"clock-drift,start=%dms,end=3s,target=leader,rate=0.05",
		"slow-cpu,start=%dms,end=3s,target=leader,perMessage=exponential(2ms)",
	}
	return fmt.Sprintf("playground/%s/%d?v=8&faults="+faults[seed/2%len(faults)], protocol, seed, 500+seed)
}

// Each seed must produce the same run in WebAssembly as in native code.
func TestWebAssemblyMatchesNativeRuns(t *testing.T) {
	server := httptest.NewServer(http.FileServer(http.Dir(publish(t))))
	t.Cleanup(server.Close)
	ctx, cancel := chromedp.NewContext(browser)
	defer cancel()
	do(t, ctx, chromedp.Navigate(server.URL))
	links := []string{"swarm/raft/62"} // this run once crashed WebAssembly; see linearizability/mapkey.go
	for seed := range *fingerprints {
		links = append(links, linkFor(seed))
	}
	for _, link := range links {
		l, err := recording.ParseLink(link)
		if err != nil {
			t.Fatal(err)
		}
		script := fmt.Sprintf(`play.call("run", {link: %q}).then((r) => r.fingerprint)`, l)
		limited, stop := context.WithTimeout(ctx, 10*time.Minute) // a crashed tab never responds
		there, err := chromedp.Run(limited, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
		stop()
		if err != nil {
			t.Fatalf("%v: %v", l, err)
		}
		s, p, err := l.Setting()
		if err != nil {
			t.Fatal(err)
		}
		if here := fmt.Sprintf("%016x", lab.Run(s, p, l.Seed).Fingerprint); here != there {
			t.Errorf("%v: %s in the browser, but %s natively", l, there, here)
		}
	}
}
