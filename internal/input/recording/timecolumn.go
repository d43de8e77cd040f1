package recording

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
	"spillway/internal/secret"
)

var plainNumber = regexp.MustCompile(`^[\d.,]+([eE][-+]?\d+)?$`)

// timePart is the part of a time that a column holds.
type timePart int

const (
	noTime     timePart = iota // or a plain number
	dayPart                    // dates alone, or at midnight
	clockPart                  // times of day
	wholeTimes                 // dates with other times
)

func (p timePart) hasDate() bool { return p == dayPart || p == wholeTimes }

func (l *layout) timePartOf(data []textfile.Row, column int) timePart {
	isStamp := func(text string) bool {
		date, _ := splitDate(text)
		return !isDay(text) && (dateAlone.MatchString(date) || isDate(text))
	}
	isClock := func(text string) bool { return isTimeOfDay(dayZero.ReplaceAllString(text, "")) }
	isDuration := isAttribute(l.name(column)) || hasKeyword(l.name(column), []string{"elapsed"})
	switch days, stamps := countCells(data, column, isDay), countCells(data, column, isStamp); {
	case 2*days > len(data) && stamps == 0:
		return dayPart
	case 2*countCells(data, column, isClock) > len(data) && !isDuration:
		return clockPart
	case 2*(days+stamps) > len(data):
		return wholeTimes
	default:
		return noTime
	}
}

// chooseTimes selects the column of the times, and that of their dates if they lack one.
func (l *layout) chooseTimes(data []textfile.Row) error {
	l.parts = make([]timePart, l.width)
	for i := range l.parts {
		l.parts[i] = l.timePartOf(data, i)
	}

	l.column = l.stated.timeColumn
	l.dateColumn = l.stated.dateColumn
	if l.column == noColumn {
		if err := l.chooseTimeColumn(data); err != nil {
			return err
		}
	}
	if l.dateColumn != noColumn {
		return nil
	}
	return l.chooseDateColumn(&data[0])
}

// chooseTimeColumn takes the column of the highest rank. Among equals it asks, unless they are plain numbers and only
// the first may be times.
func (l *layout) chooseTimeColumn(data []textfile.Row) error {
	ranks := make([]int, l.width)
	for i := range ranks {
		ranks[i] = l.timeRank(data, i)
	}
	best := slices.Max(ranks)
	l.column = slices.Index(ranks, best)

	isNamedOtherwise := best == 0 && l.width > 1 && hasKeyword(l.name(l.column), slices.Concat(idWords, countWords))
	isDoubtful := isNamedOtherwise || (best == 0 && l.column > 0 && !hasEpochs(data, l.column))
	var answers []string
	for i, rank := range ranks {
		if rank == best && (isDoubtful || l.competes(data, i)) && len(answers) < maxOffers {
			answers = append(answers, stating(i, "time"))
		}
	}

	doubt := &textfile.PositionError{Line: data[0].Line, Cell: l.describeColumn(l.column), Err: ErrWhichColumn}
	switch {
	case isNamedOtherwise:
		return ask(doubt, never, answers...)
	case len(answers) > 1:
		return ask(doubt, ifAllAgree, answers...)
	default:
		return nil
	}
}

// competes reports whether a column may hold the times as well as the chosen one. Rising numbers do not, beside Unix times.
func (l *layout) competes(data []textfile.Row, column int) bool {
	return column == l.column || l.parts[column] != noTime || hasEpochs(data, column) || (isIncreasing(data, column) && !hasEpochs(data, l.column))
}

// timeRank is higher for a column that is more likely to hold the times, and 0 if nothing suggests that. The name "time"
// counts most, then dates, and then other names.
func (l *layout) timeRank(data []textfile.Row, column int) (rank int) {
	name := l.name(column)
	isText := l.parts[column] == noTime && !isTimeName(name) && countCells(data, column, plainNumber.MatchString) == 0
	if isText || column == l.stated.valueColumn || column == l.stated.dateColumn {
		return -1
	}

	all := secret.NameWords(name)
	for _, sign := range []struct {
		applies bool
		weight  int
	}{
		{len(all) > 0 && all[0] == "time" && (len(all) == 1 || unitOf(name) != nil), 16},
		{l.parts[column] == wholeTimes, 12},
		{l.parts[column] == clockPart, 8},
		{l.parts[column] == clockPart && l.findNamedDate(column) != noColumn, 8},
		{isTimeName(name) && hasEpochs(data, column), 8},
		{namedInterval(name) > 0, 8},
		{isTimeName(name), 4},
		{l.parts[column] == dayPart, 2},
		{isArrivalName(name), 1},
	} {
		if sign.applies {
			rank += sign.weight
		}
	}
	return rank
}

// chooseDateColumn finds the dates for the times: those named like them, or the only ones. If either column has whole
// times, those alone are a second reading.
func (l *layout) chooseDateColumn(first *textfile.Row) error {
	named := l.findNamedDate(l.column)
	var dates []int
	for i, part := range l.parts {
		isDate := part.hasDate() && (named == noColumn || i == named)
		completesClock := l.parts[l.column] == clockPart
		contradictsTimes := l.parts[l.column] == wholeTimes && i == named && l.stated.timeColumn == noColumn
		if isDate && (completesClock || contradictsTimes) {
			dates = append(dates, i)
		}
	}
	if len(dates) == 0 {
		return nil
	}

	var answers []string
	for _, column := range []int{l.column, dates[0]} {
		if l.parts[column] == wholeTimes && l.stated.timeColumn == noColumn {
			answers = append(answers, stating(column, "time"))
		}
	}
	for _, column := range dates[:min(len(dates), maxOffers)] {
		answers = append(answers, stating(l.column, "time")+stating(column, "date"))
	}
	l.dateColumn = dates[0]
	if len(answers) == 1 {
		return nil
	}
	return ask(first.At(l.column, fmt.Errorf("is its date that of %s?", l.describeColumn(dates[0]))), ifAllAgree, answers...)
}

// findNamedDate returns the dates that belong to a column as order_date does to order_time, or else noColumn.
func (l *layout) findNamedDate(clock int) int {
	subject := func(column int) []string {
		return slices.DeleteFunc(secret.NameWords(l.name(column)), func(word string) bool {
			return slices.Contains(strings.Fields("date day datetime timestamp time of"), word)
		})
	}
	for i, part := range l.parts {
		if i != clock && part.hasDate() && hasKeyword(l.name(clock), []string{"time"}) && slices.Equal(subject(i), subject(clock)) {
			return i
		}
	}
	return noColumn
}

// isArrivalName reports whether a name cannot be that of a duration or a later event, unlike "elapsed" or "updated_at".
func isArrivalName(name string) bool {
	all := secret.NameWords(name)
	if unitOf(name) != nil {
		all = all[:len(all)-1]
	}
	return len(all) > 0 && !slices.ContainsFunc(all, func(word string) bool { return !slices.Contains(arrivalWords, word) })
}

func hasEpochs(data []textfile.Row, column int) bool {
	_, isEpoch := epochUnit(cell(data[0].Cells, column))
	return isEpoch
}

// isIncreasing reports whether a column holds non-decreasing numbers, over enough rows to rule out chance.
func isIncreasing(data []textfile.Row, column int) bool {
	var first, previous instant
	for i, row := range data {
		number, err := parseSeconds(cell(row.Cells, column), 0)
		if err != nil || number.since(previous) < 0 {
			return false
		}
		previous = number
		if i == 0 {
			first = number
		}
	}
	return len(data) > 2 && previous != first
}
