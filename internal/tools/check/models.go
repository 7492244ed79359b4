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

	"quorumlab/internal/history/historyfile"
	"quorumlab/linearizability"
)

// family says how the histories of a model are read and checked.
type family int

const (
	objectFamily family = iota
	etcdFamily
	transactionFamily
	promiseFamily // of package promise
)

// model is a value of --model.
type model struct {
	name        string
	family      family
	spec        func() linearizability.Model // nil if it has a checker of its own
	hasOneLevel bool                         // --consistency does not apply
	// promise says what is checked, unless that is the level of --consistency.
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

	// stronger has the linearizable models with the same operations as weaker ones.
	stronger = map[*model]*model{eventualSetModel: setModel, eventualCounterModel: counterModel, kafkaModel: logModel}

	// workloads has the models of Maelstrom's workloads that have other names.
	workloads = map[string]*model{
		"broadcast": eventualSetModel, "g-set": eventualSetModel, "g-counter": eventualCounterModel, "pn-counter": eventualCounterModel,
		"lin-kv": kvModel, "txn-list-append": listAppendModel, "txn-rw-register": rwRegisterModel,
	}
)

func (m *model) hasRegisters() bool { return m == registerModel || m == kvModel }

// Models returns the values of --model.
func Models() (all []string) {
	for _, m := range models {
		all = append(all, m.name)
	}
	return all
}

// modelNamed returns nil for an unknown name.
func modelNamed(name string) *model {
	if i := slices.Index(Models(), name); i >= 0 {
		return models[i]
	}
	return workloads[name]
}

const linearizable = "linearizable"

// consistencies are the values of --consistency.
var consistencies = map[string]func(linearizability.Model, linearizability.History, time.Duration) (linearizability.Report, error){
	linearizable: linearizability.Check,
	"sequential": linearizability.CheckSequential,
}

// Consistencies returns the values of --consistency, without the levels of transactions.
func Consistencies() []string { return slices.Sorted(maps.Keys(consistencies)) }

// findModel returns the model that fits the operations of the file, if there is only one. It chooses
// a promise that is weaker than linearizability only if the file shows its workload.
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
	// Transactions of one step are operations on registers, which Objects finds out. They have no levels.
	transactions := modelNamed(j.file.TransactionModel())
	if transactions != nil && (transactions != rwRegisterModel || consistencies[j.Consistency] == nil) {
		return transactions, nil
	}
	objects, err := j.file.Objects()
	if err != nil || slices.ContainsFunc(objects.History, isCommand) {
		if transactions != nil {
			return transactions, nil
		}
		return nil, cmp.Or(j.fileError(err), errors.New("--model: missing; no model fits the commands in the file"))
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

// queueVerdicts says which promises of a queue hold.
func (j *job) queueVerdicts() string {
	var verdicts []string
	for _, m := range []*model{queueModel, totalQueueModel} {
		trial := *j
		trial.model = m
		trial.Out = ""
		trial.Timeout = min(j.Timeout, adviceTimeout)
		if trial.prepare() == nil {
			if r, err := trial.checkWith(m, trial.checkObjects); err == nil {
				verdicts = append(verdicts, m.name+": "+r.Verdict)
			}
		}
	}
	if len(verdicts) == 0 {
		return ""
	}
	return " (" + strings.Join(verdicts, ", ") + ")"
}

var errWhichQueue = errors.New("--model: missing; add --model queue if messages must keep their order, or --model total-queue if any order is allowed")

// storedWorkload returns the model of the workload if the file is where Maelstrom has stored it:
// store/WORKLOAD/TIME/history.txt. Not all histories show it themselves.
func (j *job) storedWorkload() *model {
	path, err := filepath.Abs(j.path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path) // such as store/latest
	}
	dir := filepath.Dir(filepath.Dir(path))
	if err != nil || filepath.Base(filepath.Dir(dir)) != "store" {
		return nil
	}
	return workloads[filepath.Base(dir)]
}

// isCommand reports whether an operation is the command of a state machine, such as a transaction.
func isCommand(op linearizability.Operation) bool {
	_, is := op.Input.(linearizability.Command)
	return is
}

func isCompleted(op linearizability.Operation) bool { return op.Outcome == linearizability.OutcomeOK }

// hasAppend reports whether an operation appends to a text, which only that model has.
func hasAppend(h iter.Seq[linearizability.Operation]) bool {
	for op := range h {
		if _, is := op.Input.(linearizability.Append); is {
			return true
		}
	}
	return false
}

// modelOf returns the only model with the operations of a history.
func modelOf(h iter.Seq[linearizability.Operation]) (*model, error) {
	var first linearizability.Input
	completed := false
	for op := range h {
		first, completed = cmp.Or(first, op.Input), completed || isCompleted(op)
		switch op.Input.(type) {
		case linearizability.Read, linearizability.Enqueue, linearizability.Dequeue: // of several models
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
		return nil, errors.New("--model: missing, and the file has no operations")
	}
	_, reads := first.(linearizability.Read)
	switch { // Without an answer, all models have the same verdict.
	case !completed && reads:
		return registerModel, nil
	case !completed:
		return queueModel, nil
	case reads:
		return nil, errors.New("--model: missing; clients only read, so say what: register, kv or counter")
	}
	return nil, errWhichQueue
}
