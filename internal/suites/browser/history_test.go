package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"quorumlab/linearizability"
	violations "quorumlab/report"
)

// TestHistoryPage uses the keyboard to step through the operations that prove a violation.
func TestHistoryPage(t *testing.T) {
	ok := func(client int, input linearizability.Input, output any, call int64) linearizability.Operation {
		return linearizability.Operation{Client: client, Input: input, Output: output, Call: call, Return: call + 1, Outcome: linearizability.OutcomeOK}
	}
	const old = `<img src=x onerror="document.title='got in'">`
	r, err := linearizability.Check(linearizability.Register(), linearizability.History{
		ok(1, linearizability.Write{Value: old}, nil, 1), ok(1, linearizability.Write{Value: "new"}, nil, 3), ok(2, linearizability.Read{}, old, 5),
	}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	page, err := violations.HistoryPage(r, r.Explain(), r.String(), nil)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "history.html")
	if err := os.WriteFile(path, page, 0o644); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := chromedp.NewContext(browser)
	defer cancel()
	do(t, ctx, chromedp.EmulateViewport(1280, 720), chromedp.Navigate("file://"+path))
	chosen := func() string { return ask[string](t, ctx, `document.querySelector("#chosen").textContent`) }
	if got := chosen(); !strings.HasSuffix(got, "returned \""+strings.ReplaceAll(old, `"`, `\"`)+"\" at 6. This is the incorrect response.") {
		t.Errorf("the initial selection is %s", got)
	}
	do(t, ctx, chromedp.KeyEvent(kb.ArrowLeft))
	if got := chosen(); !strings.HasPrefix(got, `client 1: write("new"), invoked at 3`) {
		t.Errorf("the left arrow key selects %s", got)
	}
	if ask[string](t, ctx, `document.title`) == "got in" || ask[int](t, ctx, `document.images.length`) > 0 {
		t.Error("a value was interpreted as HTML")
	}
	picture(t, ctx, "history")
}
