package run

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
	"spillway/profiles"
)

// steady returns the steady profile with the given rate and overrides.
func steady(t *testing.T, rate string, sets ...profile.Set) *profile.Profile {
	t.Helper()
	source := must.Get(profiles.Get("steady"))(t)
	return must.Get(profile.Parse(source, append(sets, profile.Set{Path: "load.rate", Value: rate})))(t)
}

// fill writes files, keyed by relative path, into dir.
func fill(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		must.Do(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)))
	}
}

// filesOf returns the contents of the files in dir, by relative path, without the record and the backups.
func filesOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || owned.IsBookkeeping(path) {
			return err
		}
		text, err := os.ReadFile(path)
		name, _ := filepath.Rel(dir, path)
		files[name] = string(text)
		return err
	})
	must.Do(t, err)
	return files
}

// resultOf returns the result.json of a run of the profile.
func resultOf(t *testing.T, p *profile.Profile) string {
	t.Helper()
	text := must.Get(json.Marshal(p))(t)
	dir := t.TempDir()
	must.Do(t, result.Write(dir, &result.Result{Profile: text}))
	return filesOf(t, dir)[result.FileResult]
}

func TestOutputDir_refusesToOverwriteForeignFiles(t *testing.T) {
	t.Parallel()
	now, before := steady(t, "100"), steady(t, "200")
	earlier := resultOf(t, before)
	for name, row := range map[string]struct {
		files   map[string]string
		foreign string // the file that the error names; "" for no error
	}{
		"nothing there":                     {nil, ""},
		"names that a run has no use for":   {map[string]string{"notes.txt": "x", "stack-logs/notes.log": "x", "latency/notes.txt": "x"}, ""},
		"a profile of the user":             {map[string]string{"profile.yaml": "name: mine\n"}, "profile.yaml"},
		"the very profile of the run":       {map[string]string{"profile.yaml": string(profile.Marshal(now))}, ""},
		"a complete profile without result": {map[string]string{"profile.yaml": string(profile.Marshal(before))}, "profile.yaml"},
		"an earlier run":                    {map[string]string{"profile.yaml": string(profile.Marshal(before)), "result.json": earlier, "stack-logs/rabbitmq-2.log": "x"}, ""},
		"a result of another program":       {map[string]string{"result.json": "{}"}, "result.json"},
		"a table of the user":               {map[string]string{"series.csv": "a,b\n"}, "series.csv"},
		"what a killed run has left":        {map[string]string{"series.csv": "elapsed_seconds,phase,offered\n", "latency/confirm.hlog": "#[spillway confirm latency]\n"}, ""},
		"an empty log of a killed run":      {map[string]string{"latency/sojourn.hlog": ""}, ""},
		"messages of the user":              {map[string]string{"messages.csv": "id,body\n"}, "messages.csv"},
		"timelines of the user":             {map[string]string{"timelines.jsonl": "{}"}, "timelines.jsonl"},
		"a page of the user":                {map[string]string{"report.html": "<html>"}, "report.html"},
		"logs of the user":                  {map[string]string{"stack-logs/postgres.log": "x"}, "stack-logs/postgres.log"},
		"a latency log of the user":         {map[string]string{"latency/confirm.hlog": "x"}, "latency/confirm.hlog"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			fill(t, dir, row.files)
			r := &run{servers: serversOf(&Options{Profile: now, Dir: dir, RunID: "id"})}
			err := r.makeDir(t.Context())
			if refused := errors.Is(err, ErrEnvironment); refused != (row.foreign != "") || (refused && !strings.Contains(err.Error(), row.foreign+`" was not`)) {
				t.Errorf("refused with %v, want it to name %q", err, row.foreign)
			}
			if there := filesOf(t, dir); len(there) != len(row.files) {
				t.Errorf("left %v, want what was there", there)
			}
		})
	}
}

func TestOutputDir_replacesEarlierRunOnlyWithResult(t *testing.T) {
	t.Parallel()
	before, now := steady(t, "200"), steady(t, "100")
	old := map[string]string{
		"profile.yaml": string(profile.Marshal(before)), "result.json": resultOf(t, before), "report.html": markers[result.FileReport], "series.csv": markers[result.FileSeries] + "old",
		"messages.csv": journal.MessagesHeader, "timelines.jsonl": `{"schema":"` + journal.Schema + `"}`,
		"stack-logs/postgres.log": "old", "stack-logs/mine.txt": "mine", "notes.txt": "mine",
	}
	for name, saved := range map[string]bool{"with a result": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			fill(t, dir, old)
			r := &run{servers: serversOf(&Options{Profile: now, Dir: dir, RunID: "id"})}
			must.Do(t, r.makeDir(t.Context()))
			fill(t, r.dir, map[string]string{"series.csv": "new", "latency/confirm.hlog": "new"})
			want := old
			if saved {
				must.Do(t, r.saveResult(&result.Result{}))
				want = map[string]string{
					"profile.yaml": string(profile.Marshal(now)), "result.json": "", "series.csv": "new", "latency/confirm.hlog": "new",
					"stack-logs/mine.txt": "mine", "notes.txt": "mine",
				}
			}
			r.discardDir()
			there := filesOf(t, dir)
			for name, text := range want {
				if got, ok := there[name]; !ok || (text != "" && got != text) {
					t.Errorf("%s: %q, want %q", name, got, text)
				}
			}
			if len(there) != len(want) || saved == (there["result.json"] == old["result.json"]) {
				t.Errorf("%d files, want %d, and the old result only without a new one", len(there), len(want))
			}
		})
	}
}

