package process

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestLoggedError(t *testing.T) {
	t.Parallel()
	const duplicate = `UniqueViolation duplicate key value violates unique constraint "notes_pkey"`
	const notReady = "12:00:00 - INFO - Coordinator failed: NodeNotReadyError: coordinator-1\n"
	long := "ERROR " + strings.Repeat("it was given back, ", 6)
	const refused, background = "(psycopg2.OperationalError) Connection refused", "(Background on this error at: http://sqlalche.me/e/13/e3q8)"
	for log, want := range map[string]string{
		strings.Repeat(refused+"\n[SQL: select error from t]\n"+background+"\n", 3):                            "3 times: " + refused,
		"ERROR the pool is exhausted " + background + "\n":                                                     "once: ERROR the pool is exhausted",
		"Traceback (most recent call last):\n  get()\n_queue.Empty\nidle\n":                                    "once: _queue.Empty",
		"Traceback (most recent call last):\n  wait()\nKeyboardInterrupt\n":                                    "",
		"Traceback (most recent call last):\n  except KeyError as e:\nKeyError: 'tax'\nidle\n":                 "once: KeyError: 'tax'",
		"panic: assignment to entry in nil map\n\ngoroutine 7 [running]:\nmain.reserve()\n":                    "once: panic: assignment to entry in nil map",
		"a.ListenerException: it threw\n\tat a.B\nCaused by: java.lang.NullPointerException: no rate\r\n":      "once: java.lang.NullPointerException: no rate",
		"12:00 TypeError: order a1f has no sku\n12:01 TypeError: order 77c has no sku\nOSError: it is stopped": "2 times: TypeError: order a1f has no sku",
		"ERROR handler failed\nKeyError: 'tax'\nERROR handler failed\n":                                        "once: KeyError: 'tax'",
		strings.Repeat("OperationalError the connection is closed\n", 3828):                                    "3,828 times: OperationalError the connection is closed",
		strings.Repeat(duplicate+"\nDETAIL:  Key (id)=(ann) already exists.\n", 2):                             "2 times: " + duplicate,
		"2026/01/02 03:04:05 insert failed: pq: deadlock detected\n":                                           "once: insert failed: pq: deadlock detected",
		`{"level":"error","time":1,"msg":"store","error":"no \"sku\"","user":"ann"}`:                           `once: store: no "sku"`,
		`time=1 level=WARN msg="retrying" err="conn closed" user=ann`:                                          "once: retrying: conn closed",
		"psycopg.errors.NotNullViolation: null value Detail: Failing row contains (ann)":                       "once: psycopg.errors.NotNullViolation: null value",
		`ERROR cannot handle {"name": "ann"}`:                                                                  "once: ERROR cannot handle ...",
		"\x1b[31mERROR\x1b[0m \x1b]0;title\a<b>no</b>\a\x1bc\xff\u202e":                                        `once: ERROR <b>no</b>\a\x1bc\xff\u202e`,
		strings.Repeat("\x00", 1<<20) + "Error: in the middle\nError: x" + strings.Repeat("é", 900):            "once: Error: x" + strings.Repeat("é", 96) + "...",
		notReady + notReady + "12:00:01 - ERROR - Fatal error: no INFO field\n" + notReady:                     "once: - ERROR - Fatal error: no INFO field",
		notReady + "WARN TimeoutError: slow\nWARN TimeoutError: slow\nKeyError: 'INFO'\n":                      "once: KeyError: 'INFO'",
		notReady: "once: NodeNotReadyError: coordinator-1",
		long + "no sku\n" + long + "no price\n" + long + "no price\n":                           "2 times: " + long + "no price",
		"Caused by: java.lang.InterruptedException: sleep interrupted\n":                        "",
		"handled 5 messages, errors: 0\nok=5 failed=0 err=<nil> error=null\n5 done, 0 failed\n": "",
		"INFO declared the queue orders.failed\n" + `{"level":"info","msg":"no error"}`:         "",
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "service-1.log"), []byte(log), 0o644))
		must.Do(t, os.WriteFile(filepath.Join(dir, "service-setup.log"), []byte(strings.Repeat("Error: of a migration\n", 9)), 0o644))
		if got := strings.TrimPrefix(LoggedError(dir).Quote("it"), "it logged "); got != want {
			t.Errorf("%.60q: %q, want %q", log, got, want)
		}
	}
}

func dirWithLog(t *testing.T, log string) string {
	t.Helper()
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "service-1.log"), []byte(log), 0o644))
	return dir
}

func TestLastException(t *testing.T) {
	t.Parallel()
	const limit = 10
	const harmless, fatal = "OSError: connection refused\n", "ValueError: Expected connected socket"
	for log, want := range map[string]string{
		harmless + harmless + fatal + "\nERROR stopping\n": fatal,
		strings.Repeat(harmless, limit+1) + fatal:          fatal,
		strings.Repeat(harmless, limit+1):                  "",
		fatal + "\n" + harmless + harmless:                 "",
		"idle\n":                                           "",
	} {
		if got := lastException(dirWithLog(t, log), limit); got != want {
			t.Errorf("%.80q: %q, want %q", log, got, want)
		}
	}
}

