package check

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/checkers/historyfile"
	"quorumlab/linearizability"
)

// family identifies how a model's histories are read and checked.
type family int

const (
	objectFamily family = iota
	etcdFamily
	transactionFamily
	promiseFamily // checked by package promise
)

// model describes one value of the --model flag.
type model struct {
	name        string
	family      family
	spec        func() linearizability.Model // nil if the model has a dedicated checker
	hasOneLevel bool                         // the --consistency flag does not apply
	// promise describes the guarantee that the model checks. If empty, the guarantee is the
	// --consistency level.
	promise string
}

func promiseModel(name, promise string) *model {
	return &model{name: name, family: promiseFamily, hasOneLevel: true, promise: promise}
}

var (
	counterModel     = &model{name: "counter", spec: linearizability.Counter}
	kvModel          = &model{name: "kv", spec: linearizability.KeyValue}
	leasedQueueModel = &model{name: "leased-queue", spec: linearizability.LeasedQueue}
	lockModel        = &model{name: "lock", spec: linearizability.Lock}
	logModel         = &model{name: "log", spec: linearizability.Log}
	queueModel       = &model{name: "queue", spec: linearizability.Queue}
	registerModel    = &model{name: "register", spec: linearizability.Register}
	setModel         = &model{name: "set", spec: linearizability.Set}
	textModel        = &model{name: "text", spec: linearizability.Text}
	versionedModel   = &model{name: "versioned-kv"}
	totalQueueModel  = &model{name: "total-queue", hasOneLevel: true, promise: "free of lost and made-up messages"}
	etcdModel        = &model{name: "etcd", family: etcdFamily, hasOneLevel: true}
	listAppendModel  = &model{name: "list-append", family: transactionFamily}
	rwRegisterModel  = &model{name: "rw-register", family: transactionFamily}
	bankModel        = &model{name: "bank", family: transactionFamily, hasOneLevel: true}

	eventualSetModel     = promiseModel("eventual-set", "eventually consistent")
	eventualCounterModel = promiseModel("eventual-counter", "eventually consistent")
	uniqueIDsModel       = promiseModel("unique-ids", "unique")
	echoModel            = promiseModel("echo", "echoed unchanged")
	kafkaModel           = promiseModel("kafka", "ordered and lossless")

	models = []*model{
		counterModel, kvModel, leasedQueueModel, lockModel, logModel, queueModel, registerModel, setModel, textModel, versionedModel,
		totalQueueModel, etcdModel, listAppendModel, rwRegisterModel, bankModel,
		eventualSetModel, eventualCounterModel, uniqueIDsModel, echoModel, kafkaModel,
	}

	// stronger maps each model with a weak guarantee, such as an eventually consistent set, to the
	// linearizable model that has the same operations.
	stronger = map[*model]*model{eventualSetModel: setModel, eventualCounterModel: counterModel, kafkaModel: logModel}

	// workloads maps Maelstrom workload names to models, where the two names differ.
	workloads = map[string]*model{
		"broadcast": eventualSetModel, "g-set": eventualSetModel, "g-counter": eventualCounterModel, "pn-counter": eventualCounterModel,
		"lin-kv": kvModel, "txn-list-append": listAppendModel, "txn-rw-register": rwRegisterModel,
	}
)

func (m *model) hasRegisters() bool { return m == registerModel || m == kvModel }

// Models returns the valid values of the --model flag.
func Models() (all []string) {
	for _, m := range models {
		all = append(all, m.name)
	}
	return all
}

// modelNamed looks up a model by its own name or by a Maelstrom workload name. It returns nil if
// the name is unknown.
func modelNamed(name string) *model {
	if i := slices.Index(Models(), name); i >= 0 {
		return models[i]
	}
	return workloads[name]
}

const linearizable = "linearizable"

// consistencies maps each non-transactional --consistency value to its checker.
var consistencies = map[string]func(linearizability.Model, linearizability.History, time.Duration) (linearizability.Report, error){
	linearizable: linearizability.Check,
	"sequential": linearizability.CheckSequential,
}

// Consistencies returns the valid values of the --consistency flag, excluding transaction isolation
// levels.
func Consistencies() []string { return slices.Sorted(maps.Keys(consistencies)) }

