package textfile

import "regexp"

var (
	psqlRule   = regexp.MustCompile(`^-[-+]+$`)
	psqlFooter = regexp.MustCompile(`^\(\d+ rows?\)$`)
)

// IsPsqlRule reports whether a trimmed line is the rule that psql draws below the header of a table.
func IsPsqlRule(line string) bool { return line != "" && line[0] == '-' && psqlRule.MatchString(line) }

// IsPsqlFooter reports whether a trimmed line is the row count that psql prints below a table.
func IsPsqlFooter(line string) bool {
	return line != "" && line[0] == '(' && psqlFooter.MatchString(line)
}
