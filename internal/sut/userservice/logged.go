package userservice

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"spillway/internal/result"
	"spillway/internal/sut/process"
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

func (u *System) databaseError() (l process.Logged) {
	u.readDatabaseLog(func(log io.Reader) {
		_, _ = io.CopyN(io.Discard, log, u.setUpLogged) // after an error, nothing is left to quote
		l = process.DatabaseError(log, u.databaseName(), u.secrets.RedactForeign)
	})
	return l
}

// skipSetUpErrors leaves what PostgreSQL has logged so far out of later quotations. Call it after a step of the
// set-up has succeeded: a migration tool probes for its tables, and expects the errors.
func (u *System) skipSetUpErrors() {
	u.readDatabaseLog(func(log io.Reader) {
		u.setUpLogged, _ = io.Copy(io.Discard, log) // after an error, less is skipped
	})
}

// readDatabaseLog calls read with what PostgreSQL has logged during the run, if that is available.
func (u *System) readDatabaseLog(read func(log io.Reader)) {
	if !u.OwnDatabase || !u.Profile.Service.UsesDatabase() {
		return
	}
	if log, err := u.DatabaseLog(); err == nil {
		defer log.Close()
		read(log)
	}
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
