package browser

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"html"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/play/site"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// player serves the player until the test ends and returns its address.
func player(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(site.Handler())
	t.Cleanup(server.Close)
	return server.URL
}

// visit opens an address in a new projector-sized tab. The test fails if the page logs an error or
// throws an exception.
func visit(t *testing.T, address string) context.Context {
	t.Helper()
	ctx := emptyTab(t, address)
	do(t, ctx, chromedp.EmulateViewport(1280, 720), chromedp.Navigate(address))
	// Pause automatic playback, because the page never becomes idle while it plays.
	do(t, ctx, poll(`play.state.runs.length > 0 && play.idle()`), evaluate(`window.playedAtFirst = play.state.playing; play.pause()`))
	await(t, ctx, `true`)
	return ctx
}

// emptyTab returns a tab in which any exception fails the test. It uses address only in failure messages.
func emptyTab(t *testing.T, address string) context.Context {
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	ctx, cancelTime := context.WithTimeout(ctx, 5*time.Minute)
	t.Cleanup(cancelTime)
	listen(t, ctx, func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			t.Errorf("%s: %v", address, exceptionText(e))
		case *runtime.EventConsoleAPICalled:
			t.Errorf("%s: console: %v", address, e.Type)
		}
	})
	return ctx
}

// listen calls handle for each event in a tab. It uses [chromedp.Listen] rather than [chromedp.Events], whose
// asynchronous delivery could let a test end before it sees the exception that its last action caused.
// The tab's commands cannot complete until handle returns.
func listen(t *testing.T, ctx context.Context, handle func(event any)) {
	t.Helper()
	if err := chromedp.Listen(ctx, handle); err != nil {
		t.Fatal(err)
	}
}

// exceptionText returns the position and description of an uncaught exception.
func exceptionText(e *runtime.EventExceptionThrown) string {
	err := chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}
	return err.Error()
}

// await waits until the page is idle and a condition holds. During playback, the page is never idle, because
// it always has another frame to draw.
func await(t *testing.T, ctx context.Context, condition string) {
	t.Helper()
	if err := chromedp.Do(ctx, poll(fmt.Sprintf(`(play.settled() || play.state.playing && play.idle()) && (%s)`, condition))); err != nil {
		t.Fatalf("%s: %v; the page shows %q", condition, err, ask[string](t, ctx, `document.querySelector("#said").textContent`))
	}
}

// resize changes the window size and waits for the next frame, because the page does not move its
// buttons until then.
func resize(t *testing.T, ctx context.Context, width, height int64) {
	t.Helper()
	do(t, ctx, chromedp.EmulateViewport(width, height),
		chromedp.Evaluate[chromedp.Void](`new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))`, chromedp.EvalAwaitPromise))
}

// emulateMedia overrides a CSS media feature, such as prefers-color-scheme, and clears any earlier override.
func emulateMedia(feature, value string) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		features := []*emulation.MediaFeature{{Name: feature, Value: value}}
		_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: features})
		return err
	})
}

// servers evaluates to the servers' labels, as a screen reader would announce them.
const servers = `[...document.querySelectorAll(".cluster .spot:not(.message)")].map(b => b.ariaLabel)`

func press(t *testing.T, ctx context.Context, keys ...string) {
	t.Helper()
	for _, key := range keys {
		do(t, ctx, chromedp.KeyEvent(key))
		await(t, ctx, "true")
	}
}

func picture(t *testing.T, ctx context.Context, name string) {
	t.Helper()
	keep(t, ctx, name, chromedp.CaptureScreenshot())
}

// Keyboard shortcuts work without a prior click to focus the page.
func TestPlayerKeys(t *testing.T) {
	ctx := visit(t, player(t)+"/#leader-crash/raft/7?v=8&at=event:5000")
	for _, step := range []struct {
		key, want string
	}{
		{kb.ArrowRight, `play.state.events[0] === 5001`},
		{kb.ArrowLeft, `play.state.events[0] === 5000`},
		{"x", `document.querySelector("#said").textContent.includes("crashes")`},
		{"n", `document.querySelector("#said").textContent.includes("election timer")`},
		{"e", `play.state.events[0] > 10000 && document.querySelector("#said").textContent.includes("becomes leader")`},
		{"p", `play.state.events[0] > 10000 && !document.querySelector("#said").textContent.includes("becomes leader")`},
		{kb.End, `play.state.time === play.range()[1]`},
		{kb.Home, `play.state.time === 0`},
		{"3", `document.querySelector("#selected-title").textContent === "S3"`},
		{"d", `document.documentElement.dataset.theme === "dark"`},
		{"d", `document.documentElement.dataset.theme === "light"`},
		{"l", `document.documentElement.classList.contains("lecture")`},
		{"l", `!document.documentElement.classList.contains("lecture")`},
		{"?", `document.querySelector("#keys").open`},
	} {
		do(t, ctx, chromedp.KeyEvent(step.key))
		await(t, ctx, step.want)
	}
}

