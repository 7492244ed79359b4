package linearizability

// missing stands in for nil as a map key.
type missing struct{}

// mapKey converts value to a map key that is never nil. This works around a Go 1.27 bug in which
// WebAssembly programs crash when they look up a nil interface in a map with more than 896
// elements.
func mapKey(value any) any {
	if value == nil {
		return missing{}
	}
	return value
}
