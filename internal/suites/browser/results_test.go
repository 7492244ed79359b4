package browser

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/lab"
	"quorumlab/sim"
)

// TestResultsChild imitates a user's test. It runs in a separate process, because it needs -artifacts.
func TestResultsChild(t *testing.T) {
	if !subprocess.IsChild() {
		t.Skip("only runs as a child process")
	}
	cut := sim.Partition{Span: sim.Between(time.Second, 3*time.Second), Side: sim.Leader}
	s := lab.Scenario{Name: "选举 #1", Seeds: 1, Duration: 4 * time.Second, Schedule: sim.Schedule{cut}}
	t.Run("<script> 50% #1?", func(t *testing.T) { lab.Test(t, s) })
	s.Protocols = []lab.Protocol{lab.Backup}
	t.Run("split brain", func(t *testing.T) { lab.Test(t, s) })
}

// movedResults runs TestResultsChild, copies its artifacts through a zip file without symbolic links,
// deletes the originals, and returns the copy's path.
func movedResults(t *testing.T) string {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	child := subprocess.Test{Name: "TestResultsChild", Artifacts: dir, Env: []string{"XDG_CACHE_HOME=" + t.TempDir()}}
	output, _ := child.Run(t) // one subtest is meant to fail
	t.Logf("%s", output)
	check(filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type() == fs.ModeSymlink {
			return os.Remove(path)
		}
		return err
	}))
	var archive bytes.Buffer
	writer := zip.NewWriter(&archive)
	check(writer.AddFS(os.DirFS(filepath.Join(dir, "_artifacts"))))
	check(writer.Close())
	check(os.RemoveAll(dir))
	reader, err := zip.NewReader(bytes.NewReader(archive.Bytes()), int64(archive.Len()))
	check(err)
	moved := filepath.Join(t.TempDir(), "moved #2")
	check(os.CopyFS(moved, reader))
	return moved
}

func TestResultsPage(t *testing.T) {
	dir := movedResults(t)
	address := (&url.URL{Scheme: "file", Path: dir + "/index.html"}).String()
	ctx := emptyTab(t, address)
	want := func(condition string) {
		t.Helper()
		if !ask[bool](t, ctx, condition) {
			t.Errorf("this condition is false: %s", condition)
		}
	}
	for _, size := range [][2]int64{{1366, 680}, {390, 664}} {
		do(t, ctx, chromedp.EmulateViewport(size[0], size[1]), chromedp.Navigate(address))
		picture(t, ctx, fmt.Sprint("results-", size[0]))
		want(`document.scripts.length == 0 && document.images.length >= 5`)
		want(`document.querySelector("h2").textContent == "TestResultsChild/split_brain failed"`)
		want(`document.querySelector(".headline").getBoundingClientRect().top < innerHeight`)
		want(`document.querySelector(".timeline").scrollWidth <= document.querySelector(".timeline").clientWidth`)
		do(t, ctx, evaluate(`document.querySelectorAll("details").forEach(d => d.open = true)`))
		for i := range ask[int](t, ctx, `document.images.length`) {
			image := fmt.Sprintf("document.images[%d]", i)
			do(t, ctx, evaluate(image+".scrollIntoView()"), poll(image+".complete"))
			want(image + ".naturalWidth > 0")
			want(image + ".width >= Math.min(" + image + `.closest(".small") ? 480 : 1000, 0.9 * innerWidth)`)
			want(image + `.closest("figure").offsetHeight <= innerHeight`)
			picture(t, ctx, fmt.Sprint("results-", size[0], "-figure-", i))
		}
		do(t, ctx, click("nav li:last-child a"), poll(`document.querySelector("section:last-child:target")`))
		picture(t, ctx, fmt.Sprint("results-", size[0], "-passed"))
		want(`(document.querySelector("nav").getBoundingClientRect().top >= 0) == (innerWidth > 1200)`)
		want(`document.querySelector("nav li:last-child").offsetHeight < 60`)
		want(`document.documentElement.scrollWidth <= innerWidth`)
	}

	linked := make(map[string]bool)
	for _, link := range ask[[]string](t, ctx, `[...document.links].map(a => decodeURIComponent(a.pathname))`) {
		linked[link] = true
		if _, err := os.Stat(link); err != nil || !strings.HasPrefix(link, dir) {
			t.Errorf("the link to %s is broken or leaves the directory: %v", link, err)
		}
	}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && !strings.Contains(path, ".quorumlab-") && !linked[path] {
			t.Errorf("the page has no link to %s", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	ctx = visit(t, ask[string](t, ctx, `document.querySelector('a[href$="report.html"]').href`))
	want(`[...document.querySelectorAll("#report .slides img")].filter(image => image.naturalWidth > 0).length >= 2`)
	shootWhole(t, ctx, "results-report", "#report")
	if back := ask[string](t, ctx, `document.querySelector("header #results").href`); back != address {
		t.Errorf("the replay links back to %s, want %s", back, address)
	}
}

func TestReplayAgreesWithResultsPage(t *testing.T) {
	if subprocess.IsChild() {
		lab.Test(t, lab.Scenario{Name: "s", Seeds: 1, Duration: time.Second, Protocols: []lab.Protocol{lab.Raft}, Schedule: sim.Schedule{}})
		return
	}
	dir := t.TempDir()
	child := subprocess.Test{Artifacts: dir}
	if output, err := child.Run(t); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	ctx := visit(t, "file://"+dir+"/_artifacts/"+t.Name()+"/latest/s-raft-1-report.html")
	picture(t, ctx, "results-replay")
	held := ask[string](t, ctx, `document.querySelector("#verdict").textContent`)
	var count int
	if _, err := fmt.Sscanf(held, "all %d hold, plus Linearizability and Liveness", &count); err != nil {
		t.Fatalf("the replay reports %q: %v", held, err)
	}
	do(t, ctx, chromedp.Navigate(ask[string](t, ctx, `document.querySelector("header #results").href`)))
	if text := ask[string](t, ctx, `document.body.textContent`); !strings.Contains(text, fmt.Sprint(count, " invariants held")) {
		t.Errorf("the replay reports %q, but the results page reports:\n%s", held, text)
	}
}

func TestReplayDescribesNewClientAsStarting(t *testing.T) {
	if subprocess.IsChild() {
		cluster := lab.NewScript(t, lab.Raft, 3)
		cluster.Put("x", "1")
		cluster.Crash(sim.Leader)
		cluster.Put("x", "2")
		return
	}
	dir := t.TempDir()
	child := subprocess.Test{Artifacts: dir}
	if output, err := child.Run(t); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	ctx := visit(t, "file://"+dir+"/_artifacts/"+t.Name()+"/latest/script-raft-1-report.html")
	if said := ask[string](t, ctx, `document.querySelector("#said").textContent`); !strings.HasPrefix(said, "C2 starts") {
		t.Errorf("the replay opens with %q", said)
	}
}
