package histories

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"quorumlab/internal/checkers/historyfile"
	"quorumlab/linearizability"
	"quorumlab/transactions"
)

// ReadTransactions reads a transaction history in any format that [Read] supports. Each operation's
// value is a list of steps, such as [:append x 1], [:w x 1] or [:r x nil]; in the response, a read
// includes its result, as in [:r x [1]]. The model must be "list-append", "rw-register" or "bank".
// In the bank model, a read returns an object that maps each account to its balance.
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

// TransactionModel detects which model the transactions in r use, and returns its name for use with
// [ReadTransactions]. It returns "" if r contains no transactions or cannot be read.
func TransactionModel(r io.Reader) string {
	f, err := historyfile.Read(r, nil)
	if err != nil {
		return ""
	}
	return f.TransactionModel()
}

// BeginTransactions adds a transaction that writes the initial states and precedes all other
// transactions.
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
		return errors.New("cannot insert the initial state before the first call; use larger timestamps")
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

// UnwrittenValues guesses an initial state from the register values that were read but never
// written, and returns it both parsed and as JSON. It makes no guess if a key has more than one
// such value, or if the value had been written to a different key, since the database may have
// confused the keys.
func (f *File) UnwrittenValues() (states []Initial, text string) {
	type keyValue struct{ key, value string }
	written, found := make(map[keyValue]bool), make(map[string]json.RawMessage)
	firstCall := make(map[string]int64) // earliest call time of a transaction that writes each value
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

// Total returns the total amount of money in a bank, given initial states that specify either the
// total or each account's balance. It returns nil if states is empty.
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
			return nil, errors.New("initial state: the total overflows a 64-bit integer")
		}
		total += n
	}
	return &total, nil
}
