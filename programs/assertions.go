//go:build quorumlab

package programs

import (
	"fmt"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"

	"quorumlab/node"
)

// assertions handles the assertions that programs make through package expect.
type assertions struct {
	kernel  *kernel
	reached map[string]bool // assertions already reported to the test, and whether each has ever held
}

// do reports an assertion to the simulator on behalf of the calling goroutine's machine. Calls from
// Cluster.Invariant belong to no machine, and are reported as incarnation 0.
func (a *assertions) do(r record) {
	r.Life = labMachine()
	a.kernel.do(r)
}

func (a *assertions) Fail(name string, details []any) {
	_, file, line, _ := runtime.Caller(2)
	text := fmt.Sprintf("%s\nassertion failed at %s:%d", strings.ReplaceAll(name, "\n", " "), filepath.Base(file), line)
	if len(details) > 0 {
		text += ": " + strings.TrimSuffix(fmt.Sprintln(details...), "\n")
	}
	a.do(record{Kind: failed, Data: []byte(text)})
}

func (a *assertions) Reach(name string, is bool) {
	if was, known := a.reached[name]; !known || is && !was {
		a.reached[name] = is
		r := record{Kind: reached, Data: []byte(name)}
		if is {
			r.Number = 1
		}
		a.do(r)
	}
}

func (a *assertions) Publish(key string, value any) {
	a.do(record{Kind: published, Number: int64(len(key)), Data: fmt.Append([]byte(key), value)})
}

func (a *assertions) Leads(term uint64, leading bool) {
	if inc := a.kernel.current(); inc != nil {
		inc.machine.Leads(term, leading)
	}
}

// panics handles an unrecovered panic in the calling goroutine. It fails the run, unless
// RestartAfterPanic applies. Output that the program printed before the panic still appears in the
// report.
func (k *kernel) panics(value any) {
	inc, stack := k.current(), string(debug.Stack())
	if at := strings.Index(stack, "\npanic("); at >= 0 {
		stack = stack[at:]
	}
	text := firstLines(fmt.Sprintf("%v\n%s", value, stack), 40)
	if k.cluster.RestartAfterPanic && k.cluster.isUserServer(inc.machine.id) {
		reason := "panic: " + firstLines(text, 1)
		k.do(record{Kind: output, Life: inc.number, Data: []byte("panic: " + text + "\n")})
		k.exit(inc, 2, "exit status 2, "+errorText(reason))
	}
	k.do(record{Kind: failed, Life: inc.number, Data: []byte("panic\n" + text + sharedStateAdvice("panic: "+text))})
	k.exit(inc, 0, "panic")
}

// isUserServer reports whether a machine is a server that runs user code, as opposed to a client or
// a server added by an extension.
func (c Cluster) isUserServer(id node.ID) bool {
	s := c.layout.at(id)
	return id < firstClient && (s == nil || s.Program != c.extension.Program)
}
