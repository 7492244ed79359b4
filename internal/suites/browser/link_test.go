package browser

import (
	"context"
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// awaitRuns waits until the player shows the runs with the given links, at any playback position.
func awaitRuns(t *testing.T, ctx context.Context, links string) {
	t.Helper()
	await(t, ctx, fmt.Sprintf(`play.state.runs.map((run) => play.address.split(run.recording.link).base).join("~vs~") === %q`, links))
}

func TestPlayerCreatesVersionedLinks(t *testing.T) {
	ctx := visitCalmly(t, player(t)+"/")
	awaitRuns(t, ctx, "sandbox/raft/1?v=8")
	do(t, ctx, click(`[data-subject="queues"]`))
	awaitRuns(t, ctx, "queue-sandbox/raft/1?v=8")
}

func TestOldLinkShowsNoteAndGetsCurrentVersion(t *testing.T) {
	ctx := visitCalmly(t, player(t)+"/#steady/raft/1?set=duration=1s;regions=Cloud")
	await(t, ctx, `document.querySelector("#problem:not([hidden])")?.textContent.match(/may have changed.*CloudX/)`)
	await(t, ctx, `location.hash.startsWith("#steady/raft/1?v=8&set=duration=1s;regions=CloudX")`)
	do(t, ctx, chromedp.KeyEvent("e"), chromedp.KeyEvent("2"), chromedp.KeyEvent("k"))
	await(t, ctx, `location.hash.includes("&faults=crash,") && document.querySelector("#problem").hidden`)
}

func TestOldStepLinkShowsSkippedCommand(t *testing.T) {
	const start = "cluster+n=3;timeout+server=1;"
	ctx, complaints := openSteps(t, "raft/4/"+start+"deliver+from=2+to=3;deliver+from=1+to=2")
	do(t, ctx, poll(told+`.includes("may have changed") && `+told+`.includes("deliver from=2 to=3")`),
		poll(`location.hash === "#step/raft/3/`+start+`deliver+from=1+to=2?v=8"`),
		chromedp.KeyEvent("["), poll(told+`.includes("is no longer possible, and was skipped: no message")`))
	if all := complaints(); len(all) > 0 {
		t.Error(all)
	}
}

func TestOtherSeedKeepsSettings(t *testing.T) {
	ctx := visitCalmly(t, player(t)+"/#steady/raft/1?v=8&set=duration=1s")
	do(t, ctx, evaluate(`play.find("#seed").value = 2; play.find("#seed").dispatchEvent(new Event("change"))`))
	awaitRuns(t, ctx, "steady/raft/2?v=8&set=duration=1s")
}

// Selecting the other protocol in the Compare menu reruns both protocols with a matched configuration.
func TestPlayerComparesWithMatchedConfiguration(t *testing.T) {
	const entry = "#compare .menu button:first-child"
	address := player(t)
	for query, label := range map[string]string{
		"v=8&set=duration=1s":           "Paxos",
		"v=8&set=duration=1s;terms=own": "Paxos (rerun both with a matched configuration)",
	} {
		t.Run(query, func(t *testing.T) {
			ctx := visit(t, address+"/#steady/raft/1?"+query)
			do(t, ctx, click("#compare summary"))
			await(t, ctx, fmt.Sprintf(`play.find(%q)?.textContent === %q`, entry, label))
			do(t, ctx, click(entry))
			awaitRuns(t, ctx, "steady/raft/1?v=8&set=duration=1s~vs~steady/paxos/1?v=8&set=duration=1s")
		})
	}
}
