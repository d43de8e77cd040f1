package doctor

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/result"
)

// runSchemaPrefix starts the name of every schema and database of a run.
const runSchemaPrefix = "spillway_"

// runIDPattern matches the run id (see experiment.NewRunID) after the prefix of a virtual host or schema. Other
// names with the same prefix are not leftovers. A database has an underscore for the hyphen.
var runIDPattern = regexp.MustCompile(`^(\d{8}t\d{6})[-_][0-9a-f]{4}$`)

// minLeftoverAge is the age from which a run without connections counts as finished. A younger run
// may still be starting: the broker takes up to 5 s to list a new connection, and a run connects
// well within the rest of the minute.
const minLeftoverAge = time.Minute

// leftovers are the resources that finished runs left on the servers.
type leftovers struct {
	atBroker  []admin.Leftover
	schemas   []string
	databases []string // databases of runs with a user's service
}

// findLeftovers lists the leftovers on the reachable servers. Set forRemoval if they will be deleted:
// it then waits until the broker has reported all its clients, so that nothing in use is listed.
// With onlyRun, the user says that this run has ended, which the broker may not show for minutes.
func (d *diagnosis) findLeftovers(ctx context.Context, forRemoval bool, onlyRun string) (leftovers, error) {
	old := func(id string) bool { return isOldRun(id, time.Now()) }
	if onlyRun != "" {
		old = func(id string) bool { return strings.ReplaceAll(id, "_", "-") == onlyRun }
	}

	var found leftovers
	var err error
	switch {
	case d.broker == nil:
	case onlyRun != "" && len(d.broker.Planned(onlyRun)) > 0:
		found.atBroker = []admin.Leftover{{Resource: d.broker.Planned(onlyRun)[0], Label: "scope"}}
	case onlyRun != "" || !d.hasFailed("broker"):
		found.atBroker, err = d.broker.Leftovers(ctx, old, forRemoval && onlyRun == "")
	}
	if err != nil || d.db == nil {
		return found, err
	}

	schemas, schemasErr := d.db.Leftovers(ctx, runSchemaPrefix)
	databases, databasesErr := d.db.LeftoverDatabases(ctx, runSchemaPrefix)
	isSpared := func(name string) bool { return !old(strings.TrimPrefix(name, runSchemaPrefix)) }
	found.schemas = slices.DeleteFunc(schemas, isSpared)
	found.databases = slices.DeleteFunc(databases, isSpared)
	return found, errors.Join(schemasErr, databasesErr)
}

// hasFailed reports whether a required check of the area has failed.
func (d *diagnosis) hasFailed(area string) bool {
	return slices.ContainsFunc(d.checks, func(c Check) bool { return c.Area == area && c.Condition == Missing })
}

// isOldRun reports whether name is the id of a run that started at least minLeftoverAge ago.
func isOldRun(name string, now time.Time) bool {
	parts := runIDPattern.FindStringSubmatch(name)
	if parts == nil {
		return false
	}
	started, err := time.Parse("20060102t150405", parts[1])
	return err == nil && now.Sub(started) >= minLeftoverAge
}

// remove deletes the leftovers, continuing after errors.
func (l leftovers) remove(ctx context.Context, d *diagnosis) error {
	var problems []error
	for _, leftover := range l.atBroker {
		problems = append(problems, d.broker.Delete(ctx, leftover.Resource))
	}
	for _, schema := range l.schemas {
		problems = append(problems, d.db.DropLeftover(ctx, schema))
	}
	for _, name := range l.databases {
		problems = append(problems, d.db.DropDatabase(ctx, name))
	}
	return errors.Join(problems...)
}

// asCheck returns doctor's line for the leftovers. removed says that they were just deleted.
func (l leftovers) asCheck(removed bool) Check {
	c := Check{Area: "servers", Name: "leftovers", Condition: OK, Detail: "none"}
	names := map[string][]string{}
	var kinds []string
	for _, leftover := range l.atBroker {
		if len(names[leftover.Label]) == 0 {
			kinds = append(kinds, leftover.Label)
		}
		names[leftover.Label] = append(names[leftover.Label], leftover.String())
	}
	names["schema"] = l.schemas
	names["database"] = l.databases
	var lists []string
	for _, kind := range append(kinds, "schema", "database") {
		if n := len(names[kind]); n > 0 {
			lists = append(lists, result.Plural(n, kind)+": "+strings.Join(names[kind], ", "))
		}
	}
	if len(lists) == 0 {
		return c
	}
	c.Detail = strings.Join(lists, "; ")
	if removed {
		c.Detail = "removed " + c.Detail
		return c
	}
	c.Condition = Note
	c.Fix = "spillway doctor --clean removes them"
	return c
}
