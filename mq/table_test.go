package mq_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/table"
)

var sample = []table.Field{
	{Name: "text", Value: table.Text("a")},
	{Name: "number", Value: table.Int(-3)},
	{Name: "yes", Value: table.Bool(true)},
	{Name: "time", Value: table.Time(time.Unix(7, 0))},
	{Name: "list", Value: table.Array(table.Int(1), table.Table(table.Field{Name: "x", Value: table.Text("y")}))},
	{Name: "small", Value: table.Value{Type: 'b', Raw: []byte{0xfd}}},
	{Name: "nothing", Value: table.Value{Type: 'V', Raw: []byte{}}},
}

func TestFieldTableValues(t *testing.T) {
	fields, rest, ok := table.Cut(append(table.Append(nil, sample...), 1, 2))
	require.True(t, ok)
	require.Equal(t, []byte{1, 2}, rest)
	require.Equal(t, sample, fields)

	find := func(name string) table.Value {
		v, ok := table.Find(fields, name)
		require.True(t, ok, name)
		return v
	}
	_, ok = table.Find(fields, "none")
	require.False(t, ok)
	text, ok := find("text").Text()
	require.True(t, ok)
	require.Equal(t, "a", text)
	_, ok = find("text").Int()
	require.False(t, ok)
	yes, ok := find("yes").Bool()
	require.True(t, yes && ok)
	list, ok := find("list").Array()
	require.True(t, ok)
	inner, ok := list[1].Table()
	require.True(t, ok)
	require.Equal(t, "y", inner[0].String())
	require.True(t, find("nothing").Void())

	// Equal integers must format identically, whatever their encoded width.
	require.Equal(t, "-3", find("number").String())
	require.Equal(t, find("number").String(), find("small").String())
	require.NotEqual(t, find("time").String(), find("nothing").String())
}

func FuzzCut(f *testing.F) {
	f.Add(table.Append(nil, sample...))
	f.Add([]byte{0, 0, 0, 9, 1, 'a', 'S', 0, 0, 0, 9, 'b', 'c'}) // the string length exceeds the input
	f.Add([]byte{0, 0, 0, 3, 1, 'a', '?'})
	f.Fuzz(func(t *testing.T, b []byte) {
		fields, rest, ok := table.Cut(b)
		after, valid := table.Skip(b)
		require.Equal(t, ok, valid)
		if !ok {
			return
		}
		require.Equal(t, rest, after)
		require.Equal(t, b[:len(b)-len(rest)], table.Append([]byte{}, fields...))
		for _, x := range fields {
			require.NotPanics(t, func() {
				_ = x.String()
				x.Int()
				x.Bool()
				x.Table()
				x.Array()
			})
		}
	})
}
