package userservice

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/secret"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/testutil/must"
)

func TestIsSpecific(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"ModuleNotFoundError: No module named 'amqpstorm'":                                  true,
		"psycopg.OperationalError: connection refused":                                      true,
		"python3: can't open file 'consumer.py': [Errno 2]":                                 true,
		"the licence has expired":                                                           true,
		"invalid arg 'x-consumer-timeout' for queue 'q' of queue type rabbit_classic_queue": true,
		"KeyError: 'AMQP_URL'":                                                              false,
		"dial tcp 127.0.0.1:5672: connection refused":                                       false,
		"AMQPConnectionError: no route; shutting down":                                      false,
		"nats: stream not found":                                                            false,
		"":                                                                                  false,
	} {
		if isSpecific(text) != want {
			t.Errorf("%q: want specific %v", text, want)
		}
	}
}

func TestDatabaseError_skipsSetUp(t *testing.T) {
	t.Parallel()
	log := "app@a ERROR:  relation \"migration_info\" does not exist\n"
	p := &profile.Profile{}
	p.Service.Env = map[string]string{"DATABASE_URL": "{{postgres}}"}
	u := &logs{dbName: "a", secrets: new(secret.Set), Env: &sut.Env{Profile: p, OwnDatabase: true}}
	u.DatabaseLog = func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(log)), nil }
	log += log
	u.skipSetUpErrors()
	log += "app@a ERROR:  deadlock detected\n"
	if got, want := u.databaseError().Quote("it"), "it logged once: deadlock detected"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestQuoteFailedStart_showsEndOfLog(t *testing.T) {
	t.Parallel()
	u := &logs{Env: &sut.Env{}, dir: t.TempDir()}
	log := filepath.Join(u.dir, "service-1.log")
	must.Do(t, os.WriteFile(log, []byte("Traceback:\npsycopg.errors.UniqueViolation: taken\nDETAIL:  Key (name)=(ann) already exists.\n  ^\n"), 0o600))
	const want = "the end of its output:\n  Traceback:\n  psycopg.errors.UniqueViolation: taken\n    ^"
	if got := u.quoteFailedStart(log); got != want || !crashedByItself(process.ErrExitedEarly, u.dir) {
		t.Errorf("got %s, want %s, and no advice on the broker", got, want)
	}
	must.Do(t, os.WriteFile(log, []byte("pika.exceptions.AMQPConnectionError: no route\n"), 0o600))
	if crashedByItself(process.ErrExitedEarly, u.dir) {
		t.Error("an error of the broker's client suppresses the advice on its address")
	}
}