// The page resolves a link's position to the same event and time as package play does.
func TestPlayerPositions(t *testing.T) {
	link, err := recording.ParseLink("leader-crash/raft/7?v=8")
	if err != nil {
		t.Fatal(err)
	}
	run, err := link.Record()
	if err != nil {
		t.Fatal(err)
	}
	ctx := visit(t, player(t)+"/#leader-crash/raft/7?v=8")
	for _, name := range []string{"election", "election:2", "vote:3", "commit:7", "fault:2", "end:1", "crash", "event:512", "1.25s", "0h0m2s30ms"} {
		want, err := run.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		do(t, ctx, evaluate(fmt.Sprintf(`location.hash = "leader-crash/raft/7?v=8&at=%s"`, name)))
		await(t, ctx, fmt.Sprintf(`play.state.events[0] === %d && play.state.time === %d`, want.Event, want.At))
	}
	do(t, ctx, evaluate(`location.hash = "leader-crash/raft/7?v=8&at=election:99"`))
	await(t, ctx, `document.querySelector("#problem").textContent.includes("election:99")`)
}

// TestPlayerFits checks that the player needs no scrolling on a projector and no horizontal scrolling
// on a phone, and that its touch targets are large enough.
func TestPlayerFits(t *testing.T) {
	address := player(t)
	for _, link := range []string{"sandbox/raft/1?v=8&at=commit", "leader-crash/raft/7?v=8&at=election:2", "leader-crash/paxos/7?v=8&at=crash", "leader-crash/raft/7?v=8&at=election:2~vs~leader-crash/paxos/7?v=8"} {
		ctx := visit(t, address+"/#"+link)
		for _, size := range [][2]int64{{1400, 900}, {1280, 720}, {390, 844}} {
			resize(t, ctx, size[0], size[1])
			await(t, ctx, `document.querySelector('.cluster [aria-label="Clients"]')`) // the user needs the clients to send a request
			if wide := ask[int64](t, ctx, `document.documentElement.scrollWidth`); wide > size[0] {
				t.Errorf("%s is %d pixels wide on a screen of %d", link, wide, size[0])
			}
			if high := ask[int64](t, ctx, `document.documentElement.scrollHeight`); size[0] > 1000 && high > size[1] {
				t.Errorf("%s is %d pixels high on a screen of %d", link, high, size[1])
			}
			small := ask[[]string](t, ctx, `[...document.querySelectorAll("button,select,summary")].filter(b => { const r = b.getBoundingClientRect(); return r.width > 0 && (r.width < 43.5 || r.height < 43.5); }).map(b => b.outerHTML.slice(0, 80))`)
			if len(small) > 0 {
				t.Errorf("%s: touch targets are too small: %q", link, small)
			}
			for _, scheme := range []string{"light", "dark"} {
				do(t, ctx, emulateMedia("prefers-color-scheme", scheme))
				await(t, ctx, fmt.Sprintf(`document.documentElement.dataset.theme === %q`, scheme))
				picture(t, ctx, fmt.Sprintf("player-%d-%s-%s", size[0], scheme, strings.NewReplacer("/", "-", "?", "-", ":", "-", "~", "-").Replace(link)))
			}
		}
	}
}

// TestPlayerLabels checks that every control has an accessible name for screen readers.
func TestPlayerLabels(t *testing.T) {
	ctx := visit(t, player(t)+"/#steady/raft/1?v=8")
	nameless := ask[[]string](t, ctx, `[...document.querySelectorAll("button,input,select,textarea,canvas,summary,[role=group],dialog")].filter(e => !(e.getAttribute("aria-label") || e.ariaLabel || e.getAttribute("aria-labelledby") || e.getAttribute("aria-hidden") || e.textContent.trim() && !e.matches("select") || e.closest("label"))).map(e => e.outerHTML.slice(0, 80))`)
	if len(nameless) > 0 {
		t.Errorf("controls without an accessible name: %q", nameless)
	}
}

