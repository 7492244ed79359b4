package linearizability

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// stack returns a custom model of a stack. Its state is a string whose last letter is the
// top element.
func stack() Model {
	apply := func(state, command string) (next, answer string) {
		top := max(0, len(state)-1)
		switch {
		case strings.HasPrefix(command, "push "):
			return state + command[len("push "):], ""
		case command == "top":
			return state, state[top:]
		default: // pop
			return state[:top], state[top:]
		}
	}
	return Own("stack", "", apply, func(command string) bool { return command == "top" })
}

func TestCustomModel(t *testing.T) {
	do := func(call int64, command, answer string) Operation {
		return done(0, call, call+1, Command{command}, answer)
	}
	for _, test := range []struct {
		name    string
		history History
		want    Verdict
	}{
		{"last in, first out", History{do(1, "push a", ""), do(3, "push b", ""), do(5, "pop", "b"), do(7, "pop", "a"), do(9, "pop", "")}, VerdictOK},
		{"pop returns the oldest element", History{do(1, "push a", ""), do(3, "push b", ""), do(5, "pop", "a")}, VerdictViolation},
		{"push with unknown outcome", History{do(1, "push a", ""), open(1, 3, Command{"push b"}), do(5, "top", "a"), do(7, "pop", "b")}, VerdictOK},
		{"failed push is visible", History{failed(0, 1, 2, Command{"push a"}), do(5, "top", "a")}, VerdictViolation},
		{"keys are independent", History{on("x", do(1, "push a", "")), on("y", do(3, "pop", "a"))}, VerdictViolation},
	} {
		report, err := Check(stack(), test.history, 0)
		require.NoError(t, err, test.name)
		require.Equal(t, test.want, report.Verdict, "%s\n%v", test.name, report)

		var file bytes.Buffer
		require.NoError(t, WriteHistory(&file, test.history))
		again, err := ReadHistory(&file)
		require.NoError(t, err)
		require.Equal(t, test.history, again)
	}

	_, err := Check(stack(), History{done(0, 1, 2, Read{}, nil)}, 0)
	require.EqualError(t, err, "operation 1: op: the stack model accepts only commands, not read")
	_, err = Check(stack(), History{done(0, 1, 2, Command{"pop"}, nil)}, 0)
	require.EqualError(t, err, "operation 1: out: command must return a string, not <nil>")
}

// The core for a custom model must omit irrelevant read-only commands.
func TestCustomModelCoreOmitsReads(t *testing.T) {
	h := History{done(0, 1, 2, Command{"push a"}, "")}
	for i := range int64(20) {
		h = append(h, done(0, 10+2*i, 11+2*i, Command{"top"}, "a"))
	}
	h = append(h, done(0, 100, 101, Command{"pop"}, "b"))
	report, err := Check(stack(), h, 0)
	require.NoError(t, err)
	require.Len(t, report.Core, 2)
}

func ExampleOwn() {
	account := Own("account", 0, func(balance int, command string) (int, string) {
		var amount int
		if n, _ := fmt.Sscanf(command, "withdraw %d", &amount); n == 1 {
			if amount > balance {
				return balance, "refused"
			}
			return balance - amount, "done"
		}
		fmt.Sscanf(command, "deposit %d", &amount)
		return balance + amount, "done"
	}, nil)
	report, _ := Check(account, History{
		{Client: 1, Input: Command{"deposit 5"}, Output: "done", Call: 1, Return: 2, Outcome: OutcomeOK},
		{Client: 1, Input: Command{"withdraw 5"}, Output: "done", Call: 3, Return: 6, Outcome: OutcomeOK},
		{Client: 2, Input: Command{"withdraw 5"}, Output: "done", Call: 4, Return: 5, Outcome: OutcomeOK},
	}, 0)
	fmt.Println(report)
	// Output:
	// violation: no ordering of these 3 operations explains their responses
	// call  return  client  operation   response  order
	// 1     2       1       deposit 5   "done"    1
	// 3     6       1       withdraw 5  "done"    -
	// 4     5       2       withdraw 5  "done"    2
	// Applying the operations in the order shown leaves the value 0, so none of the remaining operations can come next:
	//   client 1: withdraw 5 returned "done" instead of "refused"
}

func TestCustomModelReceivesTextUnchanged(t *testing.T) {
	length := Own("length", 0, func(_ int, command string) (int, string) { return 0, strconv.Itoa(len(command)) }, nil)
	report, err := Check(length, History{done(0, 1, 2, Command{"binary(10)"}, "10")}, 0)
	require.NoError(t, err)
	require.Equal(t, VerdictOK, report.Verdict)

	constant := Own("constant", 0, func(int, string) (int, string) { return 0, "\x10" }, nil)
	report, err = Check(constant, History{done(0, 1, 2, Command{"get"}, "binary(10)")}, 0)
	require.NoError(t, err)
	require.Equal(t, VerdictViolation, report.Verdict)
}

func TestWithEncoding(t *testing.T) {
	register := Own("register", "", func(state, command string) (string, string) {
		if command == "get" {
			return state, state
		}
		return command, "ok"
	}, func(command string) bool { return command == "get" }).WithEncoding(strings.ToLower, strings.ToUpper)
	for response, want := range map[string]Verdict{"A": VerdictOK, "a": VerdictViolation} {
		report, err := Check(register, History{
			done(0, 1, 2, Command{"A"}, "OK"),
			done(0, 3, 4, Command{"GET"}, "A"),
			done(0, 5, 6, Command{"GET"}, response),
		}, 0)
		require.NoError(t, err)
		require.Equal(t, want, report.Verdict, response)
		if want == VerdictViolation {
			require.Len(t, report.Core, 2, "the correct read is irrelevant")
		}
	}
}
