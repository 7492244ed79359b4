package linearizability

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadAnnotations(t *testing.T) {
	const first, second = `{"lane":"faults","description":"Zürich is down","start":1,"end":2}`, `{"Lane":"leaders","Start":3}`
	want := []Annotation{{"faults", "Zürich is down", 1, 2}, {"leaders", "", 3, 3}}
	for name, file := range map[string]string{
		"plain":                          first + "\n" + second + "\n",
		"byte order mark and empty line": "\ufeff" + first + "\r\n\r\n" + second,
		"CR line endings":                first + "\r" + second + "\r",
	} {
		found, err := ReadAnnotations(strings.NewReader(file))
		require.NoError(t, err, name)
		require.Equal(t, want, found, name)
	}
	for _, c := range []struct{ line, want string }{
		{second + second, "multiple JSON objects on one line"},
		{second + " garbage", "multiple JSON objects on one line"},
		{`{"lane":"faults","Start":1,"start":5}`, "start: duplicate field"},
		{"{\"lane\":\"Z\xfcrich\",\"start\":1}", "not valid UTF-8; save the file as UTF-8"},
		{`{"lane":"faults","begin":5}`, `unknown field "begin"`},
		{`{"lane":"faults","start":null}`, "start: missing"},
		{`{"lane":"faults","start":"1"}`, "start: a JSON string is not allowed here; want a whole number"},
		{`{"lane":"faults","start":2,"end":1}`, "end: 1 is before start 2"},
		{`{"lane":"faults",`, "incomplete JSON object; each object must be on a single line"},
		{`["faults"]`, "got a JSON array; want an object"},
	} {
		_, err := ReadAnnotations(strings.NewReader(first + "\n" + c.line))
		require.ErrorContains(t, err, "line 2: "+c.want)
	}
}
