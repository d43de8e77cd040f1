package result

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file gives a run one piece of advice: the simulated change, or else that of one rule.

// maxEffects limits the figures that the advice names as its effect. The page has all. Those that get worse are never omitted.
const maxEffects = 2

// sameFigure is the share by which a prediction may differ from the run, and still be no change.
const sameFigure = 0.1

// TakeAdvice stores the outcome of a simulation, and makes Bottleneck hold the run's one piece of advice. A simulated
// answer also replaces the advice for each class and queue. With nil, nothing changes.
func (r *Result) TakeAdvice(a *Advice) {
	if a == nil || r.Bottleneck == nil {
		return
	}
	r.Advice = a
	if a.NotSimulated != "" {
		r.Bottleneck = r.withRuleAdvice(a.NotSimulated)
		return
	}

	text := a.Text()
	for _, b := range r.advisedBottlenecks() {
		b.Advice = text
		b.Set = []string{}
		if a.Change != nil {
			b.Set = slices.Clone(a.Change.Set)
		}
	}
}

// advisedBottlenecks returns that of the run, and those of the classes and queues whose messages waited.
func (r *Result) advisedBottlenecks() []*Bottleneck {
	var parts []*Bottleneck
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

	hasNotWaited := func(b *Bottleneck) bool { return b == nil || b.Name == BottleneckNone }
	return append(slices.DeleteFunc(parts, hasNotWaited), r.Bottleneck)
}

// BottleneckToMend returns the bottleneck of the run with the one piece of advice that every format shows, or nil.
func (r *Result) BottleneckToMend() *Bottleneck {
	if r.Bottleneck == nil || r.Advice != nil {
		return r.Bottleneck
	}
	return r.withRuleAdvice("")
}

// withRuleAdvice returns a copy of Bottleneck with the advice of one rule. whyNotSimulated may be "".
func (r *Result) withRuleAdvice(whyNotSimulated string) *Bottleneck {
	b := *r.Bottleneck
	if name := r.classToMend(); name != "" {
		class := r.Classes[name].Bottleneck
		b.Advice = "For " + name + ": " + lowerFirst(class.Advice)
		b.Set = class.Set
	}

	builtinWorkersFailed := r.Verdict == Fail && r.Service == nil
	switch {
	case b.Advice == "" && whyNotSimulated != "" && builtinWorkersFailed:
		b.Advice = "None: " + whyNotSimulated + "."
	case len(b.Set) > 0 && r.Service != nil: // the reason is always the same
		b.Advice += " Not simulated."
	case len(b.Set) > 0:
		b.Advice += " " + Joined(": ", "Not simulated", whyNotSimulated) + "."
	}
	return &b
}

// classToMend returns the delayed class whose advice comes before that of the run, or "". A class that has missed no
// threshold is advised only if nothing else is, and if its advice cannot cost the run a threshold.
func (r *Result) classToMend() string {
	if r.HasKnownMistake() && len(r.Bottleneck.Set) > 0 {
		return ""
	}
	for _, name := range r.DelayedClasses() {
		class := r.Classes[name].Bottleneck
		isUsable := class.Advice != "" && (len(class.Set) > 0 || len(r.Bottleneck.Set) == 0)
		isOnlyAdvice := r.Bottleneck.Advice == "" && len(r.Thresholds) == 0
		if isUsable && (isOnlyAdvice || ClassMissed(name, r.Thresholds)) {
			return name
		}
	}
	return ""
}

// HasKnownMistake reports whether a finding has diagnosed a mistake, whose fix comes before any other advice.
func (r *Result) HasKnownMistake() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool {
		isSimulated := f.Code == CodeConsumerTimeout && r.Service == nil
		return IsDiagnosis(f.Code) && !isSimulated
	})
}

// SimulatedChange returns the change that a simulation has found, or nil.
func (r *Result) SimulatedChange() *Change {
	if r.Advice == nil {
		return nil
	}
	return r.Advice.Change
}

