package strictjson_test

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/text/strictjson"
)

func TestStrictJSONErrors(t *testing.T) {
	for _, c := range []struct {
		file, want   string
		line, column int
	}{
		{"", "ends in the middle", 1, 1},
		{"[1,\n2", "ends in the middle", 2, 2},
		{"{}\n x", "there is more text after the end", 2, 2},
		{"\n{7}", "invalid character '7'", 2, 2},
		{" [{\"a\":\"\\\",:}\",\n \"\\u0061\":2}]", "a: duplicate key", 2, 2},
	} {
		v, err := strictjson.Parse([]byte(c.file))
		if err == nil {
			_, err = v.Any()
		}
		require.ErrorContains(t, err, c.want)
		line, column := strictjson.Position([]byte(c.file), strictjson.Errorf(0, "outer: %w", err))
		assert.Equal(t, []int{c.line, c.column}, []int{line, column}, c.file)
	}
}

// FuzzStrictJSON compares the parser with encoding/json.
func FuzzStrictJSON(f *testing.F) {
	for _, seed := range []string{` {"a" : [1, {"b":null}, [ ], {}], "\\":"\"]", "":-1e9} `, `[true,false]`, `"\ud800"`, "\"\xff\"", `{"a":1,"a":2}`, `1 2`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		v, err := strictjson.Parse(file)
		require.Equal(t, json.Valid(file), err == nil)
		if err != nil {
			return
		}
		_ = v.CheckSurrogates() // must not panic
		items, _ := v.Items()
		for _, item := range items {
			require.True(t, bytes.HasPrefix(file[item.At:], item.Text))
		}
		got, err := v.Any()
		if err != nil {
			require.ErrorContains(t, err, "duplicate key")
			return
		}
		var want any
		d := json.NewDecoder(bytes.NewReader(file))
		d.UseNumber()
		require.NoError(t, d.Decode(&want))
		require.Equal(t, want, got)
	})
}
