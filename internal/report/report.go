// Package report renders stored results and answers. Each command has a package that builds its document, such as rundoc;
// this one reads answers, lists directories of results, and writes the formats for programs: CSV, JUnit and benchfmt.
// None of them runs or judges anything.
//
// All strings in a result are untrusted: names, labels and error texts come from profiles, brokers
// and command lines. HTML is written only by html/template, and the page's Content-Security-Policy
// allows no script but its own.
package report
