package cli

import (
	"errors"

	"spillway/internal/result"
)

const strictUsage = "exit with code 5 instead of 0 if a check could not be made"

// strictExit returns the exit status of a pass under --strict: nil if all checks were made.
func strictExit(checks result.Checks) error {
	names := checks.Unchecked()
	if len(names) == 0 {
		return nil
	}
	return &exitError{result.ExitInvalid, errors.New("--strict: " + result.NotCheckedClause(names))}
}
