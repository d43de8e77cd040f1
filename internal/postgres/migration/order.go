package migration

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Patterns for the file names of migrations. Flyway's prefixes are V (versioned), U (undo), B
// (baseline) and R (repeatable). The optional eight hex digits are a checksum, which may be added
// to the name when a single file is copied into a run's directory.
var (
	flywayName        = regexp.MustCompile(`^(?:([VUB])(\d+(?:[._]\d+)*)(?:__.*)?|(R)__(.*))\.sql$`)
	flywayCallback    = regexp.MustCompile(`^((?:before|after)(?:Each)?Migrate|afterMigrateApplied|afterVersioned|beforeRepeatables)(?:__.*)?\.sql$`)
	golangMigrateName = regexp.MustCompile(`^(\d+)_.*\.(up|down)(?:-[0-9a-f]{8})?\.sql$`)
	gooseName         = regexp.MustCompile(`^(\d+)_.*\.sql$`)
	numberedName      = regexp.MustCompile(`^(\d+).*\.sql$`)
	downName          = regexp.MustCompile(`^U\d[\d._]*__|(?:^|\.)down(?:-[0-9a-f]{8})?\.sql$`)
)

func toolByName(name string) tool {
	switch {
	case flywayName.MatchString(name):
		return flyway
	case golangMigrateName.MatchString(name):
		return golangMigrate
	default:
		return plain
	}
}

func isDownFile(name string) bool { return downName.MatchString(name) }

// isPerMigrationCallback reports whether a file is a Flyway callback that runs before or after every
// migration, and so occurs several times in the order.
func isPerMigrationCallback(name string) bool {
	return strings.Contains(path.Base(name), "EachMigrate")
}

// order returns the files that a tool applies, in its order. names must be sorted, and may be
// modified.
func order(t tool, names []string) ([]string, error) {
	names = slices.DeleteFunc(names, func(name string) bool { return isDownFile(path.Base(name)) })
	switch t {
	case flyway:
		return flywayOrder(names)
	case goose:
		return byVersion(numbered(names, gooseName))
	case golangMigrate:
		return byVersion(numbered(names, golangMigrateName))
	case dbmate: // applies files in order of name, so 10_ comes before 2_
		versions := numbered(names, numberedName)
		return namesOf(versions), checkUnique(slices.SortedStableFunc(slices.Values(versions), compareVersions))
	default:
		return names, cmp.Or(checkNoUndo(names), checkUnambiguous(numbered(names, numberedName)))
	}
}

// versioned is a file with the parts of its version, as digits without leading zeros.
type versioned struct {
	name    string
	version []string
}

func newVersioned(name, version string) versioned {
	parts := strings.Split(strings.ReplaceAll(version, "_", "."), ".")
	for i := range parts {
		parts[i] = strings.TrimLeft(parts[i], "0")
	}
	for len(parts) > 0 && parts[len(parts)-1] == "" { // 1.0 is 1
		parts = parts[:len(parts)-1]
	}
	return versioned{name, parts}
}

func compareVersions(a, b versioned) int {
	return slices.CompareFunc(a.version, b.version, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
}

// numbered returns the names that match a pattern, whose first group is the version.
func numbered(names []string, pattern *regexp.Regexp) (versions []versioned) {
	for _, name := range names {
		if m := pattern.FindStringSubmatch(name); m != nil {
			versions = append(versions, newVersioned(name, m[1]))
		}
	}
	return versions
}

func namesOf(versions []versioned) (names []string) {
	for _, v := range versions {
		names = append(names, v.name)
	}
	return names
}

func byVersion(versions []versioned) ([]string, error) {
	slices.SortStableFunc(versions, compareVersions)
	return namesOf(versions), checkUnique(versions)
}

func checkUnique(sorted []versioned) error {
	for i := 1; i < len(sorted); i++ {
		if compareVersions(sorted[i-1], sorted[i]) == 0 {
			return fmt.Errorf("%s and %s have the same version; renumber one, or name the directory that holds only one of them", sorted[i-1].name, sorted[i].name)
		}
	}
	return nil
}

// checkUnambiguous refuses plain files whose order by name is not their order by number: tools
// differ in which they use.
func checkUnambiguous(byName []versioned) error {
	for i := 1; i < len(byName); i++ {
		if compareVersions(byName[i-1], byName[i]) > 0 {
			return fmt.Errorf("%s comes before %s by name, and after it by number; pad the numbers with zeros, or list the files in setup.sql", byName[i-1].name, byName[i].name)
		}
	}
	return nil
}

// undoMarks are the parts of a file name that mark a Down file in other tools and conventions, each
// paired with what the matching Up file has in its place.
var undoMarks = [][2]string{
	{"_down.sql", "_up.sql"}, {"-down.sql", "-up.sql"}, {"_down.sql", ".sql"}, {".undo.", ".do."}, {".rollback.sql", ".sql"}, {"_rollback.sql", ".sql"},
}

// checkNoUndo rejects a sorted list of plain files in which one would undo another.
func checkNoUndo(names []string) error {
	for _, name := range names {
		for _, mark := range undoMarks {
			up := strings.Replace(name, mark[0], mark[1], 1)
			if _, found := slices.BinarySearch(names, up); found && up != name {
				return fmt.Errorf("%s seems to undo %s; list the files that are to run in setup.sql, or run the tool with setup.command", name, up)
			}
		}
	}
	return nil
}

// flywayOrder returns the latest baseline migration, the versioned ones after it, then the
// repeatable ones by description, with the callbacks between them.
func flywayOrder(names []string) ([]string, error) {
	var versions, baselines []versioned
	var repeatable []string
	callbacks := map[string][]string{}
	for _, name := range names {
		if m := flywayCallback.FindStringSubmatch(path.Base(name)); m != nil {
			callbacks[m[1]] = append(callbacks[m[1]], name)
		}
		switch m := flywayName.FindStringSubmatch(path.Base(name)); {
		case m == nil:
		case m[1] == "V":
			versions = append(versions, newVersioned(name, m[2]))
		case m[1] == "B":
			baselines = append(baselines, newVersioned(name, m[2]))
		case m[3] == "R":
			repeatable = append(repeatable, name)
		}
	}
	if len(baselines) > 0 {
		latest := slices.MaxFunc(baselines, compareVersions)
		versions = append(slices.DeleteFunc(versions, func(v versioned) bool { return compareVersions(v, latest) <= 0 }), latest)
	}
	ordered, err := byVersion(versions)
	if err != nil || len(ordered)+len(repeatable) == 0 {
		return nil, err
	}
	slices.SortStableFunc(repeatable, func(a, b string) int { return cmp.Compare(description(a), description(b)) })
	withCallbacks := func(migrations []string) (sequence []string) {
		for _, name := range migrations {
			sequence = append(append(append(sequence, callbacks["beforeEachMigrate"]...), name), callbacks["afterEachMigrate"]...)
		}
		return sequence
	}
	return slices.Concat(callbacks["beforeMigrate"], withCallbacks(ordered), callbacks["afterVersioned"], callbacks["beforeRepeatables"], withCallbacks(repeatable),
		callbacks["afterMigrateApplied"], callbacks["afterMigrate"]), nil
}

// description returns the text by which Flyway sorts repeatable migrations.
func description(name string) string {
	return strings.ReplaceAll(strings.TrimSuffix(path.Base(name), ".sql"), "_", " ")
}
