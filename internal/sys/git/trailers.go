package git

import (
	"context"
	"regexp"
	"strings"
)

// Trailer is the value of a trailer in a commit message.
type Trailer struct {
	Commit, Value string
	Malformed     bool // Value is a whole line, which mentions the key but is no trailer
}

// Trailers returns the trailers with a key in the commits of ref..HEAD, newest first. Unlike git, it takes one on any
// line, also indented or in a list, as a squash leaves it.
func (r *Repository) Trailers(ctx context.Context, ref, key string) (found []Trailer, err error) {
	out, err := r.run(ctx, "log", "-z", "--no-show-signature", "--format=%H%n%B", "--end-of-options", "HEAD", "^"+ref, "--")
	syntax := regexp.MustCompile("(?i)^([\\s*+`\uFEFF-]*)" + regexp.QuoteMeta(key) + "\\s*:\\s*(.*?[^\\s`])[\\s`]*$")
	for entry := range strings.SplitSeq(out, "\x00") {
		commit, message, _ := strings.Cut(entry, "\n")
		lines := strings.Split(message, "\n")
		for i, line := range lines {
			if match := syntax.FindStringSubmatch(line); match != nil {
				found = append(found, Trailer{Commit: commit, Value: match[2] + continuation(lines[i+1:], len(match[1]))})
			} else if strings.Contains(strings.ToLower(line), strings.ToLower(key)) {
				found = append(found, Trailer{Commit: commit, Value: strings.TrimSpace(line), Malformed: true})
			}
		}
	}
	return found, err
}

var anyTrailer = regexp.MustCompile(`^\w+-[\w-]+:`)

// continuation returns the first lines, as far as they are indented further than the trailer before them.
func continuation(lines []string, indentation int) (text string) {
	for _, line := range lines {
		words := strings.TrimSpace(line)
		if strings.Index(line, words) <= indentation || anyTrailer.MatchString(words) {
			break
		}
		text += " " + words
	}
	return text
}
