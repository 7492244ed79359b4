// Package resultpage maintains _artifacts/index.html, which shows the results of go test -artifacts.
//
// An entry point such as lab.Test calls [Begin], and then records its verdicts, reports and files.
// When the test ends, its section is saved as a fragment, and the page is reassembled from the
// fragments of all tests. Without -artifacts, every *Part is nil and its methods do nothing.
package resultpage

import (
	"flag"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
)

// T is the subset of testing.TB that a script requires. Results are recorded only for a testing.TB.
type T interface {
	Helper()
	Errorf(format string, arguments ...any)
	Fatalf(format string, arguments ...any)
}

// running contains the state of the running tests, by test name. Its lock also guards their parts.
var running = struct {
	sync.Mutex
	sections map[string]*section
	parts    map[string]*Part // the part that receives a test's results
}{sections: make(map[string]*section), parts: make(map[string]*Part)}

// Begin adds a part to t's section, for one call of an entry point. The part receives the results
// of t until Begin is called again, and also those of the cleanup functions registered in between.
func Begin(t T, title string) *Part {
	test, ok := t.(testing.TB)
	if !ok || !testflags.Artifacts() {
		return nil
	}
	running.Lock()
	defer running.Unlock()
	s := running.sections[test.Name()]
	if s == nil {
		s = &section{Version: version, Package: shell.WithoutHome(shell.TestPackage()), Test: test.Name()}
		s.Time, s.Command = time.Now(), rerunCommand(test.Name())
		s.File, s.Line = testPosition()
		running.sections[s.Test] = s
		test.Cleanup(func() { finish(test, s) })
	}
	call := &Part{Name: title, Verdict: Passed}
	s.Calls = append(s.Calls, call)
	call.receive(test)
	return call
}

// rerunCommand returns the command that repeats the named test with -artifacts, and with the current flags
// that determine its runs.
func rerunCommand(test string) string {
	valueOf := func(name string) string { return flag.Lookup(name).Value.String() }
	var arguments []string
	if testflags.CurrentFilter().GoesBelow(test) {
		test = "" // keep the user's selection of subtests
		arguments = append(arguments, "-run", valueOf("test.run"))
	}
	if skip := valueOf("test.skip"); skip != "" {
		arguments = append(arguments, "-skip", skip)
	}
	if testing.Short() {
		arguments = append(arguments, "-short")
	}
	if testflags.For > 0 {
		arguments = append(arguments, "-timeout", "0")
	}
	for _, name := range []string{"seed", "seeds", "for"} {
		if testflags.Given(name) {
			arguments = append(arguments, testflags.Name(name), valueOf("quorumlab."+name))
		}
	}
	if testflags.Schedule != "" {
		arguments = append(arguments, testflags.Name("schedule"), shell.FlagFile(testflags.Schedule))
	}
	if !testflags.Shrink {
		arguments = append(arguments, testflags.Name("shrink")+"=false")
	}
	return shell.GoTest(test, append(arguments, "-artifacts")...)
}

// receive directs t's results to p. The caller must hold the lock.
func (p *Part) receive(t testing.TB) {
	previous := running.parts[t.Name()]
	running.parts[t.Name()] = p
	t.Cleanup(func() {
		running.Lock()
		defer running.Unlock()
		running.parts[t.Name()] = previous
	})
}

// For returns the part that receives the results of t, which may belong to a parent of t.
func For(t T) *Part {
	test, ok := t.(testing.TB)
	if !ok || !testflags.Artifacts() {
		return nil
	}
	running.Lock()
	defer running.Unlock()
	name := test.Name()
	for running.parts[name] == nil && strings.Contains(name, "/") {
		name, _, _ = strings.CutLast(name, "/")
	}
	return running.parts[name]
}

// AddressFrom returns the URL of the page relative to a directory of test artifacts. It returns ""
// if the directory is elsewhere, or if no running test will write the page.
func AddressFrom(dir string) string {
	running.Lock()
	defer running.Unlock()
	root, isArtifact := testflags.ArtifactRoot(dir)
	if len(running.sections) == 0 || !isArtifact {
		return ""
	}
	address, _ := filepath.Rel(dir, filepath.Join(root, pageName)) // root is a prefix of dir
	return filepath.ToSlash(address)
}

// update calls change with the lock held, unless p is nil.
func (p *Part) update(change func()) {
	if p == nil {
		return
	}
	running.Lock()
	defer running.Unlock()
	change()
}

// Describe adds a line that explains what a call tests.
func (p *Part) Describe(text string) {
	p.update(func() { p.Description = shorten(strings.TrimSpace(p.Description + "\n" + text)) })
}

