package plots_test

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/plots"
)

func TestAliasCommentsListEveryField(t *testing.T) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "run.go", nil, parser.ParseComments)
	require.NoError(t, err)
	documented, err := doc.NewFromFiles(files, []*ast.File{file}, "quorumlab/plots")
	require.NoError(t, err)
	comments := make(map[string]string)
	for _, declared := range documented.Types {
		comments[declared.Name] = declared.Doc
	}
	row := regexp.MustCompile(`(?m)^\t(\w+) +(\S+)`)
	for _, alias := range []reflect.Type{reflect.TypeFor[plots.Run](), reflect.TypeFor[plots.Operation](), reflect.TypeFor[plots.Band]()} {
		var listed, want []string
		for _, m := range row.FindAllStringSubmatch(comments[alias.Name()], -1) {
			listed = append(listed, m[1]+" "+m[2])
		}
		for field := range alias.Fields() {
			want = append(want, field.Name+" "+strings.ReplaceAll(field.Type.String(), "data.", ""))
		}
		assert.Equal(t, want, listed, "the comment of %s", alias.Name())
	}
}
