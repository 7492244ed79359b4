package table_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/text/table"
)

func TestTable(t *testing.T) {
	rows := table.New("NAME", "OK", "WHY")
	rows.Add("å", 12, "a|b")
	rows.Add("longer", true)
	rows.Add("", 1.5, "two\nlines\tand a tab")
	assert.Equal(t, `NAME    OK    WHY
å       12    a|b
longer  true
        1.5   two lines and a tab
`, rows.String())
	assert.Equal(t, `| NAME | OK | WHY |
|---|---|---|
| å | 12 | a\|b |
| longer | true |  |
|  | 1.5 | two lines and a tab |
`, rows.Markdown())
}

func TestWrappedHeading(t *testing.T) {
	rows := table.Table{Rows: [][]string{{"case", "messages per command"}, {"one", "12"}}, Indent: 2, Wrap: 12}
	assert.Equal(t, `        messages per
  case  command
  one   12
`, rows.String())
}