// AddProtocol adds a protocol to a call. If the protocol does not run, for example because -run
// excludes its subtest, it keeps its result from the previous run of the test.
func (p *Part) AddProtocol(name string) (protocol *Part) {
	p.update(func() {
		protocol = &Part{Name: name, Verdict: notRun}
		p.Protocols = append(p.Protocols, protocol)
	})
	return protocol
}

// Protocol returns the named protocol of a call, or p itself if there is no such protocol.
func (p *Part) Protocol(name string) *Part {
	found := p
	p.update(func() {
		if i := slices.IndexFunc(p.Protocols, func(other *Part) bool { return other.Name == name }); i >= 0 {
			found = p.Protocols[i]
		}
	})
	return found
}

// Start directs the results of t and its subtests to the protocol p. If t is a separate subtest for
// the protocol, any failure of t is also a failure of p.
func (p *Part) Start(t T) {
	p.update(func() {
		test := t.(testing.TB) // otherwise p would be nil
		p.Verdict = Passed
		p.receive(test)
		if running.sections[test.Name()] != nil {
			return
		}
		test.Cleanup(func() {
			p.update(func() {
				p.Verdict = finalVerdict(test, p.Verdict)
				p.StoppedAt = stoppingLine()
			})
		})
	})
}

// maxReports limits the reports of one part, because a script may fail with thousands of seeds.
const maxReports = 4

// Report records a verdict and the text that explains it, which may be empty. A part keeps its
// most severe verdict.
func (p *Part) Report(v Verdict, text string) {
	p.update(func() {
		p.Verdict = worse(p.Verdict, v)
		if strings.TrimSpace(text) == "" {
			return
		}
		p.Reports = append(p.Reports, report{v, shorten(text)})
		slices.SortStableFunc(p.Reports, func(a, b report) int { return b.Verdict.severity() - a.Verdict.severity() })
		if len(p.Reports) > maxReports {
			p.Reports = p.Reports[:maxReports]
			p.Omitted++
		}
	})
}

// shorten prepares text for the page. It abbreviates the home directory, and removes the middle of a
// very long text, because a report ends with its command.
func shorten(text string) string {
	const kept = 8 << 10
	text = shell.WithoutHome(text)
	if len(text) <= 2*kept {
		return text
	}
	return strings.ToValidUTF8(text[:kept]+"\n…\n"+text[len(text)-kept:], "")
}

// AddFiles records the files of a protocol's run, or the figures of a whole call.
func (p *Part) AddFiles(f Files) {
	f.Steps = shorten(f.Steps)
	p.update(func() { p.Files = append(p.Files, f) })
}

// AddRun is like AddFiles, but derives f.Dir and f.Prefix from the paths that
// lab.Result.WriteArtifacts returned.
func (p *Part) AddRun(f Files, written []string) {
	for _, path := range written {
		if prefix, ok := strings.CutSuffix(filepath.Base(path), "history.jsonl"); ok {
			f.Dir, f.Prefix = filepath.Dir(path), prefix
			p.AddFiles(f)
		}
	}
}

// AddFigures records the directory dir, and shows the SVG files among paths, which must be in dir.
func (p *Part) AddFigures(dir string, paths ...string) {
	f := Files{Dir: dir}
	for _, path := range paths {
		if stem, ok := strings.CutSuffix(filepath.Base(path), ".svg"); ok {
			f.Figures = append(f.Figures, stem)
		}
	}
	p.AddFiles(f)
}

// Failf calls t.Errorf, and records the message in p with the verdict v.
func (p *Part) Failf(t T, v Verdict, format string, arguments ...any) {
	t.Helper()
	p.Report(v, fmt.Sprintf(format, arguments...))
	t.Errorf(format, arguments...)
}

// Errorf is like t.Errorf, but also shows the message on the page.
func Errorf(t T, format string, arguments ...any) {
	t.Helper()
	For(t).Failf(t, Failed, format, arguments...)
}

// NoVerdictf is like [Errorf], for a test that fails because it could not be checked.
func NoVerdictf(t T, format string, arguments ...any) {
	t.Helper()
	For(t).Failf(t, NoVerdict, format, arguments...)
}

// Fatalf is like t.Fatalf, but also shows the message on the page.
func Fatalf(t T, format string, arguments ...any) {
	t.Helper()
	For(t).Report(Failed, fmt.Sprintf(format, arguments...))
	t.Fatalf(format, arguments...)
}

// testPosition returns the line of the test function that is running, rather than that of a helper.
func testPosition() (file string, line int) {
	for _, frame := range slices.Backward(callStack()) {
		if strings.HasSuffix(frame.File, "_test.go") {
			return path.Base(frame.File), frame.Line
		}
	}
	return "", 0
}
