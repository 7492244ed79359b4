package toolchain

const mapOrderName = "map order independent of addresses"

// mapOrder makes the iteration order of maps independent of memory addresses, which differ between
// runs of the same seed because the runtime allocates memory for itself. See
// added/internal_runtime_maps.order.go.txt and added/internal_sync.order.go.txt.
//
// The patches add no lines, so that stack traces match the installed source code.
var mapOrder = []change{
	inMaps("table.go", "\ntype table struct {", " lab *labTable;"),
	inMaps("table.go", "\tt.reset(typ, uint16(capacity))", "; t.labInit(typ)"),
	inMaps("map.go", "directory[i] = newTable(mt, uint64(targetCapacity)/dirSize, i, m.globalDepth)", "; directory[i].labShareOrder(directory[0])"),
	atStart(mapOrderName, mapsDir+"map.go", "(m *Map) replaceTable(nt *table)", "nt.labShareOrder(m.directoryAt(uintptr(nt.index)))"),

	// Every insertion increments t.used, and the number of copies of that code depends on the Go
	// release. Keys in runtime_faststr.go are strings, which are hashed by their contents.
	everywhere(inMaps("table.go", "\tt.used++", labInserted)),
	everywhere(inMaps("runtime.go", "\tt.used++", labInserted)),
	everywhere(inMaps("runtime_fast32.go", "\tt.used++", labInserted)),
	everywhere(inMaps("runtime_fast64.go", "\tt.used++", labInserted)),
	everywhere(replaceText(mapOrderName, mapsDir+"table.go", "newTable.uncheckedPutSlot(", "newTable.labWillMove(typ, t, g, j); newTable.uncheckedPutSlot(")),
	inMaps("table.go", "\tt.used--", "; t.labDeleted(typ, g, i)"),
	// Clearing an empty map consumes a random number if the map may contain tombstones, so that
	// must not depend on hash collisions.
	inMaps("table.go", "\tvar tombstone bool", " = t.lab != nil"),
	inMaps("table.go", "\tt.used = 0", "; t.labCleared()"),
	inMaps("map.go", "\t\t\tnewDir[i] = t.clone(typ)\n\t\t}", "; labCloneOrder(typ, newDir)"),
	replaceText(mapOrderName, mapsDir+"table.go", "\tif it.globalDepth != it.m.globalDepth {", "\tif it.labNext() { return }; if it.globalDepth != it.m.globalDepth {"),

	insert(mapOrderName, trieFile, "\ntype entry[K comparable, V any] struct {\n\tnode[K, V]", "; serial uint64"),
	insert(mapOrderName, trieFile, "\treturn &entry[K, V]{", " serial: labNextSerial(),"),
	atStart(mapOrderName, trieFile, "(ht *HashTrieMap[K, V]) Range(yield func(K, V) bool)", "if ht.labRange(yield) { return }"),
}

const (
	mapsDir     = "internal/runtime/maps/"
	trieFile    = "internal/sync/hashtriemap.go" // implements sync.Map
	labInserted = "; t.labInserted(typ, g, i)"
)

// inMaps returns a change that inserts text after anchor, in a file of the runtime's map
// implementation.
func inMaps(file, anchor, text string) change {
	return insert(mapOrderName, mapsDir+file, anchor, text)
}

// everywhere returns a change that is like c, but applies to every occurrence of its search text.
func everywhere(c change) change {
	c.all = true
	return c
}
