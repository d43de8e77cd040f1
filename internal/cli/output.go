package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/owned"
	"spillway/internal/sys/wholefile"
)

// checkWritable verifies that the files can be written, and creates their directories. It does not
// change the files, and skips "".
func checkWritable(paths ...string) error {
	for _, path := range paths {
		if path == "" {
			continue
		}
		if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), wholefile.Check(path)); err != nil {
			return exit.Environment(err)
		}
	}
	return nil
}

// writeFile writes a file that the user has named, whatever it holds. It does nothing if path is "".
func writeFile(path string, write func(w io.Writer) error) error {
	if path == "" {
		return nil
	}
	if err := wholefile.Replace(path, wholefile.Public, write); err != nil {
		return exit.Environment(err)
	}
	owned.Dir{Path: filepath.Dir(path)}.Refresh(filepath.Base(path)) // such as a run's page, which this does not edit
	return nil
}

// ownedDir returns a directory in which spillway chooses the names of the files.
func (a *app) ownedDir(path string) owned.Dir {
	return owned.Dir{Path: path, OnBackup: a.reportBackup}
}

// reportBackup is safe for concurrent use.
func (a *app) reportBackup(b owned.Backup) {
	const maxNamed = 5
	names := result.FirstFew(b.Names, maxNamed)
	fmt.Fprintf(a.stderr, "spillway: warning: you may have written or edited %s, so there is a backup in %s\n", result.Plain(names), profile.Printable(b.Dir))
}

// writeOwned renders a file whose name spillway has chosen, and writes it.
func writeOwned(dir owned.Dir, name string, render func(w io.Writer) error) error {
	var text bytes.Buffer
	if err := render(&text); err != nil {
		return err
	}
	if err := dir.Write(owned.File{Name: name, Data: text.Bytes()}); err != nil {
		return exit.Environment(err)
	}
	return nil
}

// checkOwned refuses to replace a user's work. See owned.Dir.Check.
func checkOwned(dir owned.Dir, marker string, names ...string) error {
	if err := dir.Check(marker, names...); err != nil {
		return exit.Environment(fmt.Errorf("%w with -o", err))
	}
	return nil
}

const strictUsage = "exit with code 5 instead of 0 if a check could not be made"

// strictExit returns the exit status of a pass under --strict: nil if all checks were made.
func strictExit(checks result.Checks) error {
	names := checks.Unchecked()
	if len(names) == 0 {
		return nil
	}
	return exit.New(result.ExitInvalid, errors.New("--strict: "+result.NotCheckedClause(names)))
}

func printJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(v)
}
