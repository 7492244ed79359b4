// Package known checks the numbers that Quorumlab reports against answers that are known by
// construction. It contains only tests, which use the public API.
//
// No expected value is computed from a metric's own definition, so these tests also detect a definition
// that answers the wrong question. Derive each new expected value from its scenario before you run it.
package known
