package owned

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		written, onDisk string // "" if spillway did not write the file
		want            error
	}{
		"unchanged":             {"ours", "ours", nil},
		"emptied":               {"ours", "", nil},
		"edited":                {"marker", "marker, edited", ErrEdited},
		"of an earlier release": {"", "marker", nil},
		"of the user":           {"", "mine", ErrForeign},
	} {
		d := Dir{Path: t.TempDir()}
		if row.written != "" {
			must.Do(t, d.Write(File{Name: "file", Data: []byte(row.written)}))
		}
		must.Do(t, os.WriteFile(filepath.Join(d.Path, "file"), []byte(row.onDisk), 0o600))

		if err := d.Check("marker", "missing", "file"); !errors.Is(err, row.want) {
			t.Errorf("%s: got %v, want %v", name, err, row.want)
		}
	}
}

// Users and spillway change files in a drawn order. A backup must be made exactly if the file cannot be known to be spillway's.
func TestWriteAndRemove_loseNothing(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	var backups []Backup
	d := Dir{Path: t.TempDir(), OnBackup: func(b Backup) { backups = append(backups, b) }}
	must.Do(t, os.Mkdir(filepath.Join(d.Path, "sub"), 0o700))
	names := []string{"a", "b  c", "sub/a"}
	isKnown := map[string]bool{}

	for step := range 200 {
		name := names[random.IntN(len(names))]
		path := filepath.Join(d.Path, name)
		before, _ := os.ReadFile(path)
		text := fmt.Appendf(nil, "step %d", step)
		wantsBackup := len(before) > 0 && !isKnown[name]
		backups = nil

		switch action := random.IntN(10); {
		case action < 5:
			must.Do(t, d.Write(File{Name: name, Data: text}))
			isKnown[name] = true
		case action < 7:
			must.Do(t, d.Remove(name))
		case action < 9:
			must.Do(t, os.WriteFile(path, text, 0o600))
			isKnown[name] = false
			continue
		default:
			must.Do(t, os.RemoveAll(filepath.Join(d.Path, FileRecord)))
			clear(isKnown)
			continue
		}

		if wantsBackup != (len(backups) == 1) {
			t.Fatalf("step %d: backups of %s: %v, want one: %t", step, name, backups, wantsBackup)
		}
		if wantsBackup && string(must.Get(os.ReadFile(filepath.Join(backups[0].Dir, name+".bak")))(t)) != string(before) {
			t.Fatalf("step %d: the backup of %s lacks %q", step, name, before)
		}
	}
}

func TestWrite_backsUpNoEqualFile(t *testing.T) {
	t.Parallel()
	d := Dir{Path: t.TempDir(), OnBackup: func(b Backup) { t.Errorf("backup of %v", b.Names) }}
	must.Do(t, os.WriteFile(filepath.Join(d.Path, "file"), []byte("same"), 0o600))
	must.Do(t, d.Write(File{Name: "file", Data: []byte("same")}))
}
