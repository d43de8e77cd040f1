package document

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// reference matches the start of a mention or of an issue's number. GitHub finds those in the
// rendered text, so no escape stops it, but a zero-width space does (github/cmark-gfm, issue 181).
var reference = regexp.MustCompile(`(&#64;|&#35;)([0-9A-Za-z])`)

// escapeMarkdown escapes text so that it renders literally, without markup, HTML, mentions or issue
// links.
func escapeMarkdown(text string) string {
	var b strings.Builder
	for _, c := range result.Plain(text) {
		switch {
		case strings.ContainsRune("\\`*_{}[]|~$", c):
			b.WriteString("\\" + string(c))
		case strings.ContainsRune("<>&@#:", c):
			b.WriteString("&#" + strconv.Itoa(int(c)) + ";")
		default:
			b.WriteRune(c)
		}
	}
	return reference.ReplaceAllString(b.String(), "$1&#8203;$2")
}

// quotation matches what a sentence quotes between backticks, such as SQL. It starts a word, so that
// a stray backtick, as in a log line, does not pair with the one that opens a quotation.
var quotation = regexp.MustCompile("(?:^|[ (])(`[^` ](?:[^`]*[^` ])?`)")

// markdownSentence is escapeMarkdown that shows quotations as code. It is not for table cells, which
// a pipe ends even in code.
func markdownSentence(text string) string {
	text = Clip(text, maxMarkdownText)
	var b strings.Builder
	done := 0
	for _, match := range quotation.FindAllStringSubmatchIndex(text, -1) {
		start := match[2]
		end := match[3]
		b.WriteString(escapeMarkdown(text[done:start]) + text[start:end])
		done = end
	}
	return b.String() + escapeMarkdown(text[done:])
}

// markdownCodeBlock fences lines with more backticks than they contain in a row.
func markdownCodeBlock(lines []string) string {
	var code string
	for _, line := range lines {
		code += result.Plain(line) + "\n"
	}
	fence := "```"
	for strings.Contains(code, fence) {
		fence += "`"
	}
	return fence + "text\n" + code + fence + "\n"
}

// markdownParagraph is markdownSentence for a text that begins a line, where it could also start a list or a code block.
func markdownParagraph(text string) string {
	text = strings.TrimSpace(markdownSentence(text))
	if text == "" {
		return ""
	}
	if startsBlock.MatchString(text) {
		text = fmt.Sprintf("&#%d;%s", text[0], text[1:])
	}
	return text + "\n"
}

// startsBlock matches the start of a list's item, or the line below a heading.
var startsBlock = regexp.MustCompile(`^([-+=]|\d+[.)]( |$))`)
