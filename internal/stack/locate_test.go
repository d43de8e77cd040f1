package stack

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/stack/debian"
	"spillway/internal/testutil/must"
)

// tree creates empty files below a directory.
func tree(t *testing.T, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, f := range files {
		path := filepath.Join(dir, f)
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must.Do(t, os.WriteFile(path, nil, 0o755))
	}
	return dir
}

// serversTree is the tree of a root that rootWith returns.
const serversTree = debian.Suite + "-servers"

// rootWith returns a root with one tree, which has empty files.
func rootWith(t *testing.T, files ...string) string {
	t.Helper()
	root := t.TempDir()
	must.Do(t, os.Rename(tree(t, files...), filepath.Join(root, serversTree)))
	return root
}

const (
	rabbitScript = "usr/lib/rabbitmq/bin/rabbitmq-server"
	erlang       = "usr/lib/erlang/erts-17.1/bin/"
	jvm          = "usr/lib/jvm/default-java/bin/java"
)

func TestLocate_namedRootNeedsServers(t *testing.T) {
	t.Parallel()
	dir := rootWith(t, rabbitScript, erlang+"erl", erlang+"epmd", "usr/bin/prometheus")
	jar := jarsParent + "/" + jarDirName(Kafka) + "/kafka.jar"
	for _, row := range []struct {
		root     string
		services []string
		want     string // suffix of the error; "" for none
	}{
		{dir, nil, "has no postgres"},
		{dir, []string{RabbitMQ, Prometheus}, ""},
		{dir, []string{RabbitMQ, JetStream}, "has no jetstream"},
		{filepath.Join(dir, "absent"), nil, "is not a directory"},
		{filepath.Join(dir, serversTree, "usr/bin/prometheus"), nil, "is not a directory"},
		{"/", nil, "--source host"},
		{rootWith(t, "usr/sbin/nats-server"), []string{JetStream}, ""},
		{tree(t, "usr/sbin/nats-server"), []string{JetStream}, "has no jetstream"}, // an installed system is no root
		{rootWith(t, jvm, jar), []string{Kafka}, ""},
		{tree(t, "forky-kafka/"+jvm, "forky-kafka-4/"+jar), []string{Kafka}, ""},
		{rootWith(t, jvm), []string{Kafka}, "has no kafka"},
		{rootWith(t, "usr/bin/sh", jar), []string{Kafka}, "has no kafka"},
	} {
		err := Options{Root: row.root, Services: row.services}.CheckRoot()
		if (err == nil) != (row.want == "") || (err != nil && (!errors.Is(err, ErrNoRoot) || !strings.HasSuffix(err.Error(), row.want))) {
			t.Errorf("%v in %s: %v, want %q", row.services, row.root, err, row.want)
		}
	}
}

func TestProgramsOnPath(t *testing.T) {
	t.Parallel()
	dir := tree(t,
		"usr/sbin/rabbitmq-server", rabbitScript, "usr/bin/erl", "usr/bin/epmd",
		"usr/lib/postgresql/9/bin/postgres", "usr/lib/postgresql/18/bin/postgres", "usr/lib/postgresql/17/bin/postgres", "usr/lib/postgresql/18/bin/initdb",
		"conda/bin/rabbitmq-server", "conda/lib/rabbitmq/sbin/rabbitmq-server", "conda/bin/postgres", "conda/bin/initdb", "brew/sbin/rabbitmq-server")
	for _, row := range []struct{ name, path, service, program, want string }{
		{"Debian's wrapper is skipped", "usr/sbin:usr/bin", RabbitMQ, "rabbitmq-server", rabbitScript},
		{"conda-forge's wrapper is skipped", "conda/bin:usr/bin", RabbitMQ, "rabbitmq-server", "conda/lib/rabbitmq/sbin/rabbitmq-server"},
		{"Homebrew's sbin need not be on PATH", "brew/bin:usr/bin", RabbitMQ, "rabbitmq-server", "brew/sbin/rabbitmq-server"},
		{"the latest of Debian's majors is taken", "usr/bin", PostgreSQL, "postgres", "usr/lib/postgresql/18/bin/postgres"},
		{"the order of PATH counts", "conda/bin:usr/bin", PostgreSQL, "postgres", "conda/bin/postgres"},
	} {
		found, path := programs{}, filepath.SplitList(dir+"/"+strings.ReplaceAll(row.path, ":", ":"+dir+"/"))
		if missing := found.find(row.service, path); missing != "" || found[row.program] != filepath.Join(dir, row.want) {
			t.Errorf("%s: found %s and no %q, want %s", row.name, found[row.program], missing, row.want)
		}
	}
	if missing := (programs{}).find(RabbitMQ, []string{filepath.Join(dir, "conda/bin")}); missing != "erl" {
		t.Errorf("without Erlang %q is missing, want erl", missing)
	}
}

