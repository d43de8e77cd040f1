package report

import (
	"bytes"
	"fmt"
	"regexp"
)

// minSections is the number of sections from which a page has a table of contents.
const minSections = 5

// sectionHeading matches a visible heading of a template, and tag matches any HTML tag. Users'
// texts are escaped, so they cannot form either, and a heading's text is safe to repeat.
var (
	sectionHeading = regexp.MustCompile(`<h2>(.+?)</h2>`)
	tag            = regexp.MustCompile(`<[^>]*>`)
)

// withContents returns a rendered page with links to its sections below its header, if it has many.
func withContents(page []byte) []byte {
	var links []byte
	sections := 0
	anchored := sectionHeading.ReplaceAllFunc(page, func(heading []byte) []byte {
		sections++
		links = fmt.Appendf(links, `<li><a href="#section-%d">%s</a></li>`, sections, tag.ReplaceAll(heading, nil))
		return fmt.Appendf(nil, `<div class="anchor" id="section-%d"></div>%s`, sections, heading)
	})
	if sections < minSections {
		return page
	}
	const headerEnd = "</header>"
	endWithContents := fmt.Appendf(nil, "%s\n<nav class=\"contents\" aria-label=\"Contents\"><ul>%s</ul></nav>", headerEnd, links)
	return bytes.Replace(anchored, []byte(headerEnd), endWithContents, 1)
}
