// Package doctor checks whether this machine and the servers are ready for a run of a profile, and
// removes what finished runs have left on the servers.
package doctor

import (
	"context"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/run/serverset"
)

// Values of Check.Condition.
const (
	OK      = "ok"
	Missing = "missing" // required, so a run would not start
	Note    = "note"    // not ideal, but not required
)

// Check is one line of the doctor's report.
type Check struct {
	Area      string `json:"area"`
	Name      string `json:"name"`
	Condition string `json:"condition"`
	Detail    string `json:"detail"`
	Fix       string `json:"fix,omitempty"`
}

// requiredCheck returns a check of something that a run needs.
func requiredCheck(area, name string, ok bool, detail, fix string) Check {
	if ok {
		return Check{area, name, OK, detail, ""}
	}
	return Check{area, name, Missing, detail, fix}
}

// requiredIf downgrades a failed check to a note unless needed is true.
func (c Check) requiredIf(needed bool) Check {
	if c.Condition == Missing && !needed {
		c.Condition = Note
	}
	return c
}

// Options say what Examine checks.
type Options struct {
	Profile *profile.Profile
	Servers *serverset.Spec
	RunID   string // names the virtual host that the check of the limits creates
	Clean   bool   // remove the leftovers of finished runs
	OnlyRun string // the id of the run whose leftovers Clean removes, however recent; "" is all
}

// Examine runs all checks. If it only fails to remove a leftover, it returns the checks with the error.
// Errors have an exit code.
func Examine(ctx context.Context, o Options) ([]Check, error) {
	if o.OnlyRun != "" && (!o.Clean || !runIDPattern.MatchString(o.OnlyRun)) {
		return nil, exit.InvalidUsagef("--run needs --clean and the id of a run, such as 20261201t101500-1a2b")
	}

	d := &diagnosis{spec: o.Servers, profile: o.Profile, servers: o.Servers.External}
	defer d.close()
	if err := d.runChecks(ctx); err != nil {
		return nil, err
	}
	found, err := d.findLeftovers(ctx, o.Clean, o.OnlyRun)
	if err != nil {
		return nil, exit.Environment(err)
	}
	if o.Clean {
		err = found.remove(ctx, d)
	}
	d.checkBrokerLimits(ctx, o.RunID) // after the removal, which may make room
	check := found.asCheck(o.Clean && err == nil)
	if o.OnlyRun != "" && err == nil && Ready(d.checks) { // its scope is deleted without a look whether it exists
		check.Detail = "none of run " + o.OnlyRun + " remain on these servers"
	}
	d.addChecks(check)
	if err != nil {
		return d.checks, exit.Environment(err)
	}
	return d.checks, nil
}

// Ready reports whether no requirement is missing.
func Ready(checks []Check) bool {
	return !slices.ContainsFunc(checks, func(c Check) bool { return c.Condition == Missing })
}
