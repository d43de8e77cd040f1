package target

import (
	"errors"
	"fmt"
	"slices"

	"spillway/internal/input/address"
)

// ErrEnvironment marks errors that prevent a run from starting although the profile is valid: a
// server that is unreachable or too old, a failed login or missing permission, an unwritable
// results directory, or a fault that this machine cannot inject.
var ErrEnvironment = errors.New("environment")

// environmentError matches ErrEnvironment without adding to the message, which is written for the
// user.
type environmentError struct{ error }

func (e environmentError) Unwrap() []error { return []error{ErrEnvironment, e.error} }

// Errorf returns an error that wraps ErrEnvironment.
func Errorf(format string, args ...any) error {
	return environmentError{fmt.Errorf(format, args...)}
}

// CheckHosts returns an error for the first host that is neither loopback nor in allowed. The error
// wraps ErrEnvironment.
func CheckHosts(hosts, allowed []string) error {
	for _, host := range hosts {
		if !address.IsLoopback(host) && !slices.Contains(allowed, host) {
			return Errorf("host %q is not on this machine, and a load test can take down a shared server; "+
				"pass --allow-host %s to confirm", host, host)
		}
	}
	return nil
}
