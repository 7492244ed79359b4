package browser

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

var update = flag.Bool("update", false, "regenerate the manual's screenshots")

func TestManualShowsCluster(t *testing.T) {
	ctx := visitCalmly(t, player(t)+"/#sandbox/raft/1?v=8&faults=crash,start=1s,target=leader&at=election:2")
	compareWithManual(t, ctx, "play")
}

func TestManualShowsQueue(t *testing.T) {
	ctx := visitCalmly(t, player(t)+"/#queue-playground/raft/1?v=8")
	await(t, ctx, saidNow+`.includes("until you publish")`)
	pressAction(t, ctx, "Publish")
	await(t, ctx, `document.querySelector("#service-actions input")`)
	perform(t, ctx, "Publish", "do=publish+topic+order.new")
	stepUntil(t, ctx, "“orders” stores m1")
	compareWithManual(t, ctx, "play-queue")
}

// visibleText evaluates to the page's text, excluding the options in its menus.
const visibleText = `(() => {
	const choices = new Set([...document.querySelectorAll("option")].map(option => option.text));
	return document.body.innerText.split("\n").filter(line => !choices.has(line)).join("\n");
})()`

// compareWithManual checks that a screenshot in the manual is current. Pixels depend on the fonts and on the
// browser, so it compares the text that the page had when the screenshot was taken.
func compareWithManual(t *testing.T, ctx context.Context, name string) {
	t.Helper()
	textFile := filepath.Join("testdata", name+".txt")
	text := ask[string](t, ctx, visibleText) + "\n"
	if *update {
		picture := resultOf(t, ctx, chromedp.CaptureScreenshot())
		writeFile(t, filepath.Join("..", "..", "..", "docs", "teaching", name+".png"), picture)
		writeFile(t, textFile, []byte(text))
	}
	shown, err := os.ReadFile(textFile)
	if err != nil {
		t.Fatal(err)
	}
	if string(shown) != text {
		t.Errorf("docs/teaching/%s.png is out of date; run this test with -update. The page now shows:\n%s", name, text)
	}
}

func writeFile(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o644); err != nil {
		t.Fatal(err)
	}
}