func TestClosedAbove(t *testing.T) {
	t.Parallel()
	home := tree(t, "open/program")
	must.Do(t, os.Chmod(home, 0o700))
	must.Do(t, os.Chmod(filepath.Join(home, "open"), 0o755))
	link := filepath.Join(t.TempDir(), "link")
	must.Do(t, os.Symlink(filepath.Join(home, "open"), link))
	stranger := account{uid: 1 << 20, gid: 1 << 20}
	for _, path := range []string{filepath.Join(home, "open/absent/deeper"), filepath.Join(link, "absent")} {
		if got := stranger.firstInaccessible(path); filepath.Base(got) != filepath.Base(home) {
			t.Errorf("%s is closed to a stranger at %q, want %s", path, got, home)
		}
		if got := processAccount().firstInaccessible(path); got != "" {
			t.Errorf("%s is closed to its owner at %s", path, got)
		}
	}
}

// TestDirectoriesUnderSudo is not parallel, because it sets environment variables. ID 1 is "daemon"
// everywhere.
func TestDirectoriesUnderSudo(t *testing.T) {
	t.Setenv("SUDO_UID", "1")
	t.Setenv("SUDO_GID", "1")
	t.Setenv("XDG_CACHE_HOME", "")
	wantCache := must.Get(ownCacheDir())(t) // the variables are ignored for a non-root user
	wantWork, wantOwner := wantCache, os.Geteuid()
	if os.Geteuid() == 0 {
		wantCache, wantWork, wantOwner = filepath.Join(must.Get(user.LookupId("1"))(t).HomeDir, ".cache/spillway"), sharedDir, 1
	}
	if cache, work := must.Get(CacheDir())(t), must.Get(WorkDir())(t); cache != wantCache || work != wantWork {
		t.Errorf("the socket is in %s and the servers in %s, want %s and %s", cache, work, wantCache, wantWork)
	}
	made := filepath.Join(t.TempDir(), "a/b")
	must.Do(t, makeDir(made, callerAccount()))
	if owner := must.Get(os.Stat(filepath.Dir(made)))(t).Sys().(*syscall.Stat_t).Uid; int(owner) != wantOwner {
		t.Errorf("a new cache belongs to %d, want %d", owner, wantOwner)
	}
}

func TestAddresses_Of(t *testing.T) {
	t.Parallel()
	cluster := Addresses{AMQP: "amqp://a", Management: "http://a", JetStream: "nats://c", Kafka: "kafka://d", SQS: "sqs+http://e", Nodes: []Node{
		{Service: "rabbitmq", AMQP: "amqp://a", Management: "http://a"}, {Service: "rabbitmq-2", AMQP: "amqp://b", Management: "http://b"},
	}}
	two := Addresses{AMQP: "amqp://a", Management: "http://a", JetStream: "nats://a", Nodes: []Node{
		{Service: "jetstream", JetStream: "nats://a"}, {Service: "jetstream-2", JetStream: "nats://b"},
	}}
	for _, row := range []struct {
		at                   Addresses
		service              string
		messages, management []string
	}{
		{cluster, RabbitMQ, []string{"amqp://a", "amqp://b"}, []string{"http://a", "http://b"}},
		{cluster, JetStream, []string{"nats://c"}, nil},
		{two, JetStream, []string{"nats://a", "nats://b"}, nil},
		{two, RabbitMQ, []string{"amqp://a"}, []string{"http://a"}},
		{cluster, Kafka, []string{"kafka://d"}, nil},
		{cluster, SQS, []string{"sqs+http://e"}, nil},
		{Addresses{AMQP: "amqp://a", Management: "http://a"}, RabbitMQ, []string{"amqp://a"}, []string{"http://a"}},
		{Addresses{AMQP: "amqp://a", Management: "http://a"}, JetStream, nil, nil},
		{Addresses{JetStream: "nats://c"}, RabbitMQ, nil, nil},
	} {
		if messages, management := row.at.BrokerURIs(row.service); !slices.Equal(messages, row.messages) || !slices.Equal(management, row.management) {
			t.Errorf("%s of %+v: %v and %v, want %v and %v", row.service, row.at, messages, management, row.messages, row.management)
		}
	}
}

