package browser

import (
	"fmt"
	"testing"
)

// phones lists common screen sizes in portrait.
var phones = [][2]int64{{320, 568}, {360, 740}, {375, 667}, {390, 844}, {412, 915}, {430, 932}}

// layoutProblems evaluates to a description of each problem with the player's layout.
const layoutProblems = `(() => {
	const shown = (selector) => [...document.querySelectorAll(selector)].filter((e) => e.checkVisibility({visibilityProperty: true}));
	const box = (e) => e.getBoundingClientRect(), name = (e) => e.id || e.className || e.textContent;
	const problems = document.documentElement.scrollWidth > innerWidth ? ["the page is too wide"] : [];
	const pictures = shown(".cluster, #service-view");
	if (!pictures.length) return ["there is no picture"];
	for (const picture of pictures) if (box(picture).height < 160) problems.push("a picture is " + box(picture).height + " pixels high");
	// The smallest phones have to scroll in landscape.
	const visible = box(shown("#dock, .transport")[0]).top - box(pictures[0]).top - scrollY;
	if (innerHeight > 320 && visible < 160) problems.push("the first screen shows " + visible + " pixels of the picture");
	const parts = shown("header, .run > h2, .run .picture, #service-view, .sentence:not(.service #said), #actions, .step-bar, .step-choices, #times, aside");
	parts.forEach((a, i) => parts.slice(0, i).forEach((b) => {
		if (a.closest("#dock") !== b.closest("#dock")) return; // the page scrolls behind the dock
		const overlap = (low, high) => Math.min(box(a)[high], box(b)[high]) - Math.max(box(a)[low], box(b)[low]) > 1;
		if (overlap("left", "right") && overlap("top", "bottom")) problems.push(name(a) + " overlaps " + name(b));
	}));
	return problems;
})()`

func TestPhonesShowClusterInBothOrientations(t *testing.T) {
	address := player(t)
	for name, link := range map[string]string{
		"run":   "steady/raft/1?v=8&set=duration=1s&at=election",
		"pair":  "sandbox/raft/1?v=8&at=400ms~vs~sandbox/paxos/1?v=8",
		"queue": "queue-playground/raft/1?v=8",
		"step":  "step/figure-8/42",
	} {
		t.Run(name, func(t *testing.T) {
			ctx := read(t, address+"/#"+link)
			until(t, ctx, `document.querySelector(".spot, .service-spot") && play.settled()`)
			for _, tools := range []string{"default", "toggled"} {
				for _, phone := range phones {
					for _, size := range [][2]int64{phone, {phone[1], phone[0]}} {
						resize(t, ctx, size[0], size[1])
						picture(t, ctx, fmt.Sprintf("phone-%s-%s-%d", name, tools, size[0]))
						if problems := ask[[]string](t, ctx, layoutProblems); len(problems) > 0 {
							t.Errorf("%v, %s tools: %q", size, tools, problems)
						}
					}
				}
				do(t, ctx, click("#more"))
			}
		})
	}
}

func TestPairKeepsCaptionsAndActionsOnScreen(t *testing.T) {
	const covered = `[...document.querySelectorAll(".run-caption, #actions > button, #actions summary")].filter((e) => {
		const { x, y, width, height } = e.getBoundingClientRect();
		return [y + 2, y + height - 2].some((edge) => !e.contains(document.elementFromPoint(x + width / 2, edge)));
	}).map((e) => e.textContent)`
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=346ms~vs~sandbox/paxos/1?v=8")
	for _, phone := range phones {
		resize(t, ctx, phone[0], phone[1])
		for run := range 2 {
			for _, kind := range []string{"none", "server"} {
				do(t, ctx, evaluate(fmt.Sprintf(`document.querySelectorAll(".cluster")[%d].scrollIntoView(); play.select({kind: %q, run: %[1]d, server: 1})`, run, kind)))
				await(t, ctx, `play.find('#actions [data-action="crash"]')`)
				picture(t, ctx, fmt.Sprintf("dock-%d-%d-%s", phone[0], run, kind))
				if got := ask[[]string](t, ctx, covered); len(got) > 0 {
					t.Errorf("%v, run %d, selection %s: not visible: %q", phone, run, kind, got)
				}
			}
		}
	}
	resize(t, ctx, 1280, 720)
	await(t, ctx, `document.querySelectorAll(".run > .run-caption").length === 2 && play.find("#player > #actions")`)
	resize(t, ctx, 390, 844)
	do(t, ctx, evaluate(`location.hash = "sandbox/raft/1?v=8&at=346ms"`))
	await(t, ctx, `!play.find(".run-caption") && play.find("#player > #said").checkVisibility() && play.find("#player > #actions")`)
}

// In landscape, there is no space above the actions for their menu.
func TestActionMenuInLandscape(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=400ms")
	resize(t, ctx, 844, 390)
	press(t, ctx, "2")
	do(t, ctx, click("#actions summary"))
	await(t, ctx, `play.find("#actions .menu").getBoundingClientRect().top + scrollY >= 0`)
	do(t, ctx, click(`[data-action="wipe"]`))
	await(t, ctx, `play.link().includes("wipe")`)
}

func TestPagesAreNoWiderThanPhones(t *testing.T) {
	address := player(t)
	for _, page := range []string{smallStudy + "&seeds=3", "/course/05-a-leader.html", "/docs/index.html", "/source/raft/commit.go.html"} {
		ctx := read(t, address+page)
		until(t, ctx, `!document.querySelector("#study") || `+studyEnded)
		for _, phone := range phones {
			for _, size := range [][2]int64{phone, {phone[1], phone[0]}} {
				resize(t, ctx, size[0], size[1])
				if ask[bool](t, ctx, `[...document.querySelectorAll("html, #study")].some((e) => e.scrollWidth > innerWidth)`) {
					t.Errorf("%s is wider than a screen of %v", page, size)
				}
			}
		}
	}
}
