package histories

import (
	"encoding/json"
	"fmt"
	"strings"

	"quorumlab/internal/strictjson"
)

// jsonValue decodes a value, with numbers as json.Number.
func jsonValue(text []byte) (any, error) {
	value, err := strictjson.Parse(text)
	if err == nil {
		err = value.CheckSurrogates()
	}
	if err != nil {
		return nil, err
	}
	return value.Any()
}

// show returns a value as JSON, for errors and for lines of package linearizability.
func show(value any) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return fmt.Sprint(value)
	}
	return strings.TrimSuffix(b.String(), "\n")
}
