package browser

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"quorumlab/play/site"
)

const (
	said = `document.querySelector("#said").textContent`
	// controls evaluates to the labels of all visible controls outside the cluster view.
	controls = `[...document.querySelectorAll("button:not(.spot), select, input, summary")].filter(e => e.checkVisibility({visibilityProperty: true})).map(e => e.ariaLabel || e.textContent.trim())`
	scene    = `play.sceneOf(play.state.runs[0], play.state.events[0], play.state.time)`
)

// seek pauses playback at the given time, in milliseconds.
func seek(t *testing.T, ctx context.Context, ms float64) {
	t.Helper()
	do(t, ctx, evaluate(fmt.Sprintf(`play.pause(); play.seek(%g * 1e6)`, ms)))
	await(t, ctx, "true")
}

// clickAction clicks an action button, waits until the link contains the fault, and pauses playback.
func clickAction(t *testing.T, ctx context.Context, action, fault string) {
	t.Helper()
	do(t, ctx, click(fmt.Sprintf(`#actions [data-action=%q]`, action)))
	do(t, ctx, poll(fmt.Sprintf(`location.hash.includes(%q) && play.idle()`, fault)), evaluate(`play.pause()`))
	await(t, ctx, "true")
}

func TestFirstScreen(t *testing.T) {
	ctx := visit(t, player(t))
	if !ask[bool](t, ctx, `playedAtFirst`) {
		t.Error("playback does not advance")
	}
	seek(t, ctx, 50)
	await(t, ctx, said+` === "There is no leader. Each server is waiting for its election timer to expire."`)
	if all := ask[[]string](t, ctx, controls); len(all) > 14 || !strings.Contains(strings.Join(all, "|"), "Send a request|Crash the leader|Partition the network") {
		t.Errorf("unexpected controls on the first screen: %q", all)
	}
	before := ask[[]float64](t, ctx, scene+`.servers.map(s => s.timer)`)
	seek(t, ctx, 110)
	for i, timer := range ask[[]float64](t, ctx, scene+`.servers.map(s => s.timer)`) {
		if fell := before[i] - timer; fell < 0.199 || fell > 0.201 { // 60 ms have passed, which is 0.2 of the maximum timeout of 300 ms
			t.Errorf("the timer of S%d changed from %v to %v", i+1, before[i], timer)
		}
	}
	picture(t, ctx, "first-screen")

	seek(t, ctx, 400)
	clickAction(t, ctx, "request", "request,at=")
	seek(t, ctx, 600)
	await(t, ctx, scene+`.servers.every(s => s.committed === 2 && s.entry(2).text === "x←1")`)
	clickAction(t, ctx, "crash", "crash,start=")
	await(t, ctx, `document.querySelector(".logs canvas").ariaLabel.includes("S1: 1 1 (2 in total, on disk)")`)
	seek(t, ctx, 1500)
	clickAction(t, ctx, "split", "partition,start=")
	clickAction(t, ctx, "heal-all", "of=links")
	clickAction(t, ctx, "restart", "of=power")
	await(t, ctx, scene+`.cut.size === 0 && `+scene+`.servers.every(s => s.up)`)
}

// The caption describes an event only briefly, so it depends on the time even if the event is the same.
func TestCaptionFollowsTimeWhilePaused(t *testing.T) {
	const isSituation = said + `.startsWith("There is no leader")`
	ctx := visit(t, player(t))
	seek(t, ctx, 50)
	await(t, ctx, isSituation)
	seek(t, ctx, ask[float64](t, ctx, `play.state.runs[0].time(play.state.events[0]) / 1e6 + 0.1`))
	await(t, ctx, "!"+isSituation)
	seek(t, ctx, 50)
	await(t, ctx, isSituation)
}