// endless repeats a line for ever.
type endless string

func (e endless) Read(p []byte) (int, error) { return copy(p, e), nil }

func TestDatabaseError(t *testing.T) {
	t.Parallel()
	const log = `03:04:05 UTC [1] LOG:  checkpoint starting
03:04:05 UTC [2] app@b ERROR:  invalid input syntax for type integer: "ann"
03:04:05 UTC [3] app@a ERROR:  column "hunter2" does not exist at character 13
03:04:05 UTC [3] app@a DETAIL:  Failing row contains (ann).
03:04:05 UTC [3] app@a ERROR:  current transaction is aborted, commands ignored
03:04:05 UTC [3] app@a FATAL:  terminating connection due to administrator command
03:04:05 UTC [4] [spillway] spillway@a ERROR:  canceling statement due to lock timeout
03:04:05 UTC [5] [shop] spillway@d ERROR:  deadlock detected
`
	quote := func(log io.Reader, database string) string {
		return DatabaseError(log, database, strings.NewReplacer("hunter2", "xxxxx").Replace).Quote("it")
	}
	for database, want := range map[string]string{
		"a": `it logged once: column "xxxxx" does not exist`, "b": "it logged once: invalid input syntax for type integer: ...", "c": "", "": "",
		"d": "it logged once: deadlock detected",
	} {
		if got := quote(strings.NewReader(log), database); got != want {
			t.Errorf("%q: %q, want %q", database, got, want)
		}
	}
	if got, want := quote(endless("app@a ERROR:  no\n"), "a"), "it logged at least 20,000 times: no"; got != want {
		t.Errorf("an endless log: %q, want %q", got, want)
	}
}

func TestStart_errorHasCauseOfCrash(t *testing.T) {
	t.Parallel()
	for output, want := range map[string]string{
		"Traceback:\npsycopg.errors.UndefinedTable: no stock\nLINE 1: select * from stock\n      ^":                                                    "psycopg.errors.UndefinedTable: no stock",
		"Exception in thread \"main\" a.StateException: no pool\n\tat a.B\nCaused by: a.FormatException: null\n\tat a.C\n\t... 1 more":                 "a.FormatException: null",
		"panic: no rate\n\ngoroutine 1 [running]:\nmain.main()\n\t/a.go:3 +0x1\nexit status 2":                                                         "panic: no rate",
		`{"level":30,"msg":"up"}` + "\n" + `{"level":50,"err":{"message":"no end","stack":"SyntaxError: no end\n    at parse (a.js:1)"},"user":"ann"}`: "SyntaxError: no end",
		"a.ProgrammingError: no table\n[SQL: SELECT a\nFROM b]\n(Background on this error at: https://sqlalche.me/e/21/f405)":                          "a.ProgrammingError: no table",
		"Error: ended\n    at a.js\nEmitted 'error' event at:\n" + strings.Repeat("  client: [Object],\n", 500) + "}\n\nNode.js v20.20.2":              "Error: ended",
		"connected\n\x1b[2Jbye": "bye",
	} {
		cfg := program(t, `printf '%s\n' "$OUTPUT"; exit 1`)
		cfg.Env = append(cfg.Env, "OUTPUT="+output)
		_, err := Start(t.Context(), cfg)
		failed, _ := errors.AsType[NotReadyError](err)
		if failed.LastWords != want || !strings.Contains(err.Error(), "exit status 1: "+want+" (") || !strings.Contains(LogEnd(failed.Log), strings.TrimPrefix(want, "SyntaxError: ")) {
			t.Errorf("%v, want %s; the log ends with %s", err, want, LogEnd(failed.Log))
		}
	}
}

func TestStart_routineLineExplainsNoExit(t *testing.T) {
	t.Parallel()
	const notReady = "INFO NodeNotReadyError: coordinator-1"
	for output, want := range map[string]string{
		"ERROR Fatal error: no end\n" + notReady + "\nclosed": "ERROR Fatal error: no end ... closed",
		"ERROR Fatal error: no end\n" + notReady:              "ERROR Fatal error: no end ... " + notReady,
		notReady + "\nclosed":                                 "closed",
	} {
		cfg := program(t, `printf '%s\n' "$OUTPUT"; exit 1`)
		cfg.Env = append(cfg.Env, "OUTPUT="+output)
		_, err := Start(t.Context(), cfg)
		if failed, _ := errors.AsType[NotReadyError](err); failed.LastWords != want {
			t.Errorf("%q: %q, want %q", output, failed.LastWords, want)
		}
	}
}
