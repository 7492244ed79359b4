package check

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"slices"
	"time"

	"quorumlab/linearizability"
	"quorumlab/linearizability/etcd"
	"quorumlab/linearizability/histories"
)

// family says how the histories of a model are read and checked.
type family int

const (
	objectFamily family = iota
	etcdFamily
	transactionFamily
)

// model is a value of --model.
type model struct {
	name        string
	family      family
	spec        func() linearizability.Model // nil if it has a checker of its own
	hasOneLevel bool                         // --consistency does not apply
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
	totalQueueModel  = &model{name: "total-queue", hasOneLevel: true}
	etcdModel        = &model{name: "etcd", family: etcdFamily, hasOneLevel: true}
	listAppendModel  = &model{name: "list-append", family: transactionFamily}
	rwRegisterModel  = &model{name: "rw-register", family: transactionFamily}
	bankModel        = &model{name: "bank", family: transactionFamily, hasOneLevel: true}

	models = []*model{
		counterModel, kvModel, leasedQueueModel, lockModel, logModel, queueModel, registerModel, setModel, textModel,
		totalQueueModel, etcdModel, listAppendModel, rwRegisterModel, bankModel,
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
	return nil
}

const linearizable = "linearizable"

// consistencies are the values of --consistency.
var consistencies = map[string]func(linearizability.Model, linearizability.History, time.Duration) (linearizability.Report, error){
	linearizable: linearizability.Check,
	"sequential": linearizability.CheckSequential,
}

// Consistencies returns the values of --consistency, without the levels of transactions.
func Consistencies() []string { return slices.Sorted(maps.Keys(consistencies)) }

// findModel returns the model that fits the operations of the file, if there is only one. It also
// returns the history, unless it has to be read again for this model.
func (j *job) findModel() (*model, *histories.File, error) {
	if j.path == "-" { // it is read several times
		text, err := io.ReadAll(j.Stdin)
		if err != nil {
			return nil, nil, err
		}
		j.Stdin = bytes.NewReader(text)
	} else if info, err := os.Stat(j.path); err == nil && info.IsDir() {
		return etcdModel, nil, nil
	}
	read, err := j.readHistory()
	if err == nil && !slices.ContainsFunc(read.History, isCommand) {
		m, err := modelOf(slices.Values(read.History))
		return m, read, err
	}
	// Other histories have transactions, or are a report of etcd.
	in, openErr := j.open(j.path)
	if openErr != nil {
		return nil, nil, openErr
	}
	defer in.Close()
	if m := modelNamed(histories.TransactionModel(in)); m != nil {
		return m, nil, nil
	}
	if j.readEtcd(new(etcd.History)) == nil {
		return etcdModel, nil, nil
	}
	return nil, nil, cmp.Or(err, errors.New("--model: missing; no model fits the commands in the file"))
}

// isCommand reports whether an operation is the command of a state machine, such as a transaction.
func isCommand(op linearizability.Operation) bool {
	_, is := op.Input.(linearizability.Command)
	return is
}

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
	for op := range h {
		first = cmp.Or(first, op.Input)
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
	if _, reads := first.(linearizability.Read); reads {
		return nil, errors.New("--model: missing; clients only read, so say what: register, kv or counter")
	}
	return nil, fmt.Errorf("--model: missing; type queue if messages must keep their order, or %s if only none may be lost or made up", totalQueueModel.name)
}