// After the user partitions the network, the side without the old leader must be able to elect a leader,
// even if a server has already crashed.
func TestPartitionLeavesARunningMajority(t *testing.T) {
	address := player(t)
	for _, c := range []struct {
		name, faults string
		isolated     int
	}{
		{"all running", "", 2},
		{"after a crash", "&faults=crash,start=600ms,target=S1", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx := visit(t, address+"/#sandbox/raft/1?v=8"+c.faults)
			seek(t, ctx, 1500)
			old := ask[int](t, ctx, `play.leaders(`+scene+`)[0]`)
			clickAction(t, ctx, "split", "partition,start=")
			side := ask[string](t, ctx, `/side=([S\d+]+)/.exec(decodeURIComponent(location.hash))[1]`)
			if strings.Count(side, "S") != c.isolated || !strings.Contains(side, fmt.Sprint("S", old+1)) {
				t.Fatalf("the partition isolates %s; want %d servers, including the leader S%d", side, c.isolated, old+1)
			}
			seek(t, ctx, 3000)
			await(t, ctx, fmt.Sprintf(`play.leaders(%s).some(m => m !== %d)`, scene, old))
		})
	}
}

// Switching to the Queues tab and back restores the original consensus run.
func TestSwitchingTabsKeepsRun(t *testing.T) {
	const pressed = `document.querySelector('header [aria-pressed="true"]').textContent`
	ctx := visit(t, player(t))
	await(t, ctx, pressed+` === "Consensus"`)
	seek(t, ctx, 400)
	clickAction(t, ctx, "crash", "crash,start=")
	do(t, ctx, click("#mode-queues"))
	await(t, ctx, pressed+` === "Queues" && `+said+` === "The queue is empty until you publish a message."`)
	await(t, ctx, `document.querySelector("#scenario").selectedOptions[0].text === "A producer, a queue and a consumer"`)
	await(t, ctx, `!document.querySelector("#scenario > option")`) // every option belongs to a group
	do(t, ctx, click("#mode-run"))
	await(t, ctx, pressed+` === "Consensus" && play.link().includes("crash,start=")`)
	press(t, ctx, "a")
	await(t, ctx, `document.querySelector("header").clientHeight < 60`)
}

// While the engine loads, the page shows a placeholder cluster, except for queue scenarios.
func TestPlaceholderWhileEngineLoads(t *testing.T) {
	handler, done := site.Handler(), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/call/run" {
			<-done
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	t.Cleanup(func() { close(done) })
	for scenario, want := range map[string]bool{"queue-poison": false, "leader-crash": true} {
		ctx := read(t, server.URL+"/#"+scenario+"/raft/1?v=8")
		until(t, ctx, fmt.Sprintf(`document.querySelector("#scenario").value === %q`, scenario))
		if got := ask[bool](t, ctx, `Boolean(document.querySelector(".cluster"))`); got != want {
			t.Errorf("%s shows a cluster: %t", scenario, got)
		}
	}
}

// TestEmbeddedPlayer steps through an election in a lesson's player, which describes each step in one sentence.
func TestEmbeddedPlayer(t *testing.T) {
	ctx := visit(t, player(t)+"/?embed#sandbox/raft/1?v=8")
	if ask[bool](t, ctx, `playedAtFirst`) {
		t.Error("the embedded player must start paused")
	}
	for _, size := range [][2]int64{{640, 600}, {390, 600}} {
		resize(t, ctx, size[0], size[1])
		await(t, ctx, `document.documentElement.scrollWidth <= innerWidth && document.documentElement.scrollHeight <= innerHeight`)
	}
	if got, want := ask[[]string](t, ctx, controls), []string{"Send a request", "Crash the leader", "Partition the network", "Previous step", "Play", "Next step", "Time"}; !slices.Equal(got, want) {
		t.Errorf("unexpected controls: %q", got)
	}
	var told []string
	for range 13 {
		do(t, ctx, click("#forward"))
		await(t, ctx, "true")
		told = append(told, ask[string](t, ctx, said))
	}
	for _, want := range []string{"The election timer on S1 expires", "sends S1 a vote for term 1", "has 2 of the 3 votes that it needs", "becomes leader in term 1"} {
		if !strings.Contains(strings.Join(told, "\n"), want) {
			t.Errorf("no step contains %q:\n%s", want, strings.Join(told, "\n"))
		}
	}
	do(t, ctx, click("#back"))
	await(t, ctx, fmt.Sprintf(`%s === %q`, said, told[len(told)-2]))
}

