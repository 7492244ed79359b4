package histories

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"quorumlab/internal/history/historyfile"
	"quorumlab/linearizability"
	"quorumlab/transactions"
)

// ReadTransactions reads a history of transactions in the formats of [Read]. The value of
// an operation is a list of steps: [:append x 1], [:w x 1], or [:r x nil], which becomes
// [:r x [1]] in the answer. The model is list-append, rw-register, or bank, whose reads
// return an object with the balance of each account.
func ReadTransactions(r io.Reader, model string) (File, error) {
	f, err := historyfile.Read(r, nil)
	if err != nil {
		return File{}, err
	}
	read, err := f.Transactions(model)
	if err != nil {
		return File{}, err
	}
	file := fileOf(f)
	file.Transactions = read.History
	file.Lines = read.Lines
	file.Names = read.Names
	return file, nil
}

// TransactionModel returns the model that fits the transactions of a file, as
// [ReadTransactions] takes it, or "" if the file has none.
func TransactionModel(r io.Reader) string {
	f, err := historyfile.Read(r, nil)
	if err != nil {
		return ""
	}
	return f.TransactionModel()
}

// BeginTransactions adds a transaction before all others that writes the initial states.
func (f *File) BeginTransactions(states []Initial) error {
	if len(states) == 0 {
		return nil
	}
	kinds := make(map[string]transactions.Kind)
	first := transactions.Transaction{Outcome: linearizability.OutcomeOK, Call: math.MaxInt64, Initial: true}
	for _, t := range f.Transactions {
		first.Call, first.Client = min(first.Call, t.Call), max(first.Client, t.Client+1)
		for _, s := range t.Steps {
			kinds[s.Key] = s.Kind
		}
	}
	if first.Call < math.MinInt64+2 {
		return errors.New("there is no time before the first call; use larger times")
	}
	first.Call -= 2
	first.Return = first.Call + 1
	for _, key := range slices.Sorted(maps.Keys(kinds)) {
		state, given := any(nil), false
		for _, s := range states {
			if s.Key == key && !s.AllKeys || s.AllKeys && !given {
				state, given = s.State, true
			}
		}
		values, kind := []any{state}, transactions.Write
		if k := kinds[key]; k == transactions.Append || k == transactions.ReadList {
			var isList bool
			values, isList = state.([]any)
			if !isList && state != nil {
				return fmt.Errorf("%s is not a list of values, such as [1,2]", historyfile.Show(state))
			}
			kind = transactions.Append
		}
		for _, value := range values {
			if value != nil {
				first.Steps = append(first.Steps, transactions.Step{Kind: kind, Key: key, Value: historyfile.Show(value)})
			}
		}
	}
	f.Transactions = append(f.Transactions, first)
	return nil
}

// UnwrittenValues returns the values of registers that were read, but never written, as
// the initial state that they may be, and as JSON. It returns none if a key has several,
// or if a value was written to another key before, because the database may have mixed up
// the keys.
func (f *File) UnwrittenValues() (states []Initial, text string) {
	type keyValue struct{ key, value string }
	written, found := make(map[keyValue]bool), make(map[string]json.RawMessage)
	firstCall := make(map[string]int64) // by value
	for _, t := range f.Transactions {
		for _, s := range t.Steps {
			if s.Kind != transactions.Write {
				continue
			}
			written[keyValue{s.Key, s.Value}] = true
			if before, any := firstCall[s.Value]; !any || t.Call < before {
				firstCall[s.Value] = t.Call
			}
		}
	}
	for _, t := range f.Transactions {
		for _, s := range t.Steps {
			if s.Kind != transactions.Read || len(s.Seen) == 0 || written[keyValue{s.Key, s.Seen[0]}] {
				continue
			}
			if call, elsewhere := firstCall[s.Seen[0]]; elsewhere && call <= t.Return {
				return nil, ""
			}
			if before, any := found[s.Key]; any && string(before) != s.Seen[0] || !json.Valid([]byte(s.Seen[0])) {
				return nil, ""
			}
			found[s.Key] = json.RawMessage(s.Seen[0])
		}
	}
	text = historyfile.Show(found)
	states, err := ParseInitial(text)
	if err != nil {
		return nil, ""
	}
	return states, text
}

// Total returns the money in a bank: the initial state is the total or the balance of
// each account. It returns nil if there is none.
func Total(states []Initial) (*int64, error) {
	if len(states) == 0 {
		return nil, nil
	}
	total := int64(0)
	for _, s := range states {
		number, isNumber := s.State.(json.Number)
		n, err := number.Int64()
		if !isNumber || err != nil {
			return nil, fmt.Errorf("initial state: %s is not an integer; want the total, such as 100", historyfile.Show(s.State))
		}
		if sum := total + n; sum > total != (n > 0) {
			return nil, errors.New("initial state: the total doesn't fit an integer of 64 bits")
		}
		total += n
	}
	return &total, nil
}
