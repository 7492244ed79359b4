// Package histories reads histories recorded by other programs. It detects the following formats
// automatically:
//
//	JSON Lines           the native format of package linearizability
//	JSON                 the same objects, in an array or spread over multiple lines
//	call and return      separate records for each call and return, with a kind field
//	CSV                  with a header row
//	Jepsen, Maelstrom    history.edn, history.txt, or the same maps as JSON
//	Porcupine            operations or events as JSON, with input and output fields,
//	                     or an HTML visualisation
//
// Any of these may be compressed with gzip. Values are never coerced, so 1 and "1" are different.
// If a file contains relevant information that the history cannot represent, [File.Unchecked]
// describes it.
package histories