func TestRedactedHidesEveryPassword(t *testing.T) {
	t.Parallel()
	got := Addresses{AMQP: "amqp://u:secret@h:1/", Management: "http://u:secret@h:2", JetStream: "nats://u:secret@h:7", Kafka: "kafka://u:secret@h:8", Postgres: "postgres://u:secret@h:3/d", Prometheus: "http://h:4",
		Nodes: []Node{{Service: "rabbitmq-2", AMQP: "amqp://u:secret@h:5/", Management: "http://u:secret@h:6", JetStream: "nats://u:secret@h:9"}}}.Redacted()
	want := Addresses{AMQP: "amqp://u:xxxxx@h:1/", Management: "http://u:xxxxx@h:2", JetStream: "nats://u:xxxxx@h:7", Kafka: "kafka://u:xxxxx@h:8", Postgres: "postgres://u:xxxxx@h:3/d", Prometheus: "http://h:4",
		Nodes: []Node{{Service: "rabbitmq-2", AMQP: "amqp://u:xxxxx@h:5/", Management: "http://u:xxxxx@h:6", JetStream: "nats://u:xxxxx@h:9"}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := redact("amqp://u:se%cret@h/"); got != "(hidden)" {
		t.Errorf("a broken URI is shown as %q", got)
	}
}

func TestNamedRoot_noFallback(t *testing.T) {
	t.Parallel()
	empty := t.TempDir()
	for _, row := range []struct {
		name   string
		source Source
		want   error
	}{
		{"by its name alone", SourceAuto, ErrNoRoot},
		{"with its source", SourceRoot, ErrNoRoot},
		{"but not where another source is asked for", SourceCompose, nil},
	} {
		o := Options{Root: empty, Source: row.source}
		if err := o.CheckRoot(); !errors.Is(err, row.want) {
			t.Errorf("%s: %v, want %v", row.name, err, row.want)
		}
		if row.want == nil {
			continue
		}
		if c, err := Pick(t.Context(), o); !errors.Is(err, row.want) {
			t.Errorf("%s: picked %v, %v; want %v", row.name, c, err, row.want)
		}
		if _, err := Choose(t.Context(), o); !errors.Is(err, row.want) {
			t.Errorf("%s: chosen with %v, want %v", row.name, err, row.want)
		}
		if all := Describe(t.Context(), o); !errors.Is(all[0].Err, ErrNoRoot) || !errors.Is(all[1].Err, errNotRequested) || !errors.Is(all[2].Err, errNotRequested) {
			t.Errorf("%s: described as %v, want none usable", row.name, all)
		}
	}
}

func TestWarningsAboutVersions(t *testing.T) {
	t.Parallel()
	const newer = "%s %s is newer than %d, the last major version that this spillway was tested with; " +
		"if a run fails for no clear reason, update spillway, or use %[1]s %[3]d with --source host"
	for want, versions := range map[string]map[string]string{
		"": {RabbitMQ: "4.3.10", PostgreSQL: "18.60", Prometheus: "2.34.0", JetStream: "2.15.1"},
		"RabbitMQ 4.10.0 is newer than 4.3, the last version that this spillway was tested with": {RabbitMQ: "4.10.0"},
		fmt.Sprintf(newer, "PostgreSQL", "19beta1", 18):                                          {PostgreSQL: "19beta1", Prometheus: "3.5.3+ds1"},
		fmt.Sprintf(newer, "RabbitMQ", "5.0.0", 4):                                               {RabbitMQ: "5.0.0"},
		"RabbitMQ 4.2.5 is older than 4.3 and has no delayed-retry strategy":                     {RabbitMQ: "4.2.5", PostgreSQL: "18.6"},
		"PostgreSQL 15.18 is older than 18":                                                      {PostgreSQL: "15.18"},
	} {
		warnings := slices.DeleteFunc(Warnings(versions), func(w string) bool { return strings.HasPrefix(w, zoneinfo) }) // this machine's
		if got := strings.Join(warnings, "; "); got != want {
			t.Errorf("of %v: %q, want %q", versions, got, want)
		}
	}
}

func TestLocate_withoutPrometheus(t *testing.T) {
	root := rootWith(t, rabbitScript, erlang+"erl", erlang+"epmd", "usr/bin/postgres", "usr/bin/initdb")
	t.Setenv("PATH", filepath.Join(root, serversTree, "usr/bin"))
	for _, row := range []struct {
		name   string
		o      Options
		usable bool
	}{
		{"a run on PATH", Options{Source: SourceHost, Services: DefaultServices(), OptionalPrometheus: true}, true},
		{"the default stack in a root", Options{Root: root}, true},
		{"it is named", Options{Source: SourceHost, Services: DefaultServices()}, false},
		{"it is named in a root", Options{Root: root, Services: []string{Prometheus}}, false},
		{"another server is missing too", Options{Source: SourceHost, Services: []string{JetStream, Prometheus}, OptionalPrometheus: true}, false},
	} {
		picked, err := Pick(t.Context(), row.o)
		if (err == nil) != row.usable || (row.usable && !strings.HasSuffix(picked.Detail, ", without Prometheus")) {
			t.Errorf("%s: %v, %v; want usable %v", row.name, picked, err, row.usable)
		}
	}
}