// Text returns the change, its effect, its price and the alternative, as sentences. It is "" without a change.
func (a *Advice) Text() string {
	if a.Change == nil {
		return ""
	}

	sentences := []string{a.Change.Text + ".", a.Change.effectText(), a.Change.priceText()}
	if len(a.Unpredicted) > 0 {
		sentences = append(sentences, "Not predicted: "+strings.Join(a.Unpredicted, ", ")+".")
	}
	if a.Alternative != nil {
		sentences = append(sentences, a.alternativeText())
	}
	return Joined(" ", sentences...)
}

func (c *Change) effectText() string {
	effects := c.figureTexts(false)
	if len(effects) == 0 {
		return ""
	}
	return Capitalised(strings.Join(effects[:min(len(effects), maxEffects)], ", and ")) + "."
}

// priceText says what gets worse, and what the servers have yet to show.
func (c *Change) priceText() (text string) {
	if worse := c.figureTexts(true); len(worse) > 0 {
		text = "But " + strings.Join(worse, ", and ") + "."
	}
	if c.NeedsRate != nil {
		text = Joined(" ", text, "It needs "+NumberText(*c.NeedsRate)+" msg/s of the servers, more than this run showed.")
	}
	return text
}

// alternativeText has the alternative's value of the first figure of the change, and what it makes worse.
func (a *Advice) alternativeText() string {
	text := "Or: " + lowerFirst(a.Alternative.Text)
	for _, f := range a.Alternative.Figures {
		if len(a.Change.Figures) > 0 && f.Path == a.Change.Figures[0].Path && f.Predicted != nil {
			text += ", for " + f.PredictedText()
		}
	}
	if worse := a.Alternative.figureTexts(true); len(worse) > 0 {
		text += ", but " + strings.Join(worse, ", and ")
	}
	return text + "."
}

// figureTexts returns a clause for each predicted figure that gets worse, or for each other one.
func (c *Change) figureTexts(isWorse bool) (texts []string) {
	lastVerb := ""
	for _, f := range c.Figures {
		if f.IsWorse != isWorse || f.Predicted == nil {
			continue
		}

		verb, values := f.movement()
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
func (c *Change) improvesParking() bool {
	return c != nil && slices.ContainsFunc(c.Figures, func(f AdvisedFigure) bool {
		_, path := SplitClass(f.Path)
		return strings.HasPrefix(path, "messages.parked") && f.Predicted != nil && *f.Predicted < (1-sameFigure)*OrZero(f.Measured)
	})
}

// movement says where a predicted figure goes, as in "fall" and "from 3.11 s to about 50 ms".
func (f AdvisedFigure) movement() (verb, values string) {
	switch {
	case f.Measured == nil:
		return "be", f.PredictedText()
	case math.Abs(*f.Predicted-*f.Measured) <= sameFigure**f.Measured:
		return "stay", "at " + f.PredictedText()
	case *f.Predicted > *f.Measured:
		verb = "rise"
	default:
		verb = "fall"
	}
	return verb, "from " + ValueText(f.Path, *f.Measured) + " to " + f.PredictedText()
}

// FigureName names a figure within a sentence, as in "the p99 of ingest".
func FigureName(path string) string {
	class, measure := SplitClass(path)
	if statistic, isLatency := strings.CutPrefix(measure, "latency_seconds.sojourn."); isLatency && strings.HasPrefix(statistic, "p") {
		return Joined(" of ", "the "+statistic, class)
	}
	return "the " + lowerFirst(NameOf(path))
}

var trailingZeros = regexp.MustCompile(`(?:(\.\d*[1-9])|\.)0+\b`)

// PredictedText returns the prediction with two significant digits, which is all that a simulation can claim.
func (f AdvisedFigure) PredictedText() string {
	switch {
	case f.Predicted == nil:
		return "unknown"
	case *f.Predicted == 0:
		return ValueText(f.Path, 0)
	}

	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(*f.Predicted, 'g', 2, 64), 64) // it parses its own output
	return "about " + trailingZeros.ReplaceAllString(ValueText(f.Path, rounded), "$1")
}

func lowerFirst(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if second, _ := utf8.DecodeRuneInString(text[size:]); size == 0 || unicode.IsUpper(second) { // an abbreviation
		return text
	}
	return string(unicode.ToLower(first)) + text[size:]
}
