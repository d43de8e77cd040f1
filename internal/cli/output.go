package cli

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/wholefile"
)

// checkWritable verifies that the files can be written, and creates their directories. It does not
// change the files, and skips "".
func checkWritable(paths ...string) error {
	for _, path := range paths {
		info, err := os.Stat(path)
		isSpecialFile := err == nil && !info.IsDir() && !info.Mode().IsRegular()
		if path == "" || isSpecialFile { // opening a pipe twice would send EOF to its reader
			continue
		}
		missing := errors.Is(err, fs.ErrNotExist)
		if missing {
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				return exit.Environment(err)
			}
		}
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			return exit.Environment(err)
		}
		err = file.Close()
		if missing {
			err = errors.Join(err, removeCreated(path))
		}
		if err != nil {
			return exit.Environment(err)
		}
	}
	return nil
}

// removeCreated removes the file that opening path has created. If path is a symbolic link, the link stays.
func removeCreated(path string) error {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	return os.Remove(target)
}

// writeFile writes a file. It does nothing if path is "".
func writeFile(path string, write func(w io.Writer) error) error {
	if path == "" {
		return nil
	}
	if err := wholefile.Stream(path, write); err != nil {
		return exit.Environment(err)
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
