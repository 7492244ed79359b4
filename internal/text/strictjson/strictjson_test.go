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
		{" {\"a\":\"\\\",:}\",\n \"\\u0061\":2}", "a: duplicate key", 2, 2},
	} {
		v, err := strictjson.Parse([]byte(c.file))
		if err == nil {
			_, err = v.Members()
		}
		require.ErrorContains(t, err, c.want)
		line, column := strictjson.Position([]byte(c.file), strictjson.Errorf(0, "outer: %w", err))
		assert.Equal(t, []int{c.line, c.column}, []int{line, column}, c.file)
	}
}

// A duplicate key belongs to the object that contains it, so that callers can add their context.
func TestNestedDuplicateKey(t *testing.T) {
	file := []byte(`{"outer":[{"a":1,"a":2}]}`)
	v, err := strictjson.Parse(file)
	require.NoError(t, err)
	members, err := v.Members()
	require.NoError(t, err)
	items, err := members[0].Value.Items()
	require.NoError(t, err)
	_, err = items[0].Members()
	require.EqualError(t, err, "a: duplicate key")
	_, column := strictjson.Position(file, err)
	assert.Equal(t, 18, column)
}

// FuzzStrictJSON compares the parser with encoding/json.
func FuzzStrictJSON(f *testing.F) {
	for _, seed := range []string{
		` {"a" : [1, {"b":null}, [ ], {}], "\\":"\"]", "":-1e9} `, `[true , false]`, `"\ud800"`, "\"\xff\"",
		`{"\ud800":"\udc00", "a/~b":1}`, `{"a":1,"a":2}`, `1 2`, `18446744073709551617`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		var got, want any
		decodeErr := strictjson.Decode(file, &got)
		v, err := strictjson.Parse(file)
		require.Equal(t, json.Valid(file), err == nil)
		if err != nil {
			require.EqualError(t, decodeErr, err.Error())
			return
		}
		items, _ := v.Items()
		for _, item := range items {
			require.True(t, bytes.HasPrefix(file[item.At:], item.Text))
		}
		members, _ := v.Members()
		for _, m := range members {
			var name string
			require.NoError(t, json.NewDecoder(bytes.NewReader(file[m.At:])).Decode(&name))
			require.Equal(t, name, m.Name)
			require.True(t, bytes.HasPrefix(file[m.Value.At:], m.Value.Text))
		}
		if decodeErr != nil {
			require.Regexp(t, "duplicate key|unpaired UTF-16 surrogate|invalid UTF-8", decodeErr.Error())
			return
		}
		d := json.NewDecoder(bytes.NewReader(file))
		d.UseNumber()
		require.NoError(t, d.Decode(&want))
		require.Equal(t, want, got)
	})
}
