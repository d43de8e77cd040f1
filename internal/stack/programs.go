package stack

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/stack/debian"
)

// requirement lists the package and programs that a service needs.
type requirement struct {
	depends  string   // Debian's package, with the oldest version that is accepted
	programs []string // names of the executables
}

// java is Debian's headless JRE. A versioned package would be 40 MB smaller, but no Debian release
// keeps one for long.
var java = requirement{"default-jre-headless (>= 2:1.17)", []string{"java"}}

// requirements holds each service's requirement. It avoids packages with a version in their name,
// because Debian testing has only one major version at a time.
var requirements = map[string]requirement{
	RabbitMQ:   {"rabbitmq-server (>= 4.3)", []string{"rabbitmq-server", "erl", "epmd"}},
	PostgreSQL: {"postgresql (>= 18)", []string{"postgres", "initdb"}},
	Prometheus: {"prometheus (>= 3)", []string{"prometheus"}},
	JetStream:  {"nats-server (>= 2.12)", []string{"nats-server"}},
	Kafka:      java,
	SQS:        java,
}

// newestTested holds the newest version of each server that the tests have run on. Kafka and
// ElasticMQ are absent, because their versions are pinned.
var newestTested = []struct {
	service, product string
	major, minor     int
}{
	{RabbitMQ, "RabbitMQ", 4, 3},
	{PostgreSQL, "PostgreSQL", 18, anyMinor},
	{Prometheus, "Prometheus", 3, 5},
	{JetStream, "NATS", 2, 15},
}

// anyMinor is for a server whose minor releases only fix bugs.
const anyMinor = math.MaxInt - 1

// Warnings reports servers that are older than required or newer than those tested, and missing host
// time zone data, which Debian's PostgreSQL reads.
func Warnings(versions map[string]string) (warnings []string) {
	if v := versions[RabbitMQ]; v != "" && !atLeast(v, 4, 3) {
		warnings = append(warnings, "RabbitMQ "+v+" is older than 4.3 and has no delayed-retry strategy")
	}
	if v := versions[PostgreSQL]; v != "" && !atLeast(v, 18, 0) {
		warnings = append(warnings, "PostgreSQL "+v+" is older than 18")
	}
	for _, tested := range newestTested {
		switch v := versions[tested.service]; {
		case atLeast(v, tested.major+1, 0):
			warnings = append(warnings, fmt.Sprintf("%s %s is newer than %d, the last major version that this spillway was tested with; "+
				"if a run fails for no clear reason, update spillway, or use %[1]s %[3]d with --source host", tested.product, v, tested.major))
		case atLeast(v, tested.major, tested.minor+1):
			warnings = append(warnings, fmt.Sprintf("%s %s is newer than %d.%d, the last version that this spillway was tested with",
				tested.product, v, tested.major, tested.minor))
		}
	}
	if versions[PostgreSQL] != "" && !exists(zoneinfo) {
		warnings = append(warnings, zoneinfo+" is missing, so PostgreSQL may refuse a service that sets a time zone: install tzdata")
	}
	return warnings
}

// zoneinfo is a file that exists if the host has time zone data.
const zoneinfo = "/usr/share/zoneinfo/UTC"

func printWarnings(o Options, versions map[string]string) {
	for _, warning := range Warnings(versions) {
		fmt.Fprintf(o.progress(), "warning: %s\n", warning)
	}
}

// atLeast reports whether a version such as "3.5.3+ds1" is major.minor or later.
func atLeast(version string, major, minor int) bool {
	var have [2]int
	_, _ = fmt.Sscanf(version, "%d.%d", &have[0], &have[1]) // missing parts stay 0
	return slices.Compare(have[:], []int{major, minor}) >= 0
}

// programs maps program names to absolute paths, and the names from jarDirName to directories of jars.
type programs map[string]string

// find adds the programs of a service, each from the first directory of the search path that has
// it. It returns the name of the first missing program, or "".
func (p programs) find(service string, path []string) (missing string) {
	dirs := programDirs(path)
	for _, name := range requirements[service].programs {
		i := slices.IndexFunc(dirs, func(dir string) bool {
			info, err := os.Stat(filepath.Join(dir, name))
			return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
		})
		if i < 0 {
			return name
		}
		p[name] = filepath.Join(dirs[i], name)
	}
	return ""
}

// programDirs expands each directory of a PATH with the sibling directories in which packages keep
// servers. RabbitMQ's come first, because the script that Debian and conda-forge put on PATH is a
// wrapper for the system service.
func programDirs(path []string) (dirs []string) {
	for _, dir := range path {
		if !filepath.IsAbs(dir) { // a server runs in another directory
			continue
		}
		siblings := func(pattern string) []string { // the latest version first
			found := debian.Glob(filepath.Dir(filepath.Clean(dir)), pattern)
			slices.SortFunc(found, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(b, a)) })
			return found
		}
		dirs = slices.Concat(dirs, siblings("lib/rabbitmq/*bin"), siblings("lib/erlang/erts-*/bin"), []string{dir},
			siblings("lib/postgresql/*/bin"), siblings("lib/jvm/default-java/bin"), siblings("sbin"))
	}
	return dirs
}

// Program returns the path of the server program that a stack would start for a service, for
// callers that run it with other settings. promtool is in the same directory as prometheus. Program
// installs nothing.
func Program(source Source, root, service string) (string, error) {
	l, err := locate(Options{Services: []string{service}, Source: source, Root: root})
	if err != nil {
		return "", err
	}
	if l.needsInstall() {
		return "", ErrNoServers
	}
	return l.programs[requirements[service].programs[0]], nil
}
