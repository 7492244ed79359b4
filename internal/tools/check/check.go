// Package check implements the "quorumlab check" command. It reads a history file, selects the
// checker for the history's model, and explains any violation. Error messages refer to the
// command's flags.
package check

import (
	"fmt"
	"io"
	"runtime/debug"
	"time"

	"quorumlab/internal/checkers/historyfile"
	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/cli"
	"quorumlab/linearizability"
)

// Options holds the command's flags and the callbacks for reporting progress to the user.
type Options struct {
	Model       string // if empty, the model is inferred from the operations
	Consistency string
	Checker     linearizability.Checker
	Timeout     time.Duration
	Annotations string // path of the annotations file, or empty
	Out         string // directory for reports and slides, or empty
	Operations  map[string]string
	Initial     string
	HasInitial  bool
	// HasConsistency reports whether the user set Consistency explicitly. If so, the level is not
	// overridden by the weaker model of a detected workload.
	HasConsistency bool
	// LongFile is the minimum file size, in bytes, for which the streaming and compact readers are
	// tried first. They need less time and memory, but the file must be read again if they cannot
	// produce a result.
	LongFile int64

	Stdin   io.Reader // source of the history if the path is "-"
	Note    func(text string)
	Working func(what string) (done func())
}

// job holds the state for checking one history file.
type job struct {
	Options
	path        string
	model       *model            // nil until the model is known
	file        *historyfile.File // nil for etcd reports, and for large files read by checkLong
	annotations []linearizability.Annotation

	initialClient  int  // the client that histories.File.Begin adds for an initial state
	fileHasInitial bool // addInitialToFile has already run
}

// File checks the history in the file at path, or in o.Stdin if path is "-".
func File(path string, o Options) (r *Result, err error) {
	j := &job{Options: o, path: path, model: modelNamed(o.Model)}
	if j.model == nil && o.Model != "" {
		return nil, fmt.Errorf("--model: unknown model %q; %s", o.Model, names.Suggest(o.Model, Models()))
	}
	if err := o.Checker.Validate(); err != nil {
		return nil, fmt.Errorf("--%w", err)
	}
	if j.model != nil {
		if err := j.prepare(); err != nil {
			return nil, err
		}
	}
	if r := j.checkLong(); r != nil {
		return r, nil
	}
	if m := j.readLongTransactions(); m != nil {
		defer debug.SetGCPercent(debug.SetGCPercent(30)) // Trade garbage collection time for lower memory use.
		return j.checkWith(m, j.checkTransactions)
	}
	in, err := j.open()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	if j.model == etcdModel || j.model == nil && (in.isDir || historyfile.IsEtcd(in.Reader)) {
		return j.checkWith(etcdModel, func() (*Result, error) { return j.checkEtcd(in) })
	}
	if j.file, err = historyfile.Read(in, j.Operations); err != nil {
		return nil, j.fileError(err)
	}
	m := j.model
	if m == nil {
		if m, err = j.findModel(); err != nil {
			return nil, err
		}
		if j.HasConsistency && stronger[m] != nil {
			m = stronger[m]
		}
	}
	return j.checkWith(m, func() (*Result, error) {
		switch {
		case m.family == transactionFamily:
			return j.checkTransactions()
		case m.family == promiseFamily:
			return j.checkPromise()
		case m == setModel && j.Consistency == linearizable && j.file.OnlyAddsAndReads():
			if j.needsPorcupine() {
				return nil, errNoPorcupine("reads of a whole set")
			}
			return j.checkSet()
		}
		return j.checkObjects()
	})
}

// checkWith runs check for the model m and finalises the result. If Out is set, it also writes
// the report files.
func (j *job) checkWith(m *model, check func() (*Result, error)) (*Result, error) {
	if j.model == nil {
		j.useModel(m)
		if err := j.prepare(); err != nil {
			return nil, err
		}
	}
	r, err := check()
	if err != nil {
		return nil, err
	}
	if j.file != nil {
		if j.file.Dropped != "" {
			r.withhold(j.file.Dropped)
		}
		r.Notes = append(r.Notes, j.file.Notes()...)
	}
	r.complete()
	r.slide = j.slideRequest(r)
	if j.Out == "" || r.Outcome == linearizability.VerdictUnknown {
		return r, nil
	}
	if r.Outcome == linearizability.VerdictOK {
		return r, j.writeSlide(r)
	}
	if m.family == transactionFamily {
		return r, j.writeCycles(r)
	}
	return r, j.writeCore(r)
}

// useModel selects the inferred model m and notifies the user. It does nothing if a model is
// already selected.
func (j *job) useModel(m *model) {
	if j.model == nil {
		j.model = m
		j.Note("inferred from the operations: --model " + m.name)
	}
}

// prepare validates the options against the model, reads the annotations and creates the output
// directory, so that errors are reported before the check begins.
func (j *job) prepare() (err error) {
	switch {
	case j.Consistency != linearizable && j.model.hasOneLevel:
		return fmt.Errorf("--consistency: does not apply to the %s model; remove the flag", j.model.name)
	case consistencies[j.Consistency] == nil && j.model.family != transactionFamily:
		return fmt.Errorf("--consistency: unknown level %q; %s", j.Consistency, names.Suggest(j.Consistency, Consistencies()))
	case j.needsPorcupine() && j.model.spec == nil && j.model != versionedModel:
		return errNoPorcupine(j.model.name)
	case j.needsPorcupine() && j.Consistency != linearizable:
		return errNoPorcupine("--consistency " + j.Consistency)
	case j.Timeout <= 0:
		return fmt.Errorf("--timeout: invalid value %v; want a positive duration", j.Timeout)
	}
	if j.annotations, err = readAnnotations(j.Annotations); err != nil || j.Out == "" {
		return err
	}
	return cli.MakeFolder(j.Out)
}

// needsPorcupine reports whether the user requested Porcupine's verdict, even where the fast
// checker could decide alone.
func (j *job) needsPorcupine() bool {
	return j.Checker == linearizability.CheckerPorcupine || j.Checker == linearizability.CheckerBoth
}

func errNoPorcupine(subject string) error {
	return fmt.Errorf("--checker: Porcupine cannot check %s; remove --checker", subject)
}
