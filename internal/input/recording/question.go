package recording

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"spillway/internal/input/textfile"
)

// settling says when a question need not be asked.
type settling int

const (
	never          settling = iota // the file may hold no traffic, or the choices are not all that it may mean
	ifAllAgree                     // a choice that does not fit may be the true one, in a file with a defect
	ifFittingAgree                 // a choice that does not fit is disproved
	ifOneFits                      // and the others differ in more than their figures
)

// QuestionError is the error for a file that does not prove how it is to be read.
type QuestionError struct {
	Choices []Choice

	cause    error
	answers  []string // each completes the statement with which the file was read
	settling settling
}

// Choice is one way to read a file.
type Choice struct {
	Statement string
	Figures   Figures // unless Err is set
	Err       error   // why there are no figures
}

var errPipe = errors.New("a pipe cannot be read again")

func ask(cause error, settling settling, answers ...string) error {
	return &QuestionError{cause: cause, answers: answers, settling: settling}
}

// Unwrap returns the doubt, without the choices.
func (q *QuestionError) Unwrap() error { return q.cause }

// Error returns the doubt, and a line for each choice.
func (q *QuestionError) Error() string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, c := range q.Choices {
		if c.Err != nil {
			fmt.Fprintf(table, "\n  %s\tno figures: %v", c.Statement, FirstProblem(c.Err))
		} else {
			fmt.Fprintf(table, "\n  %s\t%v", c.Statement, c.Figures)
		}
	}
	_ = table.Flush() // a Builder does not fail
	return fmt.Sprintf("%v\nTo answer, end the file's name with one of these:%s", q.cause, &text)
}

// source is a file that is read once for each choice.
type source struct {
	from        io.Reader
	maxBytes    int64
	maxArrivals int
	maxSpan     time.Duration
	isReplay    bool // only arrivals are of use
}

// read reads the file as stated. If that leaves a question, it tries each answer, and asks unless they settle it.
func (s *source) read(statement string) (Traffic, error) {
	traffic, err := s.readOnce(statement)
	if errors.Is(err, textfile.ErrAmbiguousNumber) || errors.Is(err, textfile.ErrAmbiguousSeparator) {
		err = ask(FirstProblem(err), never, ":decimal=point", ":decimal=comma")
	}
	q, isOpen := errors.AsType[*QuestionError](err)
	if !isOpen {
		return traffic, err
	}

	var fitting []Choice
	for _, answer := range q.answers {
		other, err := s.readAgain(statement + answer)
		if further, isOpen := errors.AsType[*QuestionError](err); isOpen {
			q.addFurther(further)
			continue
		}

		choice := Choice{Statement: statement + answer, Err: err}
		if err == nil {
			choice.Figures = other.Figures()
			fitting = append(fitting, choice)
			traffic = cmp.Or(traffic, other)
		}
		q.Choices = append(q.Choices, choice)
	}

	if !q.isSettledBy(fitting) {
		return Traffic{}, q.orCommonError()
	}
	traffic.addNotes(fmt.Sprintf("it is read as with %s, since no other reading fits and differs by more than a tenth", fitting[0].Statement))
	return traffic, nil
}

func (s *source) readAgain(statement string) (Traffic, error) {
	if seeker, canSeek := s.from.(io.Seeker); canSeek {
		if _, err := seeker.Seek(0, io.SeekStart); err == nil {
			return s.read(statement)
		}
	}
	return Traffic{}, errPipe
}

// addFurther takes over the choices of the question that an answer leads to. If no answer can be disproved yet, that
// question is the one that matters.
func (q *QuestionError) addFurther(further *QuestionError) {
	q.Choices = append(q.Choices, further.Choices...)
	if q.settling >= ifFittingAgree {
		q.cause = further.cause
	}
}

func (q *QuestionError) isSettledBy(fitting []Choice) bool {
	differs := func(c Choice) bool { return !c.Figures.agreeWith(fitting[0].Figures) }
	switch q.settling {
	case ifAllAgree:
		return len(fitting) == len(q.Choices) && !slices.ContainsFunc(fitting, differs)
	case ifFittingAgree:
		return len(fitting) > 0 && !slices.ContainsFunc(fitting, differs)
	default:
		return q.settling == ifOneFits && len(fitting) == 1
	}
}

// orCommonError returns the error that all of several choices have, since no answer would help; or else q.
func (q *QuestionError) orCommonError() error {
	first := q.Choices[0].Err
	differs := func(c Choice) bool { return c.Err == nil || c.Err.Error() != first.Error() }
	if len(q.Choices) == 1 || first == nil || errors.Is(first, errPipe) || slices.ContainsFunc(q.Choices, differs) {
		return q
	}
	return first
}
