package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// collisions renders a figure as SVG and measures it in the browser. It lists the labels that are truncated,
// extend outside the figure, or overlap another label, a partition's wall or a visible message.
const collisions = `window.collisions = (width, height, draw) => {
	const pen = new play.SvgPen(), drawn = draw(pen), holder = document.body.appendChild(document.createElement("div")), found = [];
	holder.style = "position: fixed; left: 0; top: 0";
	holder.innerHTML = pen.finish(width, height);
	// The box of a text has room above and below its letters.
	const texts = [...holder.querySelectorAll("text")].map(e => { const r = e.getBoundingClientRect(), gap = r.height * 0.17; return {text: e.textContent, left: r.left, right: r.right, top: r.top + gap, bottom: r.bottom - gap}; });
	const meet = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom, around = ([x, y], r) => ({left: x - r, right: x + r, top: y - r, bottom: y + r});
	const walls = [...holder.querySelectorAll('polyline[stroke="' + play.colour("wall") + '"]')].flatMap(e => [...e.points].map(p => around([p.x, p.y], 3)));
	const messages = (drawn?.messages || []).filter(m => m.message.from < drawn.ring.servers.length && m.message.to < drawn.ring.servers.length && drawn.ring.servers.every(s => play.geometry.distance(s, m.at) > drawn.ring.radius + 8)).map(m => around(m.at, 5));
	texts.forEach((a, i) => {
		if (a.text.includes("…")) found.push(a.text + " is shortened");
		if (a.left < -1 || a.top < -1 || a.right > width + 1 || a.bottom > height + 1) found.push(a.text + " leaves the picture");
		for (const b of texts.slice(i + 1)) if (meet(a, b)) found.push(a.text + " touches " + b.text);
		if (walls.some(b => meet(a, b))) found.push(a.text + " touches a wall");
		if (messages.some(b => meet(a, b))) found.push(a.text + " touches a message");
	});
	if (drawn?.ring && !drawn.ring.lines) found.push("the servers have no labels");
	holder.remove();
	return found.map(text => width + "x" + height + ": " + text);
};
window.sceneCollisions = (scene) => [[610, 440], [460, 320], [353, 430], [382, 335], [374, 262], [900, 760]].flatMap(([w, h]) => collisions(w, h, pen => play.drawScene(pen, w, h, scene)))
	.concat(scene.hasLogs ? [[610, 440], [460, 320], [265, 430], [374, 260], [374, 158], [900, 760]].flatMap(([w, h]) => collisions(w, h, pen => { play.drawLogs(pen, w, h, scene); })) : [])`

// cutOff lists the elements whose text is clipped and cannot be scrolled into view.
const cutOff = `[...document.querySelectorAll("body *")].filter(e => e.checkVisibility() && e.matches("button, summary, p, h1, h2, h3, dd, dt, li, small") && e.clientWidth &&
	(e.scrollWidth > e.clientWidth + 1 || e.getBoundingClientRect().right > innerWidth + 1 || getComputedStyle(e).overflowY === "hidden" && e.scrollHeight > e.clientHeight + 1)).map(e => e.outerHTML.slice(0, 100))`

func TestServerPanelKeepsShortValuesOnOneLine(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=346ms~vs~sandbox/paxos/1?v=8")
	press(t, ctx, "1")
	await(t, ctx, `play.find("aside #facts dd")`)
	picture(t, ctx, "server-panel")
	broken := ask[[]string](t, ctx, `[...document.querySelectorAll("#facts :is(dt, dd)")].filter((e) => {
		const range = document.createRange();
		range.selectNodeContents(e);
		return range.getClientRects().length > e.textContent.split(" ").length;
	}).map((e) => e.textContent)`)
	if len(broken) > 0 {
		t.Errorf("words are broken across lines: %q", broken)
	}
}

// TestNoLabelsCollide renders runs and traces at the sizes of a projector, a lesson's player and a phone.
func TestNoLabelsCollide(t *testing.T) {
	const faults = "&faults=request,at=400ms,from=C1;partition,start=600ms,side=S1+S2;request,at=1s,from=C1,to=S1;crash,start=1.3s,target=S4;pause,start=1.5s,target=S2;partition,start=1.7s,side=S3"
	ctx := visit(t, player(t)+"/#sandbox/raft/2?v=8")
	do(t, ctx, evaluate(collisions))
	check := func(name, script string) {
		t.Helper()
		found := ask[[]string](t, ctx, "(async () => { const found = []; "+script+"; return [...new Set(found)]; })()", chromedp.EvalAwaitPromise)
		for _, size := range [][2]int64{{390, 844}, {1280, 720}} {
			resize(t, ctx, size[0], size[1])
			await(t, ctx, "true")
			found = append(found, ask[[]string](t, ctx, cutOff)...)
		}
		if len(found) > 0 {
			t.Errorf("%s: %q", name, found[:min(len(found), 12)])
		}
	}
	for _, link := range []string{"sandbox/raft/1?v=8" + faults, "sandbox/paxos/1?v=8" + faults, "minority-partition/raft/1?v=8", "stale-lease/raft/1?v=8", "duels/synod/1?v=8"} {
		check(link, fmt.Sprintf(`await play.open(%q);
			const [run] = play.state.runs;
			for (const mark of play.marks(run, "").filter(m => m.kind !== "commit").slice(0, 16).filter((m, i) => i %% 2)) {
				await play.seek(mark.at + run.latency(play.state.events[0]) / 2);
				found.push(...sceneCollisions(`+scene+`));
			}
			for (const [w, span] of [[374, 60e6], [956, 60e6], [340, 58e6]]) found.push(...collisions(w, 176, pen => play.drawSpaceTime(pen, w, 176, run, play.state.events[0], play.state.time, span)));
			play.select({kind: "server", server: 0})`, link))
	}
	check("examples", `for (const {protocol, text} of (await play.call("step.catalogue")).examples) {
			const {moments} = await play.call("step", {protocol, trace: text, at: 1});
			found.push(...sceneCollisions(play.stepScene((await play.call("step", {protocol, trace: text, at: Math.ceil(moments.length * 0.6)})).view)));
		}
		for (const n of [1, 2, 4, 6, 7, 9]) found.push(...sceneCollisions(play.stepScene((await play.call("step", {protocol: "raft", trace: "cluster n=" + n + "\ntimeout server=1", at: -1})).view)));
		play.modes("step/figure-8/42")`)
}
