package gate

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// The keys of the commit trailers.
const (
	AcceptTrailer = "Spillway-Accept" // accepts every slowdown
	AllowTrailer  = "Spillway-Allow"  // accepts one difference, up to a bound
)

// Trailer is the value of a commit trailer.
type Trailer struct {
	Value, Commit string
	// Malformed means that Value is a whole line, which mentions a key but does not read "KEY: VALUE".
	Malformed bool
}

func (t Trailer) String() string { return fmt.Sprintf("%s (commit %s)", t.Value, t.Commit) }

func (t Trailer) withoutEffect(why string) string {
	return fmt.Sprintf("%s: %s has no effect: %s", AllowTrailer, t, why)
}

// trailers holds the parsed commit trailers of a change. The zero value accepts nothing.
type trailers struct {
	acceptReasons []string // the values of AcceptTrailer
	allowances    []allowance
	unreadable    []string // a message for each trailer that could not be parsed
}

// allowance is a parsed AllowTrailer.
type allowance struct {
	Trailer

	name       string  // see difference.label
	bound      float64 // the largest change
	isRelative bool    // bound is a share
}

// readTrailers takes the allowances newest first. Of several commits that name a difference, only the newest counts.
func readTrailers(reasons []string, allowances []Trailer) trailers {
	all := trailers{acceptReasons: reasons}
	for _, t := range allowances {
		switch a, ok := parseAllowance(t); {
		case t.Malformed:
			all.unreadable = append(all.unreadable, t.String()+` has no effect: a trailer starts its line, and reads "KEY: VALUE"`)
		case !ok:
			all.unreadable = append(all.unreadable, t.withoutEffect(`it must read "NAME by BOUND; REASON", "value NAME; REASON" or "scenario NAME; REASON"`))
		case !slices.ContainsFunc(all.allowances, func(newer allowance) bool { return newer.supersedes(&a) }):
			all.allowances = append(all.allowances, a)
		}
	}
	return all
}

// The two forms of an AllowTrailer, such as "parked by 5%", and "value orders.total" or "scenario surge". A reason may follow either.
var (
	boundSyntax = regexp.MustCompile(`^(\S.*?)\s+by\s+\+?(\d+(?:\.\d+)?)\s*(%?)(?:\s*[;:]|,\s|\s*$)`)
	valueSyntax = regexp.MustCompile(`^(value|scenario)\s+([^;]+?)\s*(?:;|$)`)
)

func parseAllowance(t Trailer) (allowance, bool) {
	if match := valueSyntax.FindStringSubmatch(t.Value); match != nil {
		return allowance{Trailer: t, name: match[1] + " " + match[2], bound: 1, isRelative: true}, true
	}
	match := boundSyntax.FindStringSubmatch(t.Value)
	if match == nil {
		return allowance{}, false
	}
	bound, err := strconv.ParseFloat(match[2], 64)
	a := allowance{Trailer: t, name: match[1], bound: bound, isRelative: match[3] != ""}
	if a.isRelative {
		a.bound /= 100
	}
	return a, err == nil
}

func (t *trailers) accept(d *difference) bool {
	if d.harm == slowdown && d.evidence > unrepeated && len(t.acceptReasons) > 0 {
		return true
	}
	return t.allowanceFor(d).covers(d)
}

// allowanceFor returns the allowance that covers a difference, or else one that names it, or nil. A squashed commit
// may have several.
func (t *trailers) allowanceFor(d *difference) (found *allowance) {
	for i := range t.allowances {
		a := &t.allowances[i]
		boundApplies := a.isRelative || d.isMeasured // only a metric has a unit for an absolute bound
		if a.names(d.label) && boundApplies && !found.covers(d) {
			found = a
		}
	}
	return found
}

// names reports whether the allowance is for the difference with this label. An allowance for a column also
// applies to the paths in its documents: "value outbox.payload" names "value outbox.payload/price". A metric may
// have a name under which the reports of any release show it.
func (a *allowance) names(label string) bool {
	isColumn := strings.HasPrefix(a.name, valuePrefix) && strings.Contains(a.name, ".")
	isPathInColumn := isColumn && strings.HasPrefix(label, a.name+"/")
	return currentName(a.name) == currentName(label) || isPathInColumn
}

// supersedes reports whether an allowance of an older commit is for the same difference, by any of its names.
func (a *allowance) supersedes(older *allowance) bool {
	return a.Commit != older.Commit && currentName(a.name) == currentName(older.name)
}

// formerNames are the names that a release has shown for a path of result.json, or for a prefix of one. Commit messages keep
// them. A name stands before those that it starts with.
var formerNames = []struct{ name, path string }{
	{"End-to-end latency from send time", "latency_seconds.sojourn_uncorrected"},
	{"End-to-end latency", sojournPrefix},
	{"Goodput", pathGoodput},
	{"Inbox throughput", "inbox.applied_per_second"},
}

// currentName returns what today's reports call a metric that is given by its path or a former name. Any other name stays.
func currentName(name string) string {
	if strings.Contains(name, ".") && result.CheckPath(name) == nil {
		return result.NameOf(name)
	}

	for _, former := range formerNames {
		if rest, found := strings.CutPrefix(name, former.name); found {
			return result.NameOf(former.path) + rest
		}
	}
	return name
}

// covers reports whether a difference is within the bound. The allowance may be nil.
func (a *allowance) covers(d *difference) bool {
	switch {
	case a == nil:
		return false
	case a.isRelative:
		return d.share <= a.bound
	default:
		return d.amount <= a.bound
	}
}