// When the player shows two runs side by side, a single playback cursor controls both.
func TestPlayerPair(t *testing.T) {
	ctx := visit(t, player(t)+"/#leader-crash/raft/7?v=8&at=crash~vs~leader-crash/paxos/7?v=8")
	press(t, ctx, kb.ArrowRight, kb.ArrowRight, kb.ArrowRight, kb.ArrowLeft)
	apart := ask[[]float64](t, ctx, `play.state.runs.map((run, i) => run.time(play.state.events[i] + 1) - play.state.time)`)
	for i, next := range apart {
		if next < 0 {
			t.Errorf("the next event of run %d is before the cursor", i+1)
		}
	}
	do(t, ctx, click("#compare summary"))
	await(t, ctx, `document.querySelector("#compare").open`)
	do(t, ctx, click("#compare .menu button:first-child"))
	await(t, ctx, `play.state.runs.length === 1 && !location.hash.includes("~vs~")`)
}

// TestPlayerPairSharesFaults crashes the leader of each run with one click, and removes both crashes with another.
func TestPlayerPairSharesFaults(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=400ms~vs~sandbox/paxos/1?v=8")
	leaders := ask[string](t, ctx, `play.state.runs.map((run, i) => play.leaders(play.sceneOf(run, play.state.events[i], play.state.time))[0]).join()`)
	do(t, ctx, click(`#actions [data-action="crash"]`))
	await(t, ctx, `play.state.runs.every((run) => run.recording.faults.length === 1)`)
	crashed := ask[string](t, ctx, `play.state.runs.map((run) => run.recording.faults[0].servers[0]).join()`)
	if crashed != leaders {
		t.Errorf("the servers %s have crashed, but the leaders were %s", crashed, leaders)
	}
	await(t, ctx, `play.idle() && (play.remove(play.state.runs[0].recording.faults[0]), true)`)
	await(t, ctx, `play.state.runs.length === 2 && play.state.runs.every((run) => !run.recording.faults.length)`)
}

// TestPlayerExportsImage exports an image whose title contains markup.
func TestPlayerExportsImage(t *testing.T) {
	ctx := visit(t, player(t)+"/#leader-crash/raft/7?v=8&at=election:2")
	const title = `<b>"Terms" & votes</b>`
	do(t, ctx, evaluate(fmt.Sprintf(`document.querySelector("#lecture-title").value = %q`, title)))
	svg := ask[string](t, ctx, `play.picture().text`)
	var text strings.Builder
	for decoder := xml.NewDecoder(strings.NewReader(svg)); ; {
		token, err := decoder.Token()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if characters, ok := token.(xml.CharData); ok {
			text.Write(characters)
		}
	}
	for _, want := range []string{title, "S5", "leader", "RequestVote"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the image does not contain %q", want)
		}
	}
}

// For an invalid link, the page explains the error and shows another run.
func TestPlayerExplainsInvalidLink(t *testing.T) {
	address := player(t)
	for link, want := range map[string]string{
		"leader-crash/raft":            "scenario/protocol/seed",
		"leader-crash/raft/seven":      "seed",
		"no-such-scenario/raft/7?v=8":  "no-such-scenario",
		"steady/raft/7?v=8&faults=fly": "fly",
	} {
		ctx := visit(t, address+"/#"+link)
		if got := ask[string](t, ctx, `document.querySelector("#problem:not([hidden])").textContent`); !strings.Contains(got, want) {
			t.Errorf("%s: the page shows %q, want %q", link, got, want)
		}
	}
}

// recordedRuns contains prerecorded runs, which a page can play without the engine.
type recordedRuns struct {
	name string
	runs []*recording.Run
}

// recorded writes a copy of the player that embeds the recordings.
func recorded(t *testing.T, all ...recordedRuns) string {
	t.Helper()
	type run struct {
		Recording recording.Recording `json:"recording"`
		Details   []recording.Detail  `json:"details"`
	}
	var scripts strings.Builder
	for _, one := range all {
		var runs []run
		for _, r := range one.runs {
			runs = append(runs, run{r.Recording, []recording.Detail{r.Detail(1, 1000), r.Detail(1001, 2000)}})
		}
		text, err := json.Marshal(map[string]any{"runs": runs})
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&scripts, `<script type="application/json" class="recording" data-name="%s">%s</script>`, html.EscapeString(one.name), text)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("..", "..", "..", "play", "page"))); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "index.html"))
	if err != nil {
		t.Fatal(err)
	}
	const engine = `<script src="engine.js"></script>`
	inside := strings.Replace(string(page), engine, "", 1)
	inside = strings.Replace(inside, `<script src="pen.js">`, scripts.String()+`<script src="pen.js">`, 1)
	path := filepath.Join(dir, "run.html")
	if err := os.WriteFile(path, []byte(inside), 0o644); err != nil {
		t.Fatal(err)
	}
	return "file://" + path
}

