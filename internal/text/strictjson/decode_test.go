package strictjson_test

import (
	"encoding/json"
	"errors"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/text/strictjson"
)

// onlyOne decodes itself, and rejects every value other than 1.
type onlyOne struct{}

func (*onlyOne) UnmarshalJSON(text []byte) error {
	if string(text) != "1" {
		return errors.New("want 1")
	}
	return nil
}

type tree struct {
	One      onlyOne         `json:"one"`
	Name     string          `json:"name"`
	MaxSize  uint8           `json:"max_size"`
	Address  netip.Addr      `json:"address"`
	Pair     [2]int          `json:"pair"`
	Raw      json.RawMessage `json:"raw"`
	Children []*tree         `json:"children"`
}

// invalidTrees maps the texts that both decoders reject to the error.
var invalidTrees = map[string]string{
	``:                                   "ends in the middle",
	`{"name":1`:                          "ends in the middle",
	`{} {}`:                              "there is more text after the end",
	`[]`:                                 "got a JSON array; want an object",
	`{"one":2}`:                          "one: want 1",
	`{"children":[null,{},{"one":[1]}]}`: "children.one: want 1",
	`{"children":{}}`:                    "children: a JSON object is not allowed here; want a list",
	`{"name":true}`:                      "name: a JSON bool is not allowed here; want a string",
	`{"max_size":"1"}`:                   "max_size: a JSON string is not allowed here; want a whole number from 0 to 255",
	`{"max_size":256}`:                   "max_size: a JSON number 256 is not allowed here; want a whole number from 0 to 255",
	`{"max_size":1.5}`:                   "max_size: a JSON number 1.5 is not allowed here; want a whole number from 0 to 255",
	`{"address":1}`:                      "address: a JSON number is not allowed here; want a string",
	`{"address":"x"}`:                    `address: ParseAddr("x"): unable to parse IP`,
}

// looseTrees maps the texts that only Decode rejects to the error.
var looseTrees = map[string]string{
	`{"size":1}`:                       `unknown field "size"`,
	`{"maxSize":1}`:                    `unknown field "maxSize"`,
	`{"max-size":1}`:                   `unknown field "max-size"`,
	`{"name":"a","\u006eame":"b"}`:     "name: duplicate key",
	`{"name":"a","Name":"b"}`:          "Name: duplicate field",
	`{"name":"\ud800"}`:                `name: \ud800 is an unpaired UTF-16 surrogate`,
	`{"raw":{"a":["\udc00\ud800"]}}`:   `raw: \udc00 is an unpaired UTF-16 surrogate`,
	"{\"name\":\"\xff\"}":              "name: invalid UTF-8",
	`{"children":[{"one":1,"one":1}]}`: "children: one: duplicate key",
}

var validTrees = []string{
	`null`, `{"NAME":"\ud83d\ude00\\ud800","max_size":null}`, `{"raw":{"a":1, "a":2}}`, `{"pair":[1]}`, `{"pair":[1,2,3]}`,
}

func TestDecode(t *testing.T) {
	for text, want := range invalidTrees {
		assert.EqualError(t, strictjson.Decode([]byte(text), new(tree)), want, text)
		assert.EqualError(t, strictjson.DecodeLoosely([]byte(text), new(tree)), want, text)
	}
	for text, want := range looseTrees {
		assert.EqualError(t, strictjson.Decode([]byte(text), new(tree)), want, text)
		assert.NoError(t, strictjson.DecodeLoosely([]byte(text), new(tree)), text)
	}
	for _, text := range validTrees {
		assert.NoError(t, strictjson.Decode([]byte(text), new(tree)), text)
	}
}

// FuzzDecode checks that DecodeLoosely accepts the same texts as encoding/json, and that both
// decoders produce the same values as that package.
func FuzzDecode(f *testing.F) {
	for _, texts := range []map[string]string{invalidTrees, looseTrees} {
		for text := range texts {
			f.Add([]byte(text))
		}
	}
	for _, text := range validTrees {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var want, loose, strict tree
		accepted := json.Unmarshal(text, &want) == nil
		require.Equal(t, accepted, strictjson.DecodeLoosely(text, &loose) == nil)
		if accepted {
			require.Equal(t, want, loose)
		}
		if strictjson.Decode(text, &strict) == nil {
			require.True(t, accepted)
			require.Equal(t, want, strict)
		}
	})
}
