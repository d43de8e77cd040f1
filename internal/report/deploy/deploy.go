// Package deploy writes the files that put a fleet plan into production: a scaling rule for KEDA,
// and alert rules for Prometheus. The files contain no address and no secret. A user's text appears
// only as a quoted string, and never in a comment.
package deploy

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// The names of the files.
const (
	FileScaler = "scaledobject.yaml"
	FileAlerts = "alerts.yaml"
)

// Header is the start of each file, by which a later plan tells it from a user's own.
const Header = "# Written by spillway plan."

//go:embed *.tmpl
var sources embed.FS

var templates = template.Must(template.New("").Funcs(template.FuncMap{
	"quote": quoteYAML, "indent": indentYAMLBlock, "time": result.DurationText, "number": result.NumberText, "exact": format.Exact, "share": format.Percent,
}).ParseFS(sources, "*.tmpl"))

// Files returns the files for a plan by their names; none unless it has a scaler.
func Files(p *plan.Plan) (map[string][]byte, error) {
	files := map[string][]byte{}
	if !p.IsForFleet() || p.Fleet.Scaler == nil {
		return files, nil
	}
	for _, name := range []string{FileScaler, FileAlerts} {
		text := bytes.NewBufferString(Header)
		if err := templates.ExecuteTemplate(text, name+".tmpl", newView(p)); err != nil {
			return nil, fmt.Errorf("write %s: %w", name, err)
		}
		files[name] = text.Bytes()
	}
	return files, nil
}

// view is the data of the templates. Times are in seconds.
type view struct {
	*plan.Fleet

	Object      string // a name for Kubernetes
	Undecided   bool
	Window      float64
	Wait        float64 // expected wait above which a backlog is too large
	Stall       float64 // how long a condition must hold before an alert fires
	CatchUp     float64 // how long the progress may stay below that of the whole fleet
	FleetLimit  float64 // messages that the whole fleet handles within Wait; 0 if that is unknown
	Accumulate  float64 // time for which the retry queues may grow
	Retrying    float64 // messages that may wait for a retry
	Retried     float64 // the share of failed attempts that is a storm
	CopyWeight  float64
	MinAttempts float64

	Work, Retry, Parking string // selectors
	Copies               string // the selector of the queues to which a service publishes a failed message
}

// Parameters of the alerts.
const (
	minWindow, maxWindow = time.Minute, 5 * time.Minute // a rate needs four scrapes, which are usually 15 s apart
	windowsInObjective   = 8
	waitShare            = 0.8
	plannedWaitFactor    = 1.1 // instances may be a little slower than measured
	scrapeSeconds        = 15
	stormShare           = 0.2
	stormFactor          = 3
	stormSeconds         = 10 // of the quietest traffic
	// copyWeight keeps the progress at or below 0 while every attempt fails. A scrape may fall
	// between the publish of a copy and the ack, so their rates differ slightly.
	copyWeight = 1.02
	// minAttempts is the number of attempts that a window needs to show whether attempts fail.
	// Otherwise, in a window without traffic, a single failed retry would raise the alert.
	minAttempts = 10
)

func newView(p *plan.Plan) *view {
	f := p.Fleet
	v := &view{
		Fleet:     f,
		Object:    objectName(f.Name),
		Undecided: !p.Met,
		Wait:      waitThreshold(f),
		Retried:   stormShare,
	}
	v.CopyWeight = copyWeight
	v.MinAttempts = minAttempts
	v.Window = max(minWindow, min(maxWindow, time.Duration(f.ObjectiveSeconds/windowsInObjective)*time.Second).Round(time.Minute)).Seconds()
	v.CatchUp = math.Ceil(f.Scaler.ScaleUpSeconds() + v.Window + scrapeSeconds)
	v.FleetLimit = math.Ceil(v.Wait * f.Scaler.Capacity())
	v.Stall = v.Window / 2
	v.Accumulate = max(v.Window, math.Round(f.ObjectiveSeconds/2))
	quietest := f.PeakPerSecond
	for _, m := range f.Timeline {
		quietest = min(quietest, m.RatePerSecond)
	}
	v.Retrying = math.Ceil(stormFactor*f.Queues.Retrying + stormSeconds*max(1, stormShare*quietest))
	v.Work = queueSelector(f.Queues.Work)
	v.Retry = queueSelector(f.Queues.Retry...)
	v.Parking = queueSelector(f.Queues.Parking)
	copies := slices.Clone(f.Queues.Retry)
	if f.Queues.Parking != "" {
		copies = append(copies, f.Queues.Parking)
	}
	v.Copies = queueSelector(copies...)
	return v
}

// waitThreshold returns the expected wait that raises an alert, in seconds. It leaves time to react,
// unless the plan itself expects a wait near the objective.
func waitThreshold(f *plan.Fleet) float64 {
	wait := max(waitShare*f.ObjectiveSeconds, plannedWaitFactor*f.Scaler.OldestSeconds)
	return max(1, min(f.ObjectiveSeconds, math.Round(wait)))
}

// queueSelector returns the PromQL matcher for queues, or "" without one.
func queueSelector(queues ...string) string {
	switch {
	case len(queues) == 0 || queues[0] == "":
		return ""
	case len(queues) == 1:
		return "{queue=" + strconv.Quote(queues[0]) + "}"
	}
	patterns := make([]string, len(queues))
	for i, name := range queues {
		patterns[i] = regexp.QuoteMeta(name)
	}
	return "{queue=~" + strconv.Quote(strings.Join(patterns, "|")) + "}"
}

// quoteYAML returns its joined arguments as a YAML string, in single quotes if it can.
func quoteYAML(parts ...string) string {
	text := strings.Join(parts, "")
	if !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return "'" + strings.ReplaceAll(text, "'", "''") + "'"
	}
	return strconv.Quote(text) // YAML has Go's escapes
}

// indentYAMLBlock indents all lines of an expression but the first, for a YAML block. A selector is
// always one line of printable characters.
func indentYAMLBlock(spaces int, expression string) string {
	return strings.ReplaceAll(expression, "\n", "\n"+strings.Repeat(" ", spaces))
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// objectName returns a DNS label that leaves room for the prefix of KEDA's autoscaler, "keda-hpa-".
func objectName(name string) string {
	const maxLength = 54
	name = notInName.ReplaceAllString(strings.ToLower(name), "-")
	return cmp.Or(strings.Trim(name[:min(len(name), maxLength)], "-"), "consumer")
}