// TestStepThroughStaleRead steps through the run of lesson 3, which includes 50 heartbeats.
func TestStepThroughStaleRead(t *testing.T) {
	ctx := visit(t, player(t)+"/?embed#sandbox-reads/backup/1?v=8&at=300ms&faults=request,at=300ms,from=C1,to=S1;request,at=400ms,from=C1,to=S1;"+
		"partition,start=500ms,side=S1;request,at=900ms,from=C1,to=S2;request,at=1s,from=C1,to=S1")
	told := ""
	for range 36 {
		do(t, ctx, click("#forward"))
		await(t, ctx, "true")
		told += ask[string](t, ctx, said) + "\n"
	}
	for _, want := range []string{`C1 receives the value "1"`, "A network partition separates S1", "S2 becomes primary", `but "2" would have been correct`} {
		if !strings.Contains(told, want) {
			t.Errorf("no step contains %q:\n%s", want, told)
		}
	}
}

// TestGestures inspects a message with one click and drops it with another, drags the mouse to partition the
// network, and then writes to both leaders.
func TestGestures(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=election")
	seek(t, ctx, ask[float64](t, ctx, `play.state.time / 1e6 + 8`))
	// at evaluates an expression for points in the cluster view, and converts them to screen coordinates.
	at := func(places string) [][2]float64 {
		return ask[[][2]float64](t, ctx, `(() => {
			const box = document.querySelector(".cluster").getBoundingClientRect(), {ring, messages} = play.drawScene(new play.SvgPen(), box.width, box.height, `+scene+`);
			return (`+places+`).map(([x, y]) => [box.x + x, box.y + y]);
		})()`)
	}
	message := at(`messages.filter(m => m.message.from === 0 && m.message.to === 2).map(m => m.at)`)[0]
	do(t, ctx, chromedp.MouseClickXY(message[0], message[1]))
	await(t, ctx, `/^AppendEntries\s+Term\s+1\s/.test(document.querySelector(".card").innerText) && !location.hash.includes("drop")`)
	picture(t, ctx, "message-fields")
	do(t, ctx, chromedp.MouseClickXY(message[0], message[1]))
	await(t, ctx, `/drop,at=[\d.]+ms,from=S1,to=S3/.test(location.hash) && `+said+` === "S3 never receives a heartbeat from S1."`)

	seek(t, ctx, 500)
	ends := at(`[[0, 4], [1, 2]].map(([a, b]) => play.geometry.along(ring.servers[a], ring.servers[b], 0.5))`)
	mouse := func(kind input.DispatchMouseEventType, p [2]float64) chromedp.Action[chromedp.Void] {
		return chromedp.MouseEvent(kind, p[0], p[1], chromedp.ButtonLeft, chromedp.ClickCount(1))
	}
	do(t, ctx, mouse(chromedp.MousePressed, ends[0]), mouse(chromedp.MouseMoved, ends[1]), mouse(chromedp.MouseReleased, ends[1]))
	await(t, ctx, `location.hash.includes("side=S1+S2") && `+said+` === "A network partition separates S1 and S2 from S3, S4 and S5."`)

	seek(t, ctx, 2000)
	await(t, ctx, said+`.endsWith("both believe that they are the leader.")`)
	leaders := ask[[]int](t, ctx, `play.leaders(`+scene+`)`)
	for _, leader := range leaders {
		press(t, ctx, fmt.Sprint(leader+1))
		clickAction(t, ctx, "ask", fmt.Sprintf("from=C1,to=S%d", leader+1))
	}
	seek(t, ctx, 2300)
	uncommitted := ask[[]int](t, ctx, scene+`.servers.map(s => s.last - s.committed)`)
	if !slices.Equal(uncommitted, []int{1, 1, 0, 0, 0}) {
		t.Errorf("unexpected numbers of uncommitted entries: %v", uncommitted)
	}
	picture(t, ctx, "two-leaders")

	// The actions are also available in lecture mode.
	press(t, ctx, "l", "2")
	clickAction(t, ctx, "crash", "target=S2")
}

