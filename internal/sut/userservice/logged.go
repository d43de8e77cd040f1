package userservice

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/validate"
	"spillway/internal/validate/diagnosis"
)

// logs quotes what the service and PostgreSQL have logged.
type logs struct {
	*sut.Env

	dir         string // has the logs of the service's processes
	dbName      string // of the run's own database, or "" if it has none
	secrets     *secret.Set
	setUpLogged int64 // bytes of PostgreSQL's log that belong to the set-up
}

// loggedErrors returns the most frequent errors of the service and of PostgreSQL so far.
func (lg *logs) loggedErrors() (all []validate.LoggedError) {
	add := func(who string, l process.Logged, constraint bool) {
		if l.Count > 0 {
			all = append(all, validate.LoggedError{Quote: l.Quote(who), Count: int64(l.Count), Constraint: constraint})
		}
	}
	if !lg.Plan.InUse { // the run has neither the log nor the database to itself
		add("the service", process.LoggedError(lg.dir), false)
		l := lg.databaseError()
		add("PostgreSQL", l, violatedConstraint.MatchString(l.Text))
	}
	return all
}

// quoteLastException records the exception that may have stalled the service, unless it is the most frequent one.
func (lg *logs) quoteLastException(f *validate.Findings) {
	if text := process.LastException(lg.dir); text != "" && !lg.Plan.InUse {
		f.Info(result.CodeLoggedError, "the last exception of the service: %s", text)
	}
}

// violatedConstraint matches PostgreSQL's messages for the errors of class 23, which its log has without their code.
var violatedConstraint = regexp.MustCompile(`violates (?:unique|foreign key|check|not-null|exclusion) constraint`)

func (lg *logs) databaseError() (l process.Logged) {
	lg.readDatabaseLog(func(log io.Reader) {
		_, _ = io.CopyN(io.Discard, log, lg.setUpLogged) // after an error, nothing is left to quote
		l = process.DatabaseError(log, lg.dbName, lg.secrets.RedactForeign)
	})
	return l
}

// skipSetUpErrors leaves what PostgreSQL has logged so far out of later quotations. Call it after a step of the
// set-up has succeeded: a migration tool probes for its tables, and expects the errors.
func (lg *logs) skipSetUpErrors() {
	lg.readDatabaseLog(func(log io.Reader) {
		lg.setUpLogged, _ = io.Copy(io.Discard, log) // after an error, less is skipped
	})
}

// readDatabaseLog calls read with what PostgreSQL has logged during the run, if that is available.
func (lg *logs) readDatabaseLog(read func(log io.Reader)) {
	if !lg.OwnDatabase || !lg.Profile.Service.UsesDatabase() {
		return
	}
	if log, err := lg.DatabaseLog(); err == nil {
		defer log.Close()
		read(log)
	}
}

// explainStart adds what was logged to the error of a service that did not become ready.
func (lg *logs) explainStart(err error) error {
	mayClash := errors.Is(err, process.ErrExitedEarly) && lg.Profile.Service.Count > 1 && !logsOtherCause(lg.dir)
	if mayClash {
		err = fmt.Errorf("%w; %s", err, diagnosis.InstanceClashFix)
	}

	if failed, ok := errors.AsType[process.NotReadyError](err); ok {
		if text := lg.quoteFailedStart(failed.Log); text != "" {
			return fmt.Errorf("%w\n%s", err, text)
		}
	}
	return err
}

// quoteFailedStart returns lines with the frequent errors and the end of a log. The error has its last words already.
func (lg *logs) quoteFailedStart(log string) string {
	var lines []string
	if l := process.LoggedError(lg.dir); l.Count > 1 {
		lines = append(lines, l.Quote("the service"))
	}
	lines = append(lines, lg.databaseError().Quote("PostgreSQL"))
	if end := process.LogEnd(log); strings.Contains(end, "\n") {
		lines = append(lines, "the end of its output:\n"+end)
	}
	return result.Joined("\n", lines...)
}

// redact masks the cookies and tokens that the service has logged before the run knew them.
func (lg *logs) redact() {
	if !lg.Profile.SendsRequests() || lg.Profile.Request.Login.URL == "" {
		return
	}
	logs, _ := fs.Glob(os.DirFS(lg.dir), process.Logs) // the pattern is valid
	for _, name := range logs {
		if err := lg.secrets.RedactFile(filepath.Join(lg.dir, name)); err != nil {
			lg.Logf("%v", err)
		}
	}
}
