package historyfile

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

var regularFiles = []string{
	`{:index 0, :time 10, :type :invoke, :process 0, :f :txn, :value [[:append 1 1] [:r 1 nil]]}
{:index 1, :time 20, :type :invoke, :process 1, :f :txn, :value [[:r 1 nil] [:append 1 2]]}
{:index 2, :time 30, :type :info, :process :nemesis, :f :start, :value nil}
{:index 3, :time 40, :type :ok, :process 1, :f :txn, :value [[:r 1 [1]] [:append 1 2]]}
{:index 4, :time 50, :type :ok, :process 0, :f :txn, :value [[:append 1 1] [:r 1 [1]]]}
{:index 5, :time 60, :type :invoke, :process 0, :f :txn, :value [[:r 1 nil]]}
#jepsen.history.Op{:index 6, :time 70, :type :ok, :process 0, :f :txn, :value [[:r 1 [1 2]]]}
{:index 7, :time 80, :type :invoke, :process 0, :f :txn, :value [[:append 2 1]]}
{:index 8, :time 90, :type :invoke, :process 1, :f :txn, :value [[:append 2 2]]}
{:index 9, :time 91, :type :info, :process 1, :f :txn, :value [[:append 2 2]], :error :timeout}
`,
	`[{"type":"invoke","f":"txn","process":0,"time":5,"value":[["w","x",1],["r","y",null]]},
{"type":"invoke","f":"txn","process":1,"time":5,"value":[["w","y",1]]},
{"type":"fail","f":"txn","process":1,"time":6,"value":[["w","y",1]]},
{"type":"ok","f":"txn","process":0,"time":9,"value":[["w","x",1],["r","y",1]]}]`,
	"{:type :invoke :f :txn :process 0 :value [[:w :x 1] [:r :x nil]]}\r\n{:type :ok :f :txn :process 0 :value [[:w :x 1] [:r :x 1]]}\r\n",
}

// readersAgree reports whether the fast reader for regular files accepts text. If it does, the general
// reader must produce the same result.
func readersAgree(t *testing.T, text string) bool {
	quick, model := ReadRegularTransactions(strings.NewReader(text))
	if quick == nil {
		return false
	}
	usual, err := Read(strings.NewReader(text), nil)
	require.NoError(t, err, text)
	require.Equal(t, usual.TransactionModel(), model, text)
	want, err := usual.Transactions(model)
	require.NoError(t, err, text)
	require.Equal(t, want, &quick.regular.Transactions, text)
	require.Equal(t, usual.Times(), quick.Times(), text)
	require.Empty(t, usual.Dropped, text)
	require.Empty(t, usual.Notes(), text)
	return true
}

func TestFastReaderMatchesGeneralReader(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, text := range regularFiles {
		require.True(t, readersAgree(t, text), text)
		regular := 0
		for range testflags.Amount(200, 5000) { // mutate the file by splicing in a few bytes from elsewhere in it
			at, from := r.IntN(len(text)-8), r.IntN(len(text)-8)
			if readersAgree(t, text[:at]+text[from:from+r.IntN(3)]+text[at+r.IntN(3):]) {
				regular++
			}
		}
		require.Greater(t, regular, 20)
	}
}

func FuzzRegularTransactions(f *testing.F) {
	for _, text := range regularFiles {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) { readersAgree(t, text) })
}
