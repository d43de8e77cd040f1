package describe

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// This file gives a run one piece of advice: the simulated change, or else that of one rule.

// TakeAdvice stores the outcome of a simulation, and makes Bottleneck hold the run's one piece of advice. A simulated
// answer also replaces the advice for each class and queue. With nil, nothing changes.
func TakeAdvice(r *result.Result, a *result.Advice) {
	if a == nil || r.Bottleneck == nil {
		return
	}
	r.Advice = a
	if a.NotSimulated != "" {
		r.Bottleneck = withRuleAdvice(r, a.NotSimulated)
		return
	}

	text := adviceText(a)
	for _, b := range advisedBottlenecks(r) {
		b.Advice = text
		b.Set = []string{}
		if a.Change != nil {
			b.Set = slices.Clone(a.Change.Set)
		}
	}
}

// advisedBottlenecks returns that of the run, and those of the classes and queues whose messages waited.
func advisedBottlenecks(r *result.Result) []*result.Bottleneck {
	var parts []*result.Bottleneck
	for _, c := range r.Classes {
		if c != nil {
			parts = append(parts, c.Bottleneck)
		}
	}
	for _, q := range r.Queues {
		if q != nil {
			parts = append(parts, q.Bottleneck)
		}
	}

	hasNotWaited := func(b *result.Bottleneck) bool { return b == nil || b.Name == result.BottleneckNone }
	return append(slices.DeleteFunc(parts, hasNotWaited), r.Bottleneck)
}

// BottleneckToMend returns the bottleneck of the run with the one piece of advice that every format shows, or nil.
func BottleneckToMend(r *result.Result) *result.Bottleneck {
	if r.Bottleneck == nil || r.Advice != nil {
		return r.Bottleneck
	}
	return withRuleAdvice(r, "")
}

// withRuleAdvice returns a copy of Bottleneck with the advice of one rule. whyNotSimulated may be "".
func withRuleAdvice(r *result.Result, whyNotSimulated string) *result.Bottleneck {
	b := *r.Bottleneck
	if name := classToMend(r); name != "" {
		class := r.Classes[name].Bottleneck
		b.Advice = "For " + name + ": " + result.LowerFirst(class.Advice)
		b.Set = class.Set
	}

	builtinWorkersFailed := r.Verdict == result.Fail && r.Service == nil
	switch {
	case b.Advice == "" && whyNotSimulated != "" && builtinWorkersFailed:
		b.Advice = "None: " + whyNotSimulated + "."
	case len(b.Set) > 0 && r.Service != nil: // the reason is always the same
		b.Advice += " Not simulated."
	case len(b.Set) > 0:
		b.Advice += " " + result.Joined(": ", "Not simulated", whyNotSimulated) + "."
	}
	return &b
}

// classToMend returns the delayed class whose advice comes before that of the run, or "". A class that has missed no
// threshold is advised only if nothing else is, and if its advice cannot cost the run a threshold.
func classToMend(r *result.Result) string {
	if r.HasKnownMistake() && len(r.Bottleneck.Set) > 0 {
		return ""
	}
	for _, name := range DelayedClasses(r) {
		class := r.Classes[name].Bottleneck
		isUsable := class.Advice != "" && (len(class.Set) > 0 || len(r.Bottleneck.Set) == 0)
		isOnlyAdvice := r.Bottleneck.Advice == "" && len(r.Thresholds) == 0
		if isUsable && (isOnlyAdvice || result.ClassMissed(name, r.Thresholds)) {
			return name
		}
	}
	return ""
}

// maxEffects limits the figures that the advice names as its effect. The page has all. Those that get worse are never omitted.
const maxEffects = 2

// sameFigure is the share by which a prediction may differ from the run, and still be no change.
const sameFigure = 0.1

// adviceText returns the change, its effect, its price and the alternative, as sentences. It is "" without a change.
func adviceText(a *result.Advice) string {
	if a.Change == nil {
		return ""
	}

	sentences := []string{a.Change.Text + ".", effectText(a.Change), priceText(a.Change)}
	if len(a.Unpredicted) > 0 {
		sentences = append(sentences, "Not predicted: "+strings.Join(a.Unpredicted, ", ")+".")
	}
	if a.Alternative != nil {
		sentences = append(sentences, alternativeText(a))
	}
	return result.Joined(" ", sentences...)
}

