package cli

import (
	"encoding/csv"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// labelFlag collects the values of --label: key=value, or a comma-separated list of them.
type labelFlag map[string]string

func (l *labelFlag) Set(text string) error {
	for _, pair := range splitLabels(text) {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return fmt.Errorf("%q has no =; want key=value", text)
		}
		if *l == nil {
			*l = labelFlag{}
		}
		(*l)[key] = value
	}
	return nil
}

var labelPair = regexp.MustCompile(`^[\pL\pN_./-]+=`)

// splitLabels splits text as a CSV record if every field starts with a key: a=1,b=2 is two labels, and
// "a=1,b=2" in double quotes is one. Any other text, such as note=a, b, is one label, taken literally.
func splitLabels(text string) []string {
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	notPair := func(field string) bool { return !labelPair.MatchString(field) }
	if err != nil || len(records) != 1 || slices.ContainsFunc(records[0], notPair) {
		return []string{text}
	}
	return records[0]
}

// Type implements pflag.Value. It returns pflag's name for a map, so that the function isRepeatable
// accepts the flag and $SPILLWAY_LABEL can hold several labels.
func (*labelFlag) Type() string { return "stringToString" }

func (l *labelFlag) String() string {
	pairs := make([]string, 0, len(*l))
	for key, value := range *l {
		pairs = append(pairs, key+"="+value)
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}
