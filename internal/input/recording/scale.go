package recording

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// scaleWords are the words that multiply the values of a column, in lower case. A factor of 0 is asked about.
var scaleWords = map[string]float64{
	"hundred": 1e2, "thousand": 1e3, "tsd": 1e3, "kilo": 1e3,
	"million": 1e6, "mil": 1e6, "mio": 1e6, "mln": 1e6, "mega": 1e6, "billion": 1e9, "bn": 1e9, "giga": 1e9,
	"ten": 0, "dozen": 0, "lakh": 0, "crore": 0, "trillion": 0, "milli": 0, "mm": 0, "mn": 0, "ki": 0, "mi": 0, "m": 0, "g": 0,
}

// powerOfTen matches the spellings of 1,000, 10,000 and so on.
const powerOfTen = `(?:10{0,2}(?:[ ,.'’_\x{a0}\x{202f}]?000)+|1(?:\.0)?[eE]\+?0?(?:[3-9]|1[0-9])|10 ?(?:(?:\^|\*\*) ?[3-9]|[³⁴⁵⁶⁷⁸⁹]))`

var (
	// labelSet matches the labels of a metric, which are part of its name.
	labelSet = regexp.MustCompile(`\{.*\}`)
	// timesPower matches a factor such as "x1000".
	timesPower = regexp.MustCompile(`(?:^|[^\pL\pN])[xX×] ?(` + powerOfTen + `)(?:$|[^\pL\pN])`)
	// barePower matches a power of ten that may multiply, divide or name the values, such as "1000", "10k" or "'000s".
	barePower = regexp.MustCompile(`(?:^|[^\pN.,])(` + powerOfTen + `|10{0,2} ?[kKM]\b|0(?:00,?0)*00)(?:$|[^\pN])`)
	// prefixedUnit matches a unit with a prefix, such as "kreq".
	prefixedUnit = regexp.MustCompile(`^(\pL|(?i:kilo|mega|giga|milli|ki|mi))(?i:req|request|msg|message|event|order|job|op|[mqrt]ps|rpm)s?$`)
	// unprefixedWords only look like such a unit.
	unprefixedWords = regexp.MustCompile(`^(?i:freq|iop|hop|pop|top|border)s?$`)
	// scaledQuantity matches a scale that belongs to a number or to a ratio, as in "10 thousand" and "per million".
	scaledQuantity = regexp.MustCompile(`(?i)(?:\b10{0,2} ?|/ ?|\bper )(?:k\b|thousand|million|billion)`)
	anyCasePeriod  = regexp.MustCompile(`(?i)` + perPeriod.String())
	wordStart      = regexp.MustCompile(`(\p{Ll})(\p{Lu})`)
	word           = regexp.MustCompile(`[\pL\pN]+`)
)

// scaleOf returns the factor that a column's name or a unit gives its values, such as 1000 for "kreq/s", or else 1. It asks
// about anything that only may be a scale. Other numbers belong to the name, as in "HTTP 200 req/s".
func scaleOf(name string) (float64, error) {
	ask := func(about string) (float64, error) {
		return 0, fmt.Errorf("does %q in %.80q scale the values? name it msg/s or msg/min, and add (x1000) or the like if it does", about, name)
	}
	rest := labelSet.ReplaceAllString(promFunction.ReplaceAllString(name, " "), " ")
	rest = anyCasePeriod.ReplaceAllString(strings.ReplaceAll(wordStart.ReplaceAllString(rest, "$1 $2"), "_per_", " per "), " ")
	var found []string
	scale := 1.0
	for _, times := range timesPower.FindAllStringSubmatch(rest, -1) {
		found = append(found, times[1])
		scale = parsePower(times[1])
	}
	rest = timesPower.ReplaceAllString(rest, " ")
	if power := barePower.FindStringSubmatch(rest); power != nil {
		return ask(power[1])
	}
	if quantity := scaledQuantity.FindString(rest); quantity != "" {
		return ask(quantity)
	}
	all := word.FindAllString(rest, -1)
	for i, w := range all {
		const wordsOfUnit = 2 // as in "k req"
		if factor, isScale := scaleOfWord(w, i == 0 || i >= len(all)-wordsOfUnit); isScale {
			found = append(found, w)
			scale = factor
		}
	}
	if scale == 0 || len(found) > 1 {
		return ask(strings.Join(found, " "))
	}
	return scale, nil
}

// scaleOfWord returns the factor of a word that is or may be a scale, or 0 if that is not clear. A single letter is clear
// only beside the unit, or at the start of the name.
func scaleOfWord(w string, isBesideUnit bool) (factor float64, isScale bool) {
	isPrefix := false
	if parts := prefixedUnit.FindStringSubmatch(w); parts != nil && !unprefixedWords.MatchString(w) {
		w = parts[1]
		isPrefix = true
	}
	if factor, isLetter := multipliers[w]; isLetter {
		if !isPrefix && !isBesideUnit {
			return 0, true
		}
		return factor, true
	}
	factor, isScale = scaleWords[strings.ToLower(w)]
	if singular, isPlural := strings.CutSuffix(strings.ToLower(w), "s"); isPlural && len(singular) > len("mn") {
		factor, isScale = scaleWords[singular]
	}
	return factor, isScale || isPrefix
}

// parsePower returns the value of a match of powerOfTen.
func parsePower(text string) float64 {
	const superscripts = "⁰¹²³⁴⁵⁶⁷⁸⁹"
	runes := []rune(text)
	last := runes[len(runes)-1]
	if exponent := slices.Index([]rune(superscripts), last); exponent >= 0 {
		return math.Pow10(exponent)
	}
	if strings.ContainsAny(text, "^*") {
		return math.Pow10(int(last - '0'))
	}
	if strings.ContainsAny(text, "eE") {
		power, _ := strconv.ParseFloat(text, 64) // the pattern has checked it
		return power
	}
	return math.Pow10(strings.Count(text, "0"))
}

// scale returns the factor of the series' name or of the unit in its cells, or the question that they leave open.
func (f *intervalsFile) scale() (float64, error) {
	ofName, nameErr := scaleOf(f.name(f.valueColumn))
	ofCells, cellsErr := scaleOf(f.valueUnit)
	if err := cmp.Or(nameErr, cellsErr); err != nil {
		return 0, err
	}
	hasMultiplier := func(s sample) bool {
		parts := valuePattern.FindStringSubmatch(s.valueText)
		return len(parts) > 2 && parts[2] != ""
	}
	if ofName > 1 && (ofCells > 1 || slices.ContainsFunc(f.samples, hasMultiplier)) {
		return 0, fmt.Errorf("do both the name and the cells of %s scale its values? remove one of the scales", f.seriesName)
	}
	return ofName * ofCells, nil
}
