package consistency

import (
	"fmt"
	"strconv"
	"strings"

	"quorumlab/linearizability"
)

// Possible responses to a put in [VersionedKV].
const (
	PutOK           = "OK"
	PutWrongVersion = "ErrVersion"
	PutNoKey        = "ErrNoKey"
	PutMaybe        = "ErrMaybe"
)

// VersionedGet is the [VersionedKV] command that reads a key.
const VersionedGet = "get()"

// resent is the command prefix for a retransmitted put, whose client cannot tell whether it
// succeeded.
const resent = "resent "

// VersionedPut returns the [VersionedKV] command that writes value if the key has the given
// version. If the recorded response is PutMaybe, the command is marked as retransmitted.
func VersionedPut(value string, version uint64, answer string) string {
	command := fmt.Sprintf("put(%s, %d)", value, version)
	if answer == PutMaybe {
		return resent + command
	}
	return command
}

// VersionedValue formats the response to a VersionedGet command.
func VersionedValue(value string, version uint64) string {
	return fmt.Sprintf("%s, version %d", value, version)
}

type versioned struct {
	value   string
	version uint64
}

// String returns the state in human-readable form.
func (v versioned) String() string { return VersionedValue(v.value, v.version) }

// VersionedKV returns a model of the key-value server in the MIT 6.5840 labs. Each key has a
// version that starts at 0. A put succeeds if it specifies the current version, and then increments
// the version. A put that returns PutMaybe was executed, but may or may not have succeeded.
//
// The missingKey argument is the response to a put with a non-zero version on a key that does not
// exist. The lab handout specifies PutNoKey, but the labs' own checker expects PutWrongVersion.
func VersionedKV(missingKey string) linearizability.Model {
	apply := func(state versioned, command string) (next versioned, answer string) {
		command, unsure := strings.CutPrefix(command, resent)
		arguments, isPut := strings.CutPrefix(command, "put(")
		if !isPut {
			return state, state.String()
		}
		next, answer = state, PutWrongVersion
		if value, fits := strings.CutSuffix(arguments, ", "+strconv.FormatUint(state.version, 10)+")"); fits {
			next, answer = versioned{value, state.version + 1}, PutOK
		} else if state.version == 0 {
			answer = missingKey
		}
		if unsure {
			answer = PutMaybe
		}
		return next, answer
	}
	return linearizability.Own("versioned key-value store", versioned{value: "''"}, apply, func(command string) bool { return command == VersionedGet })
}
