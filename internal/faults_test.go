package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// faultMethods returns the types in package sim that declare the method directly, rather than by embedding.
func faultMethods(t *testing.T, method string) map[string]bool {
	found := make(map[string]bool)
	for _, name := range sourceNames(t, "sim") {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, declared := range file.Decls {
			if f, ok := declared.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == method {
				found["sim."+types.ExprString(f.Recv.List[0].Type)] = true
			}
		}
	}
	return found
}

// The compiler cannot check that each fault declares traits and wording, because a fault can inherit both methods by embedding.
func TestEachFaultDeclaresTraitsAndWording(t *testing.T) {
	assert.Equal(t, faultMethods(t, "Kind"), faultMethods(t, "traits"))
	assert.Equal(t, faultMethods(t, "Kind"), faultMethods(t, "wording"))
}