// TestPlayerRecording opens a recording whose names contain HTML.
func TestPlayerRecording(t *testing.T) {
	const name = `</script><img src=x onerror="document.title='got in'">`
	s, err := lab.ByName("leader-crash")
	if err != nil {
		t.Fatal(err)
	}
	s.Title, s.Story, s.Duration = name, name, 3*time.Second
	ctx := visit(t, recorded(t, recordedRuns{runs: []*recording.Run{recording.Record(s, lab.Raft, 7)}}))
	if got := ask[string](t, ctx, `document.querySelector("#runs h2").textContent`); !strings.HasSuffix(got, name) {
		t.Errorf("the title is %q", got)
	}
	press(t, ctx, "e", kb.End, kb.ArrowLeft)
	await(t, ctx, `play.state.events[0] === 1999`)
	if ask[string](t, ctx, `document.title`) == "got in" || ask[int](t, ctx, `document.images.length`) > 0 {
		t.Error("a name was interpreted as HTML")
	}
	if buttons := ask[int](t, ctx, `document.querySelectorAll("[data-action]").length`); buttons > 0 {
		t.Errorf("a recording offers %d actions", buttons)
	}
	picture(t, ctx, "player-recording")
	await(t, ctx, `location.hash.includes("at=event:1999")`)
	again := visit(t, ask[string](t, ctx, `location.href`))
	await(t, again, `play.state.events[0] === 1999`)
}

// prose is a server whose String method returns a free-form description.
type prose struct{ *raft.Server }

func (prose) String() string { return "chair of 2, backlog [3 4], 5 guests" }

// The player shows every field of a custom server's description.
func TestPlayerShowsCustomServerState(t *testing.T) {
	s, err := lab.ByName("leader-crash")
	if err != nil {
		t.Fatal(err)
	}
	s.Duration = time.Second
	own := lab.Protocol{Name: "own", Family: "Own", Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return prose{raft.New(env, raft.DefaultConfig(servers), machine())} }
	}}
	ctx := visit(t, recorded(t, recordedRuns{runs: []*recording.Run{recording.Record(s, own, 7)}}))
	press(t, ctx, "1")
	const want = "chair of 2|backlog [3 4]|state 5 guests"
	if got := ask[string](t, ctx, `[...document.querySelectorAll("#facts dl:first-child > div")].slice(0, 3).map(d => [...d.children].map(e => e.textContent).join(" ")).join("|")`); got != want {
		t.Errorf("the page shows %q, want %q", got, want)
	}
}

// TestPlayerRecordings opens a file with multiple recordings, one of which is a pair of runs.
func TestPlayerRecordings(t *testing.T) {
	s, err := lab.ByName("leader-crash")
	if err != nil {
		t.Fatal(err)
	}
	s.Duration = 3 * time.Second
	raft, paxos := recording.Record(s, lab.Raft, 7), recording.Record(s, lab.Paxos, 7)
	ctx := visit(t, recorded(t, recordedRuns{"Raft, 100 %", []*recording.Run{raft}}, recordedRuns{`"Raft" & Paxos?`, []*recording.Run{raft, paxos}}))
	press(t, ctx, "e")
	await(t, ctx, `play.state.runs.length === 1 && location.hash.endsWith("at=election")`)
	do(t, ctx, typeInto("#scenario", kb.ArrowDown+kb.Enter))
	await(t, ctx, `play.state.runs.length === 2 && document.querySelectorAll("#runs .run").length === 2`)
	do(t, ctx, click(".spot"))
	await(t, ctx, `["currentTerm", "votedFor", "lastApplied"].every((name) => play.find("#facts").textContent.includes(name))`)
	await(t, ctx, `play.message(play.state.runs[1], "Promise").hollow && !play.message(play.state.runs[1], "Prepare").hollow`)
	picture(t, ctx, "player-recordings")
	do(t, ctx, chromedp.NavigateBack())
	await(t, ctx, `play.state.runs.length === 1`)
}

