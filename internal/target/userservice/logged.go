package userservice

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"spillway/internal/result"
	"spillway/internal/target/process"
	"spillway/internal/validate"
)

// This file quotes what the service and PostgreSQL have logged.

// loggedErrors returns the most frequent errors of the service and of PostgreSQL so far.
func (u *System) loggedErrors() (all []validate.LoggedError) {
	add := func(who string, l process.Logged, constraint bool) {
		if l.Count > 0 {
			all = append(all, validate.LoggedError{Quote: l.Quote(who), Count: int64(l.Count), Constraint: constraint})
		}
	}
	if !u.Plan.InUse { // the run has neither the log nor the database to itself
		add("the service", process.LoggedError(u.logDir), false)
		l := u.databaseError()
		add("PostgreSQL", l, violatedConstraint.MatchString(l.Text))
	}
	return all
}

// quoteLastException records the exception that may have stalled the service, unless it is the most frequent one.
func (u *System) quoteLastException(f *validate.Findings) {
	if text := process.LastException(u.logDir); text != "" && !u.Plan.InUse {
		f.Info(result.CodeLoggedError, "the last exception of the service: %s", text)
	}
}

// violatedConstraint matches PostgreSQL's messages for the errors of class 23, which its log has without their code.
var violatedConstraint = regexp.MustCompile(`violates (?:unique|foreign key|check|not-null|exclusion) constraint`)

func (u *System) databaseError() process.Logged {
	if !u.OwnDatabase || !u.Profile.Service.UsesDatabase() {
		return process.Logged{}
	}
	log, err := u.DatabaseLog()
	if err != nil {
		return process.Logged{}
	}
	defer log.Close()
	return process.DatabaseError(log, u.databaseName(), u.secrets.RedactForeign)
}

// explainStart adds what was logged to the error of a service that did not become ready.
func (u *System) explainStart(err error) error {
	if failed, ok := errors.AsType[process.NotReadyError](err); ok {
		if text := u.quoteFailedStart(failed.Log); text != "" {
			return fmt.Errorf("%w\n%s", err, text)
		}
	}
	return err
}

// quoteFailedStart returns lines with the frequent errors and the end of a log. The error has its last words already.
func (u *System) quoteFailedStart(log string) string {
	var lines []string
	if l := process.LoggedError(u.logDir); l.Count > 1 {
		lines = append(lines, l.Quote("the service"))
	}
	lines = append(lines, u.databaseError().Quote("PostgreSQL"))
	if end := process.LogEnd(log); strings.Contains(end, "\n") {
		lines = append(lines, "the end of its output:\n"+end)
	}
	return result.Joined("\n", lines...)
}

// aboutBroker matches an error that a wrong address or a missing queue may have caused.
var aboutBroker = regexp.MustCompile(`(?i)amqp|rabbit|broker|queue|exchange|5672|connect|refused|dial|host|resolve|address|ENOTFOUND|gaierror`)

// crashedByItself reports whether the service has exited with an error that has nothing to do with the broker.
func crashedByItself(err error, logDir string) bool {
	l := process.LoggedError(logDir)
	return errors.Is(err, process.ErrExitedEarly) && l.Count > 0 && !aboutBroker.MatchString(l.Text)
}
