package strictjson

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// onlyOne decodes itself, and rejects every value other than 1.
type onlyOne struct{}

func (*onlyOne) UnmarshalJSON(text []byte) error {
	if string(text) != "1" {
		return &json.UnmarshalTypeError{Value: string(text), Type: reflect.TypeFor[onlyOne]()}
	}
	return nil
}

type tree struct {
	One      onlyOne `json:"one,omitzero"`
	Children []*tree `json:"children"`
	Untagged int
	Skipped  int `json:"-"`
}

var mistypedFields = map[string]string{
	`[]`:                                 "",
	`{"one":2}`:                          "one",
	`{"one":{"one":1}}`:                  "one",
	`{"ONE":2}`:                          "one",
	`{"\u006fne":2}`:                     "one",
	`{"one":1,"one":2}`:                  "one",
	`{"unknown":2,"-":"","one":2}`:       "one",
	`{"untagged":"","one":2}`:            "Untagged",
	`{"children":{}}`:                    "children",
	`{"children":[null,{},{"one":[1]}]}`: "children.one",
}

func TestFindMistyped(t *testing.T) {
	for text, field := range mistypedFields {
		value, err := Parse([]byte(text))
		require.NoError(t, err)
		mistyped := value.FindMistyped(reflect.TypeFor[*tree]())
		require.NotNil(t, mistyped, text)
		require.Equal(t, field, mistyped.Field, text)
	}
}

// FindMistyped must report an error for exactly those values that encoding/json rejects.
func FuzzFindMistyped(f *testing.F) {
	f.Add(`{"one":1,"children":[null,{"untagged":3}],"Skipped":""}`)
	for text := range mistypedFields {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		value, err := Parse([]byte(text))
		if err != nil {
			return
		}
		rejected := json.Unmarshal(value.Text, new(tree)) != nil
		require.Equal(t, rejected, value.FindMistyped(reflect.TypeFor[tree]()) != nil)
	})
}
