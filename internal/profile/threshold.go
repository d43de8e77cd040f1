package profile

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// ErrThreshold is wrapped by every error of ParseThreshold.
var ErrThreshold = errors.New("is not a threshold")

// thresholdExamples says what a threshold looks like, for error messages.
const thresholdExamples = "want a measure, an operator (< <= > >= =) and a limit, such as p99<1s, lost=0 or retry_storm.outcome=recovered"

// Threshold is a condition on one number or string in a result.
type Threshold struct {
	Path  string  // dotted path in result.json
	Op    string  // "<", "<=", ">", ">=" or "=="
	Value float64 // durations are in seconds
	Word  string  // expected string, with "=="; "" for a numeric threshold
	Text  string  // as written, but with the full path, and == for =

	// InProduction means that an upper limit holds for the time with the full retry delays. A short name implies it.
	InProduction bool
}

var (
	thresholdShape = regexp.MustCompile(`^([^<>=]*)(<=|>=|==|<|>|=)([^<>=]*)$`)
	pathShape      = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$`)
	// wordShape requires four letters or more, to exclude inf and nan, which could be numbers.
	wordShape = regexp.MustCompile(`^[a-z]{4,32}$`)
)

// ParseThreshold parses a threshold such as "p99<1s" or "rates.applied_per_second>=1000". Spaces around the
// operator are ignored. Its errors wrap ErrThreshold.
func ParseThreshold(text string) (Threshold, error) {
	parts := thresholdShape.FindStringSubmatch(text)
	if len(parts) == 0 || !pathShape.MatchString(strings.TrimSpace(parts[1])) {
		return Threshold{}, fmt.Errorf("%s %w; %s", quoteShort(text), ErrThreshold, thresholdExamples)
	}

	name := strings.TrimSpace(parts[1])
	t := Threshold{Path: ExpandPath(name), Op: parts[2]}
	if t.Op == "=" {
		t.Op = "=="
	}
	t.Text = strings.Replace(parts[1], name, t.Path, 1) + t.Op + parts[3]
	if measured := strings.TrimSuffix(t.Path, inProduction); t.IsUpperLimit() && scaledPath.MatchString(measured) {
		t.InProduction = measured != name
		t.Path = measured
	}

	limit := t.limitText()
	if t.Op == "==" && wordShape.MatchString(limit) {
		t.Word = limit
		return t, nil
	}
	var err error
	if t.Value, err = parseLimit(t.Path, limit); err != nil {
		return Threshold{}, fmt.Errorf("%s %w: %w", quoteShort(text), ErrThreshold, err)
	}
	return t, nil
}

// AsMeasured returns the threshold for the measured time, also in a shortened run.
func (t Threshold) AsMeasured() Threshold {
	t.InProduction = false
	t.Text = strings.Replace(t.Text, t.Path+inProduction, t.Path, 1)
	return t
}

// TextIn returns the text for the thresholds of p. If that is shortened, it has the path of a time in production.
func (t Threshold) TextIn(p *Profile) string {
	if isShortened := p.Topology.TimeScale > 0 && p.Topology.TimeScale < 1; !isShortened || !t.InProduction {
		return t.Text
	}
	return strings.Replace(t.AsMeasured().Text, t.Path, t.Path+inProduction, 1)
}

// limitText returns the limit as it is written.
func (t Threshold) limitText() string {
	return strings.TrimSpace(t.Text[strings.LastIndexAny(t.Text, "<>=")+1:])
}

// parseLimit parses the limit of the measure at path. Released profiles may limit any measure by a duration.
func parseLimit(path, text string) (float64, error) {
	if x, isPlain := parseNumber(text); isPlain {
		return x, nil
	}
	if d, isDuration := ParseDuration(text); isDuration {
		return d.Seconds(), nil
	}
	if x, err := Fraction.Parse(text); err == nil && !strings.Contains(path, ".") {
		return x, nil // no such path is a number, and that is the error to report
	}
	if IsTime(path) {
		return 0, fmt.Errorf("%s is not %s", quoteShort(text), DurationExamples)
	}
	return quantityAt(path).Parse(text)
}

// IsTime reports whether the number at a path of result.json is in seconds.
func IsTime(path string) bool {
	_, path = splitOwner(path)
	return strings.Contains(path, "_seconds") && !strings.HasSuffix(path, ".count") && !strings.HasSuffix(path, ".messages")
}

// fractionPath matches the paths of result.json whose numbers are fractions.
var fractionPath = regexp.MustCompile(`_ratio$|share|unfinished_growth$|^utilization\.(admission|broker_blocked|broker_flow|` +
	`confirm_window|database|dependency_slots|handlers|main_thread|pool|pool_wait|prefetch|relay|retries)$`)

// quantityAt returns what a number of result.json measures, unless it is a time.
func quantityAt(path string) Quantity {
	switch _, path = splitOwner(path); {
	case strings.Contains(path, "_bytes"):
		return Bytes
	case strings.HasSuffix(path, "_per_second"):
		return Rate
	case fractionPath.MatchString(path):
		return Fraction
	default:
		return Count
	}
}

// Warning says why a limit probably means something else than it was meant to, or returns "".
func (t Threshold) Warning() string {
	limit := t.limitText()
	_, isPlain := parseNumber(limit)
	_, isDuration := ParseDuration(limit)
	switch _, path := splitOwner(t.Path); {
	case IsTime(path) && strings.HasPrefix(path, "latency_seconds."):
		return millisecondsWarning(limit)
	case !IsTime(path) && isDuration && !isPlain:
		return fmt.Sprintf("%s is a duration, so the limit is %s; %s takes %s", limit, plainNumber(t.Value), ShortPath(t.Path), quantityAt(path).Examples())
	default:
		return ""
	}
}

// expandThresholds gives the valid thresholds in the list at path their full paths, and notes their warnings.
func (d *decoder) expandThresholds(texts []string, path string, p *Profile) {
	for i, text := range texts {
		t, err := ParseThreshold(text)
		if err != nil {
			continue
		}
		texts[i] = t.TextIn(p)
		if itemPath := join(path, strconv.Itoa(i)); t.Warning() != "" {
			d.warnings = append(d.warnings, d.positions[itemPath].problem(itemPath, t.Warning()).String())
		}
	}
}

// IsUpperLimit reports whether the operator is < or <=.
func (t Threshold) IsUpperLimit() bool { return strings.HasPrefix(t.Op, "<") }

// Holds applies the operator to a number. NaN meets none. Only result.Judge decides an objective.
func (t Threshold) Holds(observed float64) bool {
	switch t.Op {
	case "<":
		return observed < t.Value
	case "<=":
		return observed <= t.Value
	case ">":
		return observed > t.Value
	case ">=":
		return observed >= t.Value
	case "==":
		return observed == t.Value
	default:
		return false
	}
}

// ParsedThresholds returns the profile's thresholds. It returns no error, because Parse has
// validated them.
func (p *Profile) ParsedThresholds() []Threshold {
	out := make([]Threshold, 0, len(p.Thresholds))
	for _, text := range p.Thresholds {
		if t, err := ParseThreshold(text); err == nil {
			out = append(out, t)
		}
	}
	return out
}
