package docs_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// brokerColumns has the keys that select each column of the table of brokers.
var brokerColumns = []string{
	"broker: rabbitmq", "broker: kafka", "broker: kafka, kafka: {group: share}", "broker: jetstream", "broker: sqs",
}

// supportOf returns the cells of a row for a setting, given as key=value, or for a kind of fault.
func supportOf(t *testing.T, entry string) (cells []string) {
	t.Helper()
	for _, column := range brokerColumns {
		load := "rate: 10, duration: 10s"
		if strings.HasPrefix(entry, "order.") {
			load += ", aggregates: {versions: 2}"
		}
		source := profile.Source{Data: []byte("{name: a, load: {" + load + "}, topology: {strategy: sleep, tiers: [1s], jitter: false}, expect: {lost: 5}, " + column + "}")}

		var isSupported bool
		if strings.Contains(entry, "=") {
			_, err := profile.Parse(source, []profile.Set{must.Get(profile.ParseSet(entry))(t)})
			isSupported = err == nil
		} else {
			p := must.Get(profile.Parse(source, nil))(t)
			isSupported = p.FaultUnsupported(profile.Fault{Kind: entry, Side: profile.SideWorkers}) == ""
		}
		cells = append(cells, map[bool]string{true: "yes", false: "no"}[isSupported])
	}
	return cells
}

func TestBrokerTable_agreesWithTheValidation(t *testing.T) {
	t.Parallel()
	page := string(must.Get(os.ReadFile("reference/brokers.md"))(t))
	_, section, _ := strings.Cut(page, "\n## What each broker supports\n")
	section, _, _ = strings.Cut(section, "\n## ")

	var listed []string
	for line := range strings.Lines(section) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		if !strings.HasPrefix(line, "| ") || !strings.Contains(line, "`") {
			continue
		}

		for _, code := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cells[0], -1) {
			if got := supportOf(t, code[1]); !slices.Equal(got, cells[1:]) {
				t.Errorf("%s: the table has %v, and the validation %v", code[1], cells[1:], got)
			}
			key, _, _ := strings.Cut(code[1], "=")
			listed = append(listed, key)
		}
	}

	for _, entry := range entriesToTry() {
		key, _, _ := strings.Cut(entry, "=")
		if cells := supportOf(t, entry); !slices.Contains(listed, key) && slices.Contains(cells, "yes") && slices.Contains(cells, "no") {
			t.Errorf("the table lacks %s: %v", entry, cells)
		}
	}
}

// entriesToTry returns every kind of fault, and some values of each key outside lists and the brokers' own sections.
func entriesToTry() (entries []string) {
	for _, kind := range profile.FaultKinds() {
		entries = append(entries, kind.Name)
	}

	isLeftOut := regexp.MustCompile(`\[\]|^(broker$|kafka|jetstream|sqs)`)
	for _, f := range profile.Fields() {
		values := f.Choices
		switch {
		case isLeftOut.MatchString(f.Path):
			continue
		case f.Default == "false":
			values = []string{"true"}
		case f.Default == "0" || f.Default == "1":
			values = []string{"3"}
		case f.Default == "0s":
			values = []string{"10s"}
		}
		for _, value := range values {
			entries = append(entries, f.Path+"="+value)
		}
	}
	return entries
}
