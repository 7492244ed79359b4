// Package historyfile parses history files written by other programs. Package
// linearizability/histories provides the public API and lists the supported formats.
//
// Parsing has three stages. A format-specific parser splits the text into rows. Calls are then
// paired with their returns to form operations, without yet interpreting their names or values.
// Finally, a method of [File] converts the operations for a particular checker: [File.Objects],
// [File.Transactions], [File.Sets], [File.Counters], [File.Requests] or [File.Logs].
//
// If a conversion discards information that could affect the verdict, it must report this in
// [File.Dropped] or [Objects.Weakened].
package historyfile
