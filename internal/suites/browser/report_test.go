package browser

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"quorumlab/examples/naive"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

var screenshots = flag.String("screenshots", "", "directory in which to save screenshots")

func do(t *testing.T, ctx context.Context, actions ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(ctx, actions...); err != nil {
		t.Fatal(err)
	}
}

// resultOf performs an action and returns its result. The test fails if the action returns an error.
func resultOf[T any](t *testing.T, ctx context.Context, action chromedp.Action[T]) T {
	t.Helper()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// ask evaluates a JavaScript expression in the page and returns its value.
func ask[T any](t *testing.T, ctx context.Context, expression string, options ...chromedp.EvaluateOption) T {
	t.Helper()
	return resultOf(t, ctx, chromedp.Evaluate[T](expression, options...))
}

// evaluate runs a script for its side effects. It appends a constant, because the browser would otherwise
// serialise the value of the script's last statement.
func evaluate(script string) chromedp.Action[chromedp.Void] {
	return chromedp.Evaluate[chromedp.Void](script + "; 0")
}

// shootWhole saves a screenshot of an entire element.
func shootWhole(t *testing.T, ctx context.Context, name, selector string) {
	t.Helper()
	keep(t, ctx, name, chromedp.Screenshot(chromedp.CSS(selector)))
}

func keep(t *testing.T, ctx context.Context, name string, take chromedp.Action[[]byte]) {
	t.Helper()
	if *screenshots == "" {
		return
	}
	picture := resultOf(t, ctx, take)
	if err := os.WriteFile(filepath.Join(*screenshots, name+".png"), picture, 0o644); err != nil {
		t.Fatal(err)
	}
}

func report(t *testing.T, scenario string, p lab.Protocol, edit func(*lab.Scenario), w lab.Window) string {
	t.Helper()
	s, err := lab.ByName(scenario)
	if err != nil {
		t.Fatal(err)
	}
	edit(&s)
	path := filepath.Join(t.TempDir(), "report.html")
	if err := lab.Run(s, p, 7).WriteReport(path, w); err != nil {
		t.Fatal(err)
	}
	return path
}

func asIs(*lab.Scenario) {}

// offline is like [visit], but opens a file, and fails the test if the page requests any other resource.
func offline(t *testing.T, path string) context.Context {
	t.Helper()
	ctx := visit(t, "file://"+path)
	if asked := ask[[]string](t, ctx, `performance.getEntriesByType("resource").map(e => e.name).filter(name => !/^(data|blob):/.test(name))`); len(asked) > 0 {
		t.Errorf("the page requested %q", asked)
	}
	return ctx
}

// A report opens the player at the leader's crash, with the report's text below it.
func TestReport(t *testing.T) {
	for _, p := range lab.Protocols() {
		ctx := offline(t, report(t, "leader-crash", p, asIs, lab.Window{}))
		await(t, ctx, `document.querySelector("#said").textContent.includes("crashes")`)
		if got := ask[string](t, ctx, `document.querySelector("header small").textContent`); !strings.HasPrefix(got, "events ") {
			t.Errorf("the header must state the recorded range of events: %q", got)
		}
		picture(t, ctx, "report-"+p.Name)
		begin := ask[int](t, ctx, `play.state.events[0]`)
		press(t, ctx, kb.ArrowRight, "n", kb.End, kb.Home)
		await(t, ctx, fmt.Sprintf(`play.state.events[0] < %d && play.state.events[0] > 1`, begin))
		if ask[bool](t, ctx, `document.querySelector("#report").getBoundingClientRect().top < innerHeight`) {
			t.Error("the report overlaps the player's screen")
		}
		do(t, ctx, evaluate(`document.querySelectorAll("#report details").forEach(d => { d.open = true; })`), click("#read"))
		if !ask[bool](t, ctx, `document.querySelector("#report").getBoundingClientRect().top < 10`) {
			t.Error("the button does not scroll to the report")
		}
		for _, width := range []int64{1280, 390} {
			resize(t, ctx, width, 800)
			if wide := ask[int64](t, ctx, `document.documentElement.scrollWidth`); wide > width {
				t.Errorf("the page is %d pixels wide on a screen of %d", wide, width)
			}
			shootWhole(t, ctx, fmt.Sprintf("report-%s-below-%d", p.Name, width), "#report")
		}
	}
}

func TestReportPlaybackEndsInFinalState(t *testing.T) {
	s, err := lab.ByName("leader-crash")
	if err != nil {
		t.Fatal(err)
	}
	r := lab.Run(s, lab.Raft, 7)
	path := filepath.Join(t.TempDir(), "report.html")
	if err := r.WriteReport(path, lab.Window{At: r.Length, Length: time.Second}); err != nil {
		t.Fatal(err)
	}
	ctx := offline(t, path)
	press(t, ctx, kb.End)
	states := ask[[]string](t, ctx, `play.state.runs[0].recording.servers.map((name, i) => name + ": " + play.state.runs[0].state(i, play.state.events[0]).t)`)
	want, _ := json.Marshal(r.States)
	if got, _ := json.Marshal(states); string(got) != string(want) {
		t.Errorf("the page shows\n%s\nand the run ended with\n%s", got, want)
	}
}

// TestReportShowsViolation opens the report of a run with a client-visible violation. The run uses a
// custom protocol, which the browser cannot execute.
func TestReportShowsViolation(t *testing.T) {
	p := lab.Protocol{Name: "naive", Family: "Naive", Title: "a service that forgets", Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return naive.New(env, servers, machine()) }
	}}
	ctx := offline(t, report(t, "leader-crash", p, func(s *lab.Scenario) {
		*s = s.WithFaults(sim.Schedule{sim.Crash{Span: sim.Between(2*time.Second, 2500*time.Millisecond), Target: "S1"}})
	}, lab.Window{}))
	for what, question := range map[string]string{
		"the violated invariant":     `document.querySelector('#invariants [data-holds="false"]') !== null`,
		"that the run is read-only":  `document.querySelector("#actions").textContent.includes("recording")`,
		"the verdict":                `document.querySelector("#report .verdict").textContent.includes("violation")`,
		"the conflicting operations": `document.querySelectorAll("tr.blamed").length > 0`,
		"the preceding fault":        `document.querySelector("#cause p").textContent.includes("crash of S1")`,
		"a smaller run":              `document.querySelector("#report").textContent.includes("A smaller run")`,
	} {
		if !ask[bool](t, ctx, question) {
			t.Errorf("the page does not show %s", what)
		}
	}
	picture(t, ctx, "report-violation")
	shootWhole(t, ctx, "report-violation-below", "#report")
}

// HTML in a scenario's name must appear as plain text.
func TestReportEscapesScenarioName(t *testing.T) {
	const name = `</script><script>document.title="got in"</script><img src=x onerror="document.title='got in'">`
	ctx := offline(t, report(t, "steady", lab.Raft, func(s *lab.Scenario) {
		s.Title, s.Story, s.Duration = name, name, time.Second
	}, lab.Window{}))
	if ask[string](t, ctx, `document.title`) == "got in" {
		t.Error("a name was interpreted as HTML")
	}
	if shown := ask[string](t, ctx, `document.querySelector("#report h2").textContent`); !strings.Contains(shown, name) {
		t.Errorf("the name is shown as %q", shown)
	}
}
