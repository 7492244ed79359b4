// Package report renders the results of package lab as HTML reports with an embedded player, as
// figures, and as protocol comparisons.
//
// Import this package to enable the HTML and figure output of [lab.Result.WriteArtifacts] and
// [lab.Result.WriteReport]. [Page] provides a common layout for HTML pages.
package report