// TestStudent follows a student who watches a cluster, crashes the leader, sees a new leader elected,
// rewinds, and shares the link.
func TestStudent(t *testing.T) {
	address := player(t)
	ctx := visit(t, address+"/#steady/raft/7?v=8")
	do(t, ctx, click("#play"))
	await(t, ctx, `play.state.time > 0`)
	press(t, ctx, " ", "e")
	labels := ask[[]string](t, ctx, servers)
	leader := ""
	for _, label := range labels {
		if strings.HasSuffix(label, ": leader, term 1") {
			leader, _, _ = strings.Cut(label, ":")
		}
	}
	if leader == "" {
		t.Fatalf("there is no leader after the first election: %q", labels)
	}
	await(t, ctx, `location.hash.endsWith("at=election")`)
	before := ask[string](t, ctx, `location.hash`)

	do(t, ctx, click(fmt.Sprintf(`.spot[aria-label^="%s:"]`, leader)))
	await(t, ctx, fmt.Sprintf(`document.querySelector("#selected-title").textContent === %q`, leader)) // wait for the selected server's buttons
	do(t, ctx, click(`[data-action="crash"]`))
	await(t, ctx, fmt.Sprintf(`%s.includes("%s: down")`, servers, leader))
	press(t, ctx, "e")
	if after := ask[[]string](t, ctx, servers); !strings.Contains(strings.Join(after, ";"), ": leader, term 2") {
		t.Errorf("there is no new leader after the crash: %q", after)
	}
	picture(t, ctx, "player-crash")

	await(t, ctx, `location.hash.includes("at=election:2")`)
	link, want := ask[string](t, ctx, `location.href`), ask[[]string](t, ctx, servers)
	do(t, ctx, click("#undo"))
	await(t, ctx, fmt.Sprintf(`location.hash === %q && %s.join(";") === %q`, before, servers, strings.Join(labels, ";")))
	do(t, ctx, click("#redo"))
	await(t, ctx, `location.hash.includes("faults=")`)

	// Opening the shared link restores the same state.
	other := visit(t, link)
	if got := ask[[]string](t, other, servers); strings.Join(got, ";") != strings.Join(want, ";") {
		t.Errorf("%s shows %q, not %q", link, got, want)
	}
}

// If the link changes while the first run is still loading, the page must show the newer link,
// whichever response arrives first.
func TestPlayerShowsMostRecentLink(t *testing.T) {
	address := player(t)
	for name, order := range map[string]string{"in order": "held", "out of order": "held.reverse()"} {
		t.Run(name, func(t *testing.T) {
			ctx := emptyTab(t, address) // with a reused tab, Navigate could mistake an earlier page's events for this page's
			script := `addEventListener("DOMContentLoaded", () => {
				const {call} = play, held = [];
				play.call = async (name, values) => {
					const answer = await call(name, values);
					if (name !== "run" || held.length === 2) return answer;
					location.hash = "steady/paxos/2?v=8&at=400ms";
					await new Promise(release => { if (held.push(release) === 2) ` + order + `.forEach(r => r()); });
					return answer;
				};
			})`
			_, err := chromedp.Call(ctx, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: script})
			if err != nil {
				t.Fatal(err)
			}
			do(t, ctx, chromedp.Navigate(address+"/#steady/raft/1?v=8"))
			await(t, ctx, `play.state.runs.length > 0`)
			if got := ask[string](t, ctx, `play.link() + " " + play.state.time`); !strings.HasPrefix(got, "steady/paxos/2?v=8") || !strings.HasSuffix(got, " 400000000") {
				t.Errorf("the page shows %s", got)
			}
		})
	}
}

// A long log shows fewer entries rather than omitting their commands.
func TestLongLogShowsCommands(t *testing.T) {
	ctx := visit(t, player(t)+"/#steady/raft/1?v=8&set=duration=1500ms;servers=3;rate=200;read-share=0&at=1400ms")
	await(t, ctx, scene+`.servers[0].last > 100`)
	picture(t, ctx, "long-log")
	commands := ask[int](t, ctx, `(() => {
		const pen = new play.SvgPen(), { clientWidth, clientHeight } = play.find(".logs");
		play.drawLogs(pen, clientWidth, clientHeight, `+scene+`);
		return pen.finish(1, 1).split("←").length - 1;
	})()`)
	if commands < 6 {
		t.Errorf("the logs of three servers show only %d commands", commands)
	}
}