func TestOutputDir_destroysNoEdit(t *testing.T) {
	t.Parallel()
	for _, name := range []string{result.FileProfile, result.FileResult, result.FileSeries, "latency/confirm.hlog"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			var backups []owned.Backup
			ctx := owned.NewContext(t.Context(), func(b owned.Backup) { backups = append(backups, b) })
			runInDir := func() error {
				r := &run{servers: serversOf(&Options{Profile: steady(t, "100"), Dir: dir, RunID: "id"})}
				defer func() { r.lock.Unlock() }()
				if err := r.makeDir(ctx); err != nil {
					return err
				}
				fill(t, r.dir, map[string]string{result.FileSeries: markers[result.FileSeries], "latency/confirm.hlog": "#[spillway confirm]"})
				defer r.recordFiles()
				return r.saveResult(&result.Result{})
			}

			if err := errors.Join(runInDir(), runInDir()); err != nil || len(backups) > 0 {
				t.Fatalf("without an edit: %v, and the backups %v", err, backups)
			}

			edited := filesOf(t, dir)[name] + "\n"
			fill(t, dir, map[string]string{name: edited})
			if err := runInDir(); !errors.Is(err, owned.ErrEdited) || filesOf(t, dir)[name] != edited {
				t.Fatalf("after an edit: %v, want a refusal", err)
			}

			must.Do(t, os.Remove(filepath.Join(dir, owned.FileRecord))) // earlier releases wrote none
			if err := runInDir(); err != nil || len(backups) != 1 {
				t.Fatalf("without a record: %v, and the backups %v", err, backups)
			}
			if got := must.Get(os.ReadFile(filepath.Join(backups[0].Dir, name+".bak")))(t); string(got) != edited {
				t.Errorf("the backup has %q, want %q", got, edited)
			}
		})
	}
}

func TestOutputDir_isRemovedWithoutResult(t *testing.T) {
	t.Parallel()
	r := &run{servers: serversOf(&Options{Profile: steady(t, "100"), Dir: filepath.Join(t.TempDir(), "out"), RunID: "id"})}
	must.Do(t, r.makeDir(t.Context()))
	fill(t, r.dir, map[string]string{"series.csv": "new", "latency/confirm.hlog": "new"})
	r.discardDir()
	if _, err := os.Stat(r.opts.Dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory still exists: %v", err)
	}
}

func TestOutputDir_keepsLogOfFailedService(t *testing.T) {
	t.Parallel()
	p, dir := steady(t, "100"), t.TempDir()
	fill(t, dir, map[string]string{"profile.yaml": string(profile.Marshal(p)), "result.json": resultOf(t, p)})
	begin := func(id string) *run {
		r := &run{servers: serversOf(&Options{Profile: p, Dir: dir, RunID: id})}
		must.Do(t, r.makeDir(t.Context()))
		return r
	}
	failed := begin("1")
	fill(t, failed.dir, map[string]string{"service-1.log": "no route to host", "service-2.log": "", "series.csv": "x"})
	failed.discardDir()
	failed.lock.Unlock()
	log := filepath.Join(".unfinished-1", "service-1.log")
	if there := filesOf(t, dir); there[log] != "no route to host" || len(there) != 3 {
		t.Errorf("left %v, want the non-empty log and the earlier result", there)
	}
	next := begin("2")
	fill(t, next.dir, map[string]string{"service-1.log": "ready"})
	must.Do(t, next.saveResult(&result.Result{}))
	if there := filesOf(t, dir); there["service-1.log"] != "ready" || len(there) != 3 {
		t.Errorf("left %v, want the files of the new result alone", there)
	}
}

func TestSave_reportsUnwritableResult(t *testing.T) {
	t.Parallel()
	missing := filepath.Join(t.TempDir(), "gone")
	r := &run{servers: serversOf(&Options{Profile: steady(t, "100"), Dir: missing}), outputDir: outputDir{dir: missing}}
	if err := r.save(t.Context(), &result.Result{}); !errors.Is(err, ErrUnsaved) || !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), missing) {
		t.Errorf("got %v, want %v with its cause and the directory", err, ErrUnsaved)
	}
}

// The directory does not exist yet, but an ancestor does.
func TestRemedy_namesOwnerInContainer(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "results", "run")
	denied := &fs.PathError{Op: "mkdir", Path: dir, Err: syscall.EACCES}
	if got := remedy(dir, denied); got != "choose another directory with -o" {
		t.Errorf("outside the container: %q", got)
	}
	t.Setenv("SPILLWAY_USER", "1000:1000")
	want := fmt.Sprintf("set SPILLWAY_USER=%d:%d, the owner of the directory, and restart the container", os.Getuid(), os.Getgid())
	if got := remedy(dir, denied); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := remedy(dir, syscall.ENOSPC); got != "choose another directory with -o" {
		t.Errorf("on a full disk: %q", got)
	}
}

func TestCheckDir(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := CheckDir(filepath.Join(dir, "results", "run")); err != nil || len(filesOf(t, dir)) != 0 {
		t.Errorf("%v, and %v was left, want neither", err, filesOf(t, dir))
	}
	if err := CheckDir("/proc/run"); !errors.Is(err, ErrEnvironment) || !strings.Contains(err.Error(), "cannot write to results directory /proc/run:") {
		t.Errorf("an unwritable directory gives %v", err)
	}
}

func TestMakeDir_refusesDirectoryInUse(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "out")
	lock := must.Get(LockDir(dir))(t)
	r := &run{servers: servers{opts: &Options{Profile: steady(t, "100"), Dir: dir, RunID: "id"}}}
	if err := r.makeDir(t.Context()); !errors.Is(err, ErrEnvironment) || !strings.Contains(err.Error(), dir+" is in use") {
		t.Errorf("got %v, want a refusal", err)
	}
	lock.Unlock()
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the empty directory still exists: %v", err)
	}
	must.Do(t, r.makeDir(t.Context()))
}