// The log view shows where the logs diverge, even if the old leader has since appended many entries.
func TestLogsShowWhereTheyDiffer(t *testing.T) {
	ctx := visit(t, player(t)+"/#minority-partition/raft/1?v=8&at=election:2")
	seek(t, ctx, ask[float64](t, ctx, `play.state.time / 1e6 + 1000`))
	await(t, ctx, `(() => {
		const {servers} = `+scene+`, columns = play.logColumns(servers, 7), terms = i => new Set(servers.map(s => s.entry(i)?.term)).size;
		return terms(columns[0]) === 1 && terms(columns[1]) === 2 && servers.every(s => s.entry(columns[1])) && columns.includes(Math.max(...servers.map(s => s.last)));
	})()`)
}

// TestPartitionWallSeparatesGroups checks the wall that is drawn for every partition of five servers into two groups.
func TestPartitionWallSeparatesGroups(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/2?v=8")
	wrong := ask[[]string](t, ctx, `[...Array(15).keys()].flatMap((n) => [true, false].flatMap((clients) => {
		const all = [0, 1, 2, 3, 4], apart = (a, b) => (n + 1 >> a & 1) !== (n + 1 >> b & 1), pairs = all.flatMap(a => all.slice(a + 1).map(b => [a, b]));
		const cut = new Set(pairs.filter(p => apart(...p)).flatMap(([a, b]) => [a + " " + b, b + " " + a])), {ring, walls} = play.divide(play.ring(5, clients, 2, 600, 400), play.sides(5, cut));
		return pairs.filter(([a, b]) => apart(a, b) !== play.firstWall(ring.servers[a], ring.servers[b], walls) <= 1).map(p => [n + 1, clients, p].join(" "));
	}))`)
	if len(wrong) > 0 {
		t.Errorf("the wall is wrong for %q", wrong)
	}
}

// A wiped disk appears empty even while its server is still down.
func TestWipedDisk(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=450ms&faults=crash,start=400ms,target=S2;wipe,start=500ms,end=600ms,target=S2")
	await(t, ctx, scene+`.servers[1].last === 1`)
	seek(t, ctx, 700)
	await(t, ctx, scene+`.servers[1].last === 0`)
}

// A lecture title is saved for each link, not for each scenario, and is kept when the user performs an action.
func TestLectureTitles(t *testing.T) {
	const title = `document.querySelector("#lecture-title").value`
	address := player(t) + "/#sandbox/raft/1?v=8&at=500ms&faults=crash,start=400ms,target="
	ctx := visit(t, address+"S2")
	do(t, ctx, evaluate(title+` = "A follower crashes"; document.querySelector("#lecture-title").dispatchEvent(new Event("input"))`))
	clickAction(t, ctx, "restart", "of=power")
	await(t, ctx, title+` === "A follower crashes"`)
	await(t, visit(t, address+"S1"), title+` === ""`)
	await(t, visit(t, address+"S2"), title+` === "A follower crashes"`)
}

func TestTitleDescribesAddedFaults(t *testing.T) {
	ctx := visit(t, player(t)+"/#steady/raft/1?v=8&faults=crash,start=1s,target=S1")
	if got := ask[string](t, ctx, `document.querySelector("#runs h2").textContent + document.title + play.captions().title`); strings.Contains(got, "Nothing goes wrong") || !strings.Contains(got, "S1 down") {
		t.Errorf("the titles are %q", got)
	}
}
