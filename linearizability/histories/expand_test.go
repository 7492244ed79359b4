package histories

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
)

// Some Jepsen operations, such as a drain or a read of a whole set, involve multiple values.
// Read must expand them into operations that the models support.
func TestReadExpandsMultiValueOperations(t *testing.T) {
	for _, c := range []struct {
		model         linearizability.Model
		history, want string
		verdict       linearizability.Verdict
	}{
		{linearizability.Queue(), `{:type :invoke, :f :enqueue, :value 1, :process 0} {:type :ok, :f :enqueue, :value 1, :process 0}
			{:type :invoke, :f :drain, :process 1} {:type :ok, :f :drain, :value [1 2], :process 1}`,
			`enqueue("1") → ok, dequeue() → "1", dequeue() → "2", dequeue() → null`, linearizability.VerdictViolation},
		{linearizability.Set(), `{:type :invoke, :f :add, :value 1, :process 0} {:type :ok, :f :add, :value 1, :process 0}
			{:type :invoke, :f :add, :value 2, :process 0} {:type :info, :f :add, :value 2, :process 0}
			{:type :invoke, :f :read, :process 1} {:type :ok, :f :read, :value #{1}, :process 1}`,
			`insert("1") → ok, insert("2") → ?, contains("1") → true, contains("2") → false`, linearizability.VerdictOK},
		{linearizability.Set(), `{:type :invoke, :f :add, :value [5 1], :process 0} {:type :ok, :f :add, :value [5 1], :process 0}
			{:type :invoke, :f :add, :value [6 2], :process 0} {:type :ok, :f :add, :value [6 2], :process 0}
			{:type :invoke, :f :read, :value [6 nil], :process 1} {:type :ok, :f :read, :value [6 #{}], :process 1}`,
			`insert("1") → ok, insert("2") → ok, contains("2") → false`, linearizability.VerdictViolation},
		{linearizability.Log(), `{:type :invoke, :f :send, :value [[:send 5 "a"]], :process 0} {:type :ok, :f :send, :value [[:send 5 [0 "a"]]], :process 0}
			{:type :invoke, :f :poll, :value [[:poll]], :process 1} {:type :ok, :f :poll, :value [[:poll {5 [[0 "b"]]}]], :process 1}`,
			`send("a") → 0, poll() → [[0,"b"]]`, linearizability.VerdictViolation},
		{linearizability.Lock(), `{:type :invoke, :f :acquire, :process 0} {:type :ok, :f :acquire, :process 0}
			{:type :invoke, :f :acquire, :process 1} {:type :fail, :f :acquire, :process 1} {:type :invoke, :f :acquire, :process 2} {:type :ok, :f :acquire, :process 2}`,
			`acquire("") → true, acquire("") → failed, acquire("") → true`, linearizability.VerdictViolation},
	} {
		file, err := Read(strings.NewReader(c.history), Options{})
		require.NoError(t, err)
		var got []string
		for _, op := range file.History {
			got = append(got, op.Input.String()+" → "+op.Answer())
		}
		assert.Equal(t, c.want, strings.Join(got, ", "))
		report, err := linearizability.Check(c.model, file.History, 0)
		require.NoError(t, err)
		assert.Equal(t, c.verdict, report.Verdict)
	}
	_, err := Read(strings.NewReader(`{:type :invoke, :f :drain, :process 1}`), Options{})
	assert.ErrorContains(t, err, "line 1: a drain without a response may have removed any message")
}

// If the file identifies clients by name, any client added to expand an operation must also have a name.
func TestClientsAddedByExpansionHaveNames(t *testing.T) {
	const history = `{"client":"ann","op":"add","value":1,"call":1,"return":2}
{"client":"bob","op":"read","value":[],"call":3,"return":4}`
	file, err := Read(strings.NewReader(history), Options{})
	require.NoError(t, err)
	assert.Equal(t, "bob.0", file.Names[file.History[1].Client])
}