// findModel infers the model from the operations in the file, and returns an error if the choice is
// ambiguous. It selects a model weaker than linearizability only if the file identifies such a
// workload.
func (j *job) findModel() (*model, error) {
	stored := j.storedWorkload()
	switch j.file.Workload() {
	case historyfile.FinalSets:
		return eventualSetModel, nil
	case historyfile.FinalCounts:
		return eventualCounterModel, nil
	case historyfile.IDs:
		return uniqueIDsModel, nil
	case historyfile.Echoes:
		return echoModel, nil
	case historyfile.Kafka:
		return kafkaModel, nil
	case historyfile.Versioned:
		return versionedModel, nil
	case historyfile.Sets:
		if stored == eventualSetModel {
			return stored, nil
		}
		return setModel, nil
	}
	// Check for transactions first, because File.Objects would treat single-operation transactions
	// as register operations, to which isolation levels do not apply.
	transactions := modelNamed(j.file.TransactionModel())
	if transactions != nil && (transactions != rwRegisterModel || consistencies[j.Consistency] == nil) {
		return transactions, nil
	}
	objects, err := j.file.Objects()
	if err != nil || slices.ContainsFunc(objects.History, isCommand) {
		if transactions != nil {
			return transactions, nil
		}
		return nil, cmp.Or(j.fileError(err), errors.New("--model: required, because no model matches the commands in the file"))
	}
	m, err := modelOf(slices.Values(objects.History))
	if stored != nil && (err != nil && stored.family != transactionFamily || m == counterModel && stored.family == promiseFamily) {
		return stored, nil
	}
	if err == errWhichQueue {
		err = fmt.Errorf("%w%s", err, j.queueVerdicts())
	}
	return m, err
}

// queueVerdicts checks the history against both the FIFO queue model and the unordered total-queue
// model, and formats the verdicts for use in an error message.
func (j *job) queueVerdicts() string {
	var verdicts []string
	for _, m := range []*model{queueModel, totalQueueModel} {
		trial := *j
		trial.model = m
		trial.Out = ""
		trial.Timeout = min(j.Timeout, adviceTimeout)
		if trial.prepare() == nil {
			if r, err := trial.checkWith(m, trial.checkObjects); err == nil {
				verdicts = append(verdicts, fmt.Sprintf("%q with %s", r.Verdict, m.name))
			}
		}
	}
	if len(verdicts) == 0 {
		return ""
	}
	return " (the verdict would be " + strings.Join(verdicts, " and ") + ")"
}

var errWhichQueue = errors.New("--model: required; use --model queue if messages must stay in order, or --model total-queue if any order is allowed")

// storedWorkload infers the model from a path of the form store/WORKLOAD/TIME/history.txt, which is
// where Maelstrom saves histories. Some histories do not identify their workload in any other way.
// It returns nil for other paths.
func (j *job) storedWorkload() *model {
	path, err := filepath.Abs(j.path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path) // resolves links such as store/latest
	}
	dir := filepath.Dir(filepath.Dir(path))
	if err != nil || filepath.Base(filepath.Dir(dir)) != "store" {
		return nil
	}
	return workloads[filepath.Base(dir)]
}

// isCommand reports whether op is a generic state machine command, such as a transaction.
func isCommand(op linearizability.Operation) bool {
	_, is := op.Input.(linearizability.Command)
	return is
}

func isCompleted(op linearizability.Operation) bool { return op.Outcome == linearizability.OutcomeOK }

// hasAppend reports whether h contains an append operation, which only the text model supports.
func hasAppend(h iter.Seq[linearizability.Operation]) bool {
	for op := range h {
		if _, is := op.Input.(linearizability.Append); is {
			return true
		}
	}
	return false
}

// modelOf returns the model that supports the operations in h, or an error if the choice is
// ambiguous.
func modelOf(h iter.Seq[linearizability.Operation]) (*model, error) {
	var first linearizability.Input
	completed := false
	for op := range h {
		first, completed = cmp.Or(first, op.Input), completed || isCompleted(op)
		switch op.Input.(type) {
		case linearizability.Read, linearizability.Enqueue, linearizability.Dequeue: // shared by multiple models
		case linearizability.Add:
			return counterModel, nil
		case linearizability.Receive, linearizability.Acknowledge, linearizability.Expire:
			return leasedQueueModel, nil
		case linearizability.Send, linearizability.Poll:
			return logModel, nil
		case linearizability.Insert, linearizability.Remove, linearizability.Contains:
			return setModel, nil
		case linearizability.Acquire, linearizability.Release:
			return lockModel, nil
		default:
			switch {
			case hasAppend(h):
				return textModel, nil
			case op.Key != "":
				return kvModel, nil
			}
			return registerModel, nil
		}
	}
	if first == nil {
		return nil, errors.New("--model: required, because the file contains no operations")
	}
	_, reads := first.(linearizability.Read)
	switch { // If no operation completed, every model produces the same verdict.
	case !completed && reads:
		return registerModel, nil
	case !completed:
		return queueModel, nil
	case reads:
		return nil, errors.New("--model: required, because the history contains only reads; want register, kv or counter")
	}
	return nil, errWhichQueue
}
