package browser

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// These actions replace chromedp's Click, SendKeys, Poll and similar actions, which keep a node or page ID
// between requests and therefore fail if the page replaces the node in the meantime.
//
// A selector is CSS, or XPath if it begins with a slash, and selects the first visible match.

const pollTimeout = 2 * time.Minute

// pollFor waits until an expression is true in the page, and returns its value. Exceptions are ignored,
// because the expression may refer to elements that do not exist yet.
func pollFor[T any](expression string) chromedp.Action[T] {
	return chromedp.Evaluate[T](fmt.Sprintf(`(async () => {
		let last;
		for (const end = performance.now() + %d; performance.now() < end; await new Promise(done => setTimeout(done, 15))) {
			try {
				last = await (%s);
				if (last) return last;
			} catch (error) {
				last = error;
			}
		}
		throw new Error(%.200[2]q + " is still " + last);
	})()`, pollTimeout.Milliseconds(), expression), chromedp.EvalAwaitPromise)
}

func poll(condition string) chromedp.Action[chromedp.Void] {
	return pollFor[chromedp.Void]("Boolean(" + condition + ")")
}

// element returns a JavaScript expression for the element that a selector matches.
func element(selector string) string {
	all := fmt.Sprintf(`[...document.querySelectorAll(%q)]`, selector)
	if selector[0] == '/' {
		all = fmt.Sprintf(`(found => Array.from({length: found.snapshotLength}, (_, i) => found.snapshotItem(i)))(
			document.evaluate(%q, document, null, XPathResult.ORDERED_NODE_SNAPSHOT_TYPE))`, selector)
	}
	return all + `.find(e => e.checkVisibility())`
}

func visible(selector string) chromedp.Action[chromedp.Void] { return poll(element(selector)) }
func hidden(selector string) chromedp.Action[chromedp.Void]  { return poll("!" + element(selector)) }

// middleOf returns an expression for the centre of an element. The expression is false until the element is
// clickable: enabled, not covered, and stationary for one frame.
func middleOf(selector string) string {
	return `(async (target) => {
		if (!target || target.disabled) return false;
		const middle = () => {
			const box = target.getClientRects()[0];
			return box ? [box.x + box.width / 2, box.y + box.height / 2] : [-1, -1];
		};
		const isOnTop = () => target.contains(document.elementFromPoint(...middle()));
		if (!isOnTop()) target.scrollIntoView({block: "center", behavior: "instant"});
		const before = middle();
		await new Promise(requestAnimationFrame);
		return isOnTop() && middle().join() === before.join() && before;
	})(` + element(selector) + `)`
}

// atMiddleOf waits until an element is clickable, and then calls act with the coordinates of its centre.
func atMiddleOf(selector string, act func(x, y float64) chromedp.Action[chromedp.Void]) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		at, err := chromedp.Run(ctx, pollFor[[2]float64](middleOf(selector)))
		if err != nil {
			return fmt.Errorf("%s can't be clicked: %w", selector, err)
		}
		return chromedp.Do(ctx, act(at[0], at[1]))
	})
}

// click clicks once, with real mouse events.
func click(selector string) chromedp.Action[chromedp.Void] {
	return atMiddleOf(selector, func(x, y float64) chromedp.Action[chromedp.Void] { return chromedp.MouseClickXY(x, y) })
}

// leaveBy performs an action that navigates to another page, and waits for that page to load.
func leaveBy(action chromedp.Action[chromedp.Void]) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.RunResponse(ctx, action)
		return err
	})
}

func focus(selector string) chromedp.Action[chromedp.Void] {
	return poll(`(e => e && (e.focus(), e === document.activeElement))(` + element(selector) + `)`)
}

func typeInto(selector, keys string) chromedp.Action[chromedp.Void] {
	return chromedp.Steps(focus(selector), chromedp.KeyEvent(keys))
}

// setValue replaces the value of a form field and notifies the page's event listeners.
func setValue(selector, value string) chromedp.Action[chromedp.Void] {
	return poll(fmt.Sprintf(`(field => {
		if (!field) return false;
		field.value = %q;
		for (const name of ["input", "change"]) field.dispatchEvent(new Event(name, {bubbles: true}));
		return true;
	})(%s)`, value, element(selector)))
}

// If the leader crashes while the mouse button is down, the page redraws the neighbouring buttons.
// The click must still register.
func TestClickSurvivesRedraw(t *testing.T) {
	ctx := visit(t, player(t)+"/#sandbox/raft/1?v=8&at=400ms&faults=crash,start=500ms,target=S1")
	const button = `#actions [data-action="request"]`
	mouse := func(kind input.DispatchMouseEventType) chromedp.Action[chromedp.Void] {
		return atMiddleOf(button, func(x, y float64) chromedp.Action[chromedp.Void] {
			return chromedp.MouseEvent(kind, x, y, chromedp.ButtonLeft, chromedp.ClickCount(1))
		})
	}
	do(t, ctx, mouse(chromedp.MousePressed))
	seek(t, ctx, 550)
	do(t, ctx, visible(`#actions [data-action="restart"]`), mouse(chromedp.MouseReleased))
	await(t, ctx, `play.link().includes("request,at=")`)
}
