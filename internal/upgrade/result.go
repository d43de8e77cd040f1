// Package upgrade opens the result of a run, whichever release wrote it. It is apart from package result
// because the checks that early releases did not store must be made again, by package validate.
package upgrade

import (
	"spillway/internal/result"
	"spillway/internal/validate"
)

// ReadResult reads a result.json, given its path or its directory. It returns result.ErrSchema for a file
// that is no result, or has another schema version.
func ReadResult(path string) (*result.Result, error) { return result.ReadWith(path, validate.CheckRun) }

// ReadWithoutProfile is like ReadResult, for a list of thousands of runs.
func ReadWithoutProfile(path string) (*result.Result, result.Settings, error) {
	return result.ReadWithoutProfile(path, validate.CheckRun)
}
