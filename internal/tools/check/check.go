// Package check does the work of the command check: it reads a file with a history, chooses the
// checker for its model, and explains a violation. Errors name the flags of the command.
package check

import (
	"fmt"
	"io"
	"runtime/debug"
	"time"

	"quorumlab/internal/history/historyfile"
	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/cli"
	"quorumlab/linearizability"
)

// Options are the flags of the command, and the ways to reach its user.
type Options struct {
	Model       string // empty: the one that fits the operations
	Consistency string
	Checker     linearizability.Checker
	Timeout     time.Duration
	Annotations string // path of a file, or empty
	Out         string // folder for the pictures of a violation, or empty
	Operations  map[string]string
	Initial     string
	HasInitial  bool
	// HasConsistency says that the user has typed the flag, so that a workload doesn't replace it.
	HasConsistency bool
	// LongFile is the size in bytes from which a file is first read in forms that need less
	// memory and time. If that fails, it has to be read again.
	LongFile int64

	Stdin   io.Reader // is read if the path is "-"
	Note    func(text string)
	Working func(what string) (done func())
}

// job is the check of one file.
type job struct {
	Options
	path        string
	model       *model            // nil while it is unknown
	file        *historyfile.File // nil for etcd, and for a long file that was read in pieces
	annotations []linearizability.Annotation

	fileHasInitial bool // see addInitialToFile
}

// File checks the history in a file.
func File(path string, o Options) (r *Result, err error) {
	j := &job{Options: o, path: path, model: modelNamed(o.Model)}
	if j.model == nil && o.Model != "" {
		return nil, fmt.Errorf("--model: %q is unknown; %s", o.Model, names.Suggest(o.Model, Models()))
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
		defer debug.SetGCPercent(debug.SetGCPercent(30)) // Memory matters more than the collector's time.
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

// checkWith runs the check of a model, and completes its result.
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
	if j.Out == "" || r.Outcome != linearizability.VerdictViolation {
		return r, nil
	}
	if m.family == transactionFamily {
		return r, j.writeCycles(r)
	}
	return r, j.writeCore(r)
}

// useModel sets the model that fits the operations, unless the user has chosen one.
func (j *job) useModel(m *model) {
	if j.model == nil {
		j.model = m
		j.Note("the operations fit --model " + m.name)
	}
}

// prepare reports bad options before the check begins.
func (j *job) prepare() (err error) {
	switch {
	case j.Consistency != linearizable && j.model.hasOneLevel:
		return fmt.Errorf("--consistency: does not apply to %s; leave it out", j.model.name)
	case consistencies[j.Consistency] == nil && j.model.family != transactionFamily:
		return fmt.Errorf("--consistency: %q is unknown; %s", j.Consistency, names.Suggest(j.Consistency, Consistencies()))
	case j.needsPorcupine() && j.model.spec == nil && j.model != versionedModel:
		return errNoPorcupine(j.model.name)
	case j.needsPorcupine() && j.Consistency != linearizable:
		return errNoPorcupine("--consistency " + j.Consistency)
	case j.Timeout <= 0:
		return fmt.Errorf("--timeout: %v is not positive", j.Timeout)
	}
	if j.annotations, err = readAnnotations(j.Annotations); err != nil || j.Out == "" {
		return err
	}
	return cli.MakeFolder(j.Out)
}

// needsPorcupine reports whether the user wants Porcupine's verdict, even if a monitor can decide.
func (j *job) needsPorcupine() bool {
	return j.Checker == linearizability.CheckerPorcupine || j.Checker == linearizability.CheckerBoth
}

func errNoPorcupine(subject string) error {
	return fmt.Errorf("--checker: Porcupine does not check %s; leave out --checker", subject)
}
