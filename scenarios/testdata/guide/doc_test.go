// These are the files that a reader of docs/guide saves. TestShop and TestSingleUnderFaults fail on purpose,
// so they are in testdata. TestDocumentedOutputs in cmd/quorumlab runs them.
package mine
