package docs_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

const readme = "../README.md"

// example is a block of commands in a page, with the answer that follows it.
type example struct{ commands, answer string }

var (
	examplePattern = regexp.MustCompile("(?s)```sh\n(.*?)```\n(?:\n```text\n(.*?)```\n)?")
	// indentedBlock matches a code block of a guide, which may have empty lines.
	indentedBlock = regexp.MustCompile(`\n\n((?: {4}.*\n+)+)`)
	commandStart  = regexp.MustCompile(`^ {4}(spillway|make|export|cp|docker) `)
	// answerStart matches the verdict with which an answer starts.
	answerStart = regexp.MustCompile(`^ {4}([A-Z]+  |Maximum )`)
	yamlStart   = regexp.MustCompile(`^ {4}\w+:\n`)
	// shellCommand matches one command, with its continuation lines.
	shellCommand = regexp.MustCompile(`(?:.*\\\n)*.*\S.*\n`)
)

// testedPages returns the README and the first three guides.
func testedPages(t *testing.T) []string {
	t.Helper()
	pages := []string{readme}
	for _, found := range regexp.MustCompile(`(?m)^[123]\. \[.*?\]\((.*?)\)`).FindAllStringSubmatch(string(must.Get(os.ReadFile("README.md"))(t)), -1) {
		pages = append(pages, found[1])
	}
	if len(pages) != 4 {
		t.Fatalf("the pages are %v", pages)
	}
	return pages
}

// examplesOf returns the examples of a page, and fails for a code block that would escape TestREADME_commands.
func examplesOf(t *testing.T, page string) (examples []example) {
	t.Helper()
	text := string(must.Get(os.ReadFile(page))(t))
	for _, found := range examplePattern.FindAllStringSubmatch(text, -1) {
		examples = append(examples, example{commands: found[1], answer: found[2]})
	}
	rest := examplePattern.ReplaceAllString(strings.Replace(text, shownProfile(t), "", 1), "")
	if strings.Contains(rest, "```") {
		t.Errorf("%s has a code block that is neither commands (```sh) nor the answer right below them (```text)", page)
	}
	for _, found := range indentedBlock.FindAllStringSubmatch(rest, -1) {
		block := found[1]
		if page != readme && commandStart.MatchString(block) {
			var commands string
			commands, block, _ = strings.Cut(block, "\n\n") // an answer may follow
			examples = append(examples, example{commands: strings.TrimRight(commands, "\n") + "\n"})
		}
		switch last := len(examples) - 1; {
		case block == "" || (page != readme && yamlStart.MatchString(block)):
		case page != readme && answerStart.MatchString(block) && last >= 0 && examples[last].answer == "":
			examples[last].answer = block
		default:
			t.Errorf("%s has a code block that is neither commands nor the answer of those above it:\n%s", page, block)
		}
	}
	return examples
}

func TestREADME_hasOnlyExamplesThatAreRun(t *testing.T) {
	t.Parallel()
	for _, page := range testedPages(t) {
		examples := examplesOf(t, page)
		if len(examples) < 2 || !slices.ContainsFunc(examples, func(e example) bool { return e.answer != "" }) {
			t.Errorf("%s: want two examples and an answer, got %q", page, examples)
		}
	}
}

// shownProfile returns the code block of the profile that the README shows.
func shownProfile(t *testing.T) string {
	t.Helper()
	return "```yaml\n" + string(must.Get(os.ReadFile("../examples/labels.yaml"))(t)) + "```\n"
}

func TestREADME_showsAWholeProfile(t *testing.T) {
	t.Parallel()
	const maxLines, fences = 15, 2
	block := shownProfile(t)
	if !strings.Contains(string(must.Get(os.ReadFile(readme))(t)), block) || strings.Count(block, "\n") > maxLines+fences {
		t.Errorf("want this in the README, with at most %d lines:\n%s", maxLines, block)
	}
}