func effectText(c *result.Change) string {
	effects := figureTexts(c, false)
	if len(effects) == 0 {
		return ""
	}
	return result.Capitalised(strings.Join(effects[:min(len(effects), maxEffects)], ", and ")) + "."
}

// priceText says what gets worse, and what the servers have yet to show.
func priceText(c *result.Change) (text string) {
	if worse := figureTexts(c, true); len(worse) > 0 {
		text = "But " + strings.Join(worse, ", and ") + "."
	}
	if c.NeedsRate != nil {
		text = result.Joined(" ", text, "It needs "+result.NumberText(*c.NeedsRate)+" msg/s of the servers, more than this run showed.")
	}
	return text
}

// alternativeText has the alternative's value of the first figure of the change, and what it makes worse.
func alternativeText(a *result.Advice) string {
	text := "Or: " + result.LowerFirst(a.Alternative.Text)
	for _, f := range a.Alternative.Figures {
		if len(a.Change.Figures) > 0 && f.Path == a.Change.Figures[0].Path && f.Predicted != nil {
			text += ", for " + Predicted(f)
		}
	}
	if worse := figureTexts(a.Alternative, true); len(worse) > 0 {
		text += ", but " + strings.Join(worse, ", and ")
	}
	return text + "."
}

// figureTexts returns a clause for each predicted figure that gets worse, or for each other one.
func figureTexts(c *result.Change, isWorse bool) (texts []string) {
	lastVerb := ""
	for _, f := range c.Figures {
		if f.IsWorse != isWorse || f.Predicted == nil {
			continue
		}

		verb, values := movement(f)
		if verb == lastVerb {
			texts = append(texts, FigureName(f.Path)+" "+values)
		} else {
			texts = append(texts, FigureName(f.Path)+" should "+verb+" "+values)
		}
		lastVerb = verb
	}
	return texts
}

// improvesParking reports whether the change is meant to park fewer messages. c may be nil.
func improvesParking(c *result.Change) bool {
	return c != nil && slices.ContainsFunc(c.Figures, func(f result.AdvisedFigure) bool {
		_, path := result.SplitClass(f.Path)
		return strings.HasPrefix(path, "messages.parked") && f.Predicted != nil && *f.Predicted < (1-sameFigure)*result.OrZero(f.Measured)
	})
}

// movement says where a predicted figure goes, as in "fall" and "from 3.11 s to about 50 ms".
func movement(f result.AdvisedFigure) (verb, values string) {
	switch {
	case f.Measured == nil:
		return "be", Predicted(f)
	case math.Abs(*f.Predicted-*f.Measured) <= sameFigure**f.Measured:
		return "stay", "at " + Predicted(f)
	case *f.Predicted > *f.Measured:
		verb = "rise"
	default:
		verb = "fall"
	}
	return verb, "from " + result.ValueText(f.Path, *f.Measured) + " to " + Predicted(f)
}

// FigureName names a figure within a sentence, as in "the p99 of ingest".
func FigureName(path string) string {
	class, measure := result.SplitClass(path)
	if statistic, isLatency := strings.CutPrefix(measure, "latency_seconds.sojourn."); isLatency && strings.HasPrefix(statistic, "p") {
		return result.Joined(" of ", "the "+statistic, class)
	}
	return "the " + result.LowerFirst(result.NameOf(path))
}

var trailingZeros = regexp.MustCompile(`(?:(\.\d*[1-9])|\.)0+\b`)

// Predicted returns the prediction with two significant digits, which is all that a simulation can claim.
func Predicted(f result.AdvisedFigure) string {
	switch {
	case f.Predicted == nil:
		return "unknown"
	case *f.Predicted == 0:
		return result.ValueText(f.Path, 0)
	}

	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(*f.Predicted, 'g', 2, 64), 64) // it parses its own output
	return "about " + trailingZeros.ReplaceAllString(result.ValueText(f.Path, rounded), "$1")
}

// DelayedClasses returns the classes whose wait needs an explanation: those that missed a threshold, and then those that
// waited for other classes.
func DelayedClasses(r *result.Result) []string {
	var missed, others []string
	for _, name := range r.ClassNames() {
		switch c := r.Classes[name]; {
		case c == nil || c.Bottleneck == nil || c.Bottleneck.Name == result.BottleneckNone:
		case result.ClassMissed(name, r.Thresholds):
			missed = append(missed, name)
		case c.Bottleneck.Name != result.BottleneckOwnClass:
			others = append(others, name)
		}
	}
	return append(missed, others...)
}
