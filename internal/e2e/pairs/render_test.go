//go:build all

package pairs

import (
	"encoding/csv"
	"encoding/json"
	"encoding/xml"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// answerFormats are those that every answer has. report may refuse the others.
var answerFormats = []string{"text", "json"}

// checkAnswer reads the files that the command has written, and has its directory rendered.
func (tr *trial) checkAnswer(t *testing.T) {
	t.Helper()
	for _, file := range tr.command.files {
		checkDocument(t, file, strings.TrimPrefix(filepath.Ext(file), "."), string(must.Get(os.ReadFile(tr.path(file)))(t)))
	}
	if page, err := os.ReadFile(tr.path(outDir, result.FileReport)); err == nil {
		checkDocument(t, result.FileReport, "html", string(page))
	}

	for _, format := range tr.formats {
		end := tr.spillway(t, "report", outDir, "--format", format)
		if end.code != result.ExitUsage || slices.Contains(answerFormats, format) {
			checkReport(t, format, end)
		}
	}
}

// checkRuns has the last run rendered, and its comparison with the first.
func (tr *trial) checkRuns(t *testing.T, runs []string) {
	t.Helper()
	first, last := runs[0], runs[len(runs)-1]
	for _, format := range tr.formats {
		checkReport(t, format, tr.spillway(t, "report", last, "--format", format))
		if first != last && format != "hdr" { // that takes one run
			checkReport(t, format, tr.spillway(t, "report", first, last, "--format", format))
		}
	}
}

func checkReport(t *testing.T, format string, end exited) {
	t.Helper()
	if end.code != result.ExitPass {
		t.Error(end)
		return
	}
	checkDocument(t, strings.Join(end.args, " "), format, end.stdout)
}

// bundledScript matches the code of a page, but not its data.
var bundledScript = regexp.MustCompile(`(?s)<script>.*?</script>`)

// checkDocument fails the test for a document that is empty, malformed, or has a garbled value.
func checkDocument(t *testing.T, name, format, text string) {
	t.Helper()
	var err error
	switch format {
	case "json":
		err = json.Unmarshal([]byte(text), new(any))
	case "xml":
		err = xml.Unmarshal([]byte(text), new(any))
	case "csv":
		_, err = csv.NewReader(strings.NewReader(text)).ReadAll()
	case "html":
		text = bundledScript.ReplaceAllString(text, "")
	case "openmetrics":
		text = strings.ReplaceAll(text, `le="+Inf"`, "")
	}
	if strings.TrimSpace(text) == "" {
		err = errors.New("it is empty")
	}

	if err != nil {
		t.Errorf("%s: %v", name, err)
	}
	checkText(t, name, text)
}

// garbled matches what Go prints for a division by zero, a wrong verb, a nil value and a panic.
var garbled = regexp.MustCompile(`\bNaN\b|[+-]Inf\b|%!|<nil>|&lt;nil&gt;|goroutine \d+ \[`)

func checkText(t *testing.T, name, text string) {
	t.Helper()
	const context = 80 // bytes; as part of the pattern, they would slow the search many times over
	if at := garbled.FindStringIndex(text); at != nil {
		t.Errorf("%s has %q", name, text[max(0, at[0]-context):min(len(text), at[1]+context)])
	}
}
