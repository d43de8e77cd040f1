package recording

import (
	"cmp"
	"regexp"
	"strings"
	"time"
)

// dateParser parses dates with a time of day. It caches the last layout, which the next date
// probably shares.
type dateParser struct {
	layout string
	order  dateOrder
}

// dateLayouts holds the formats of normalised dates for each order. Those of unknownOrder are
// unambiguous: they begin with the year, or name the month.
var dateLayouts = map[dateOrder][]string{
	unknownOrder: layoutsOfDays("2006-01-02T", "2006-1-2 ", "2006/1/2 ", "2006.1.2 ", "2/Jan/2006:",
		"2 Jan 2006 ", "2 January 2006 ", "2-Jan-2006 ", "2-Jan-06 ", "Jan 2 2006 ", "January 2 2006 ", "Mon 2 Jan 2006 ", "Mon Jan 2 2006 "),
	monthFirst: layoutsOfDays("1/2/2006 ", "1/2/06 ", "1-2-2006 ", "1-2-06 "),
	dayFirst:   layoutsOfDays("2/1/2006 ", "2/1/06 ", "2-1-2006 ", "2-1-06 ", "2.1.2006 ", "2.1.06 "),
}

// layoutsOfDays completes each format of a day with every time of day and zone.
func layoutsOfDays(days ...string) (all []string) {
	for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " UTC"} {
		for _, day := range days {
			for _, clock := range []string{"15:04:05", "15:04", "3:04:05 PM", "3:04 PM"} {
				all = append(all, day+clock+zone)
			}
		}
	}
	return all
}

var (
	// datePattern matches a day followed by a time of day. It spares other cells the search through the layouts.
	datePattern = regexp.MustCompile(`^[\w ./-]{6,20}[ T:]\d\d?:\d\d`)
	zoneName    = regexp.MustCompile(`^(.*) [A-Z]{3,5}$`)
	// datePunctuation replaces what browsers and Kibana put around the parts of a date.
	datePunctuation = strings.NewReplacer(", ", " ", "@", " ", "A.M.", " AM", "P.M.", " PM", "AM", " AM", "PM", " PM", "GMT", "UTC")
)

// normaliseDate returns a date in upper case, with one plain space between its parts.
func normaliseDate(text string) string {
	return strings.Join(strings.Fields(datePunctuation.Replace(strings.ToUpper(text))), " ")
}

// withoutZoneName removes an abbreviation such as EST from the end of a date. No reader can resolve one: CST alone has three meanings.
func withoutZoneName(text string) string {
	if parts := zoneName.FindStringSubmatch(text); parts != nil {
		return parts[1]
	}
	return text
}

// unknownZone returns the abbreviation that keeps a text from being a date, or "".
func unknownZone(text string) string {
	date := withoutZoneName(text)
	if isDate(text) || !isDate(date) {
		return ""
	}
	return strings.TrimSpace(text[len(date):])
}

// isDate reports whether text is a valid date with a time of day, in either order of day and month.
func isDate(text string) bool {
	parser := dateParser{order: dateOrderOf([]string{text})}
	_, ok := parser.parse(text)
	return ok
}

func (p *dateParser) parse(text string) (time.Time, bool) {
	if !strings.Contains(text, ":") {
		return time.Time{}, false
	}
	text = strings.Trim(text, "[]") // as in access logs
	if t, err := time.Parse(p.layout, text); err == nil {
		return t, true
	}
	text = normaliseDate(text)
	if t, err := time.Parse(p.layout, text); err == nil {
		return t, true
	}
	if !datePattern.MatchString(text) {
		return time.Time{}, false
	}
	order := unknownOrder
	if isLocalDate(text) {
		order = cmp.Or(p.order, monthFirst)
	}
	for _, layout := range dateLayouts[order] {
		if t, err := time.Parse(layout, text); err == nil {
			p.layout = layout
			return t, true
		}
	}
	return time.Time{}, false
}

// zoned reports whether the last date had a time zone.
func (p *dateParser) zoned() bool {
	return strings.Contains(p.layout, "Z07") || strings.HasSuffix(p.layout, "UTC")
}
