package management

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	client "github.com/rabbitmq/amqp091-go"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/text/strictjson"
	"quorumlab/mq"
)

// decodeJSON decodes text into v. It ignores unknown fields, because RabbitMQ and its tools send
// many that we do not use.
func decodeJSON(text []byte, v any) error {
	err := strictjson.DecodeLoosely(text, v)
	if err == nil {
		return nil
	}
	if line, column := strictjson.Position(text, err); line > 0 {
		err = strictjson.PositionError{Line: line, Column: column, Err: err}
	} else if e, ok := errors.AsType[strictjson.MistypedError](err); ok && e.Field != "" {
		return badRequest("%s: want %s, not %s", e.Field, e.Want, e.Got)
	}
	return badRequest("%v", err)
}

// wrongType returns the error for an UnmarshalJSON method. decodeJSON adds the field name.
func wrongType(want string, text []byte) error {
	return fmt.Errorf("want %s, not %.40q", want, bytes.Trim(text, `"`))
}

// wantedName describes a valid name in error messages.
const wantedName = "a string of at most 255 bytes"

// flag is a JSON boolean that may also be quoted, because rabbitmqadmin sends booleans as strings.
type flag bool

func (f *flag) UnmarshalJSON(text []byte) error {
	word := strings.Trim(string(text), `"`)
	*f = word == "true"
	if !*f && word != "false" && word != "null" {
		return wrongType("true or false", text)
	}
	return nil
}

// name is a JSON string that must fit in an AMQP short string.
type name string

func (n *name) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(text, (*string)(n)) != nil || len(*n) > mq.MaxNameBytes {
		return wrongType(wantedName, text)
	}
	return nil
}

// arguments is an AMQP field table in JSON form. Whole numbers are decoded as integers.
type arguments client.Table

func (a *arguments) UnmarshalJSON(text []byte) error {
	var v any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	_ = d.Decode(&v)                                             // the caller has already validated the JSON
	if list, ok := v.([]any); v == nil || ok && len(list) == 0 { // RabbitMQ encodes some empty tables as arrays
		return nil
	}
	converted, err := toAMQP(v)
	fields, ok := converted.(client.Table)
	*a = arguments(fields)
	if err == nil && !ok {
		return wrongType("an object", text)
	}
	return err
}

func toAMQP(v any) (_ any, err error) {
	switch v := v.(type) {
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return n, nil
		}
		return v.Float64()
	case []any:
		for i := 0; i < len(v) && err == nil; i++ {
			v[i], err = toAMQP(v[i])
		}
	case object:
		for key := range v {
			if len(key) > mq.MaxNameBytes {
				return nil, wrongType(wantedName, []byte(key))
			}
			if v[key], err = toAMQP(v[key]); err != nil {
				return nil, err
			}
		}
		return client.Table(v), nil
	}
	return v, err
}

// fromAMQP converts a value from the AMQP client library to a form that can be encoded as JSON.
func fromAMQP(v any) any {
	switch v := v.(type) {
	case client.Table:
		for key := range v {
			v[key] = fromAMQP(v[key])
		}
	case []any:
		for i := range v {
			v[i] = fromAMQP(v[i])
		}
	case []byte:
		return string(v)
	case time.Time:
		return v.Unix()
	case float32:
		return fromAMQP(float64(v))
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) { // JSON cannot represent these values
			return fmt.Sprint(v)
		}
	}
	return v
}

// fromFields converts a stored field table to arguments.
func fromFields(fields []table.Field) arguments {
	all := arguments{}
	for _, f := range fields {
		all[f.Name] = fromValue(f.Value)
	}
	return all
}

func fromValue(v table.Value) any {
	if n, ok := v.Int(); ok {
		return n
	}
	if fields, ok := v.Table(); ok {
		return client.Table(fromFields(fields))
	}
	if values, ok := v.Array(); ok {
		list := []any{}
		for _, v := range values {
			list = append(list, fromValue(v))
		}
		return list
	}
	switch v.Type {
	case 't':
		return v.Raw[0] != 0
	case 'V':
		return nil
	case 'T':
		return int64(binary.BigEndian.Uint64(v.Raw))
	case 'f', 'd':
		x, _ := strconv.ParseFloat(v.String(), 64)
		return fromAMQP(x)
	}
	return v.String()
}

// decodeArguments decodes a declaration's arguments and its durable flag, which package amqp stores
// in the same table.
func decodeArguments(stored string) (a arguments, durable flag) {
	fields, _, _ := table.Cut([]byte(stored))
	a = fromFields(fields)
	durable = a["durable"] != false
	delete(a, "durable")
	return a, durable
}
