package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"spillway/internal/profile"
	"spillway/internal/sys/child"
	"spillway/internal/sys/fspath"
)

// Checkout is a copy of the user's working tree at another revision. Commands run in the copy, and
// the absolute paths into the working tree that their arguments and variables have are redirected
// to it. With a nil Checkout, they run unchanged in spillway's working directory.
type Checkout struct {
	Root string // of the copy
	Dir  string // the commands' working directory: the one that corresponds to spillway's, unless In has changed it

	original *regexp.Regexp // matches the working tree's root, and the characters around it; nil after InDir
}

// NewCheckout describes the copy in root. prefix is spillway's working directory relative to the
// working tree, and originals are the absolute paths of that tree.
func NewCheckout(root, prefix string, originals ...string) *Checkout {
	var quoted []string
	for _, path := range originals {
		quoted = append(quoted, regexp.QuoteMeta(path))
	}
	const notInName = `[^\pL\pN_.-]`
	pattern := `(^|` + notInName + `)(?:` + strings.Join(quoted, "|") + `)($|` + notInName + `)`
	return &Checkout{Root: root, Dir: filepath.Join(root, prefix), original: regexp.MustCompile(pattern)}
}

// InDir returns the Checkout that runs commands in a directory of the working tree itself.
func InDir(dir string) *Checkout { return (*Checkout)(nil).In(dir) }

// In returns c with the working directory dir, the value of service.dir.
func (c *Checkout) In(dir string) *Checkout {
	if dir == "" {
		return c
	}
	var moved Checkout
	if c != nil {
		moved = *c
	}
	moved.Dir, _ = filepath.Abs(c.Path(dir)) // without a working directory it is "", which checkDir reports
	return &moved
}

// checkDir returns an error unless the working directory exists.
func (c *Checkout) checkDir() error {
	if c == nil {
		return nil
	}
	if info, err := os.Stat(c.Dir); err != nil || !info.IsDir() {
		return fmt.Errorf("there is no directory %s; give an absolute path, one from the directory in which you start spillway, or one that starts with {{profile_dir}}", profile.Printable(c.Dir))
	}
	return nil
}

// Redirect replaces the working tree's root in text with that of the copy.
func (c *Checkout) Redirect(text string) string {
	if c == nil || c.original == nil {
		return text
	}
	var b strings.Builder
	for {
		at := c.original.FindStringSubmatchIndex(text)
		if at == nil {
			return b.String() + text
		}
		rootStart := at[3] // the end of group 1, the character before the root
		rootEnd := at[4]   // the start of group 2, the character after it
		b.WriteString(text[:rootStart] + c.Root)
		text = text[rootEnd:]
		if strings.HasPrefix(text, "/") { // skip the slash, so that the root /app matches only once in /app/app
			b.WriteByte('/')
			text = text[1:]
		}
	}
}

// Path returns the file that a command means by name.
func (c *Checkout) Path(name string) string {
	name = c.Redirect(name)
	if c == nil || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(c.Dir, name)
}

// LookPath is exec.LookPath for a command.
func (c *Checkout) LookPath(name string) (string, error) {
	if c == nil || strings.Contains(name, "/") {
		return exec.LookPath(c.Path(name))
	}
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		if path, err := exec.LookPath(filepath.Join(c.Path(dir), name)); err == nil && filepath.IsAbs(dir) {
			return path, nil
		}
	}
	return "", fmt.Errorf("%q: %w", name, exec.ErrNotFound)
}

// CommandFiles returns the program of a command, and the files and directories that its arguments name:
// the code may be the script of an interpreter, or be on a class path.
func (c *Checkout) CommandFiles(command []string) []string {
	if len(command) == 0 {
		return nil
	}
	program, err := c.LookPath(command[0])
	if err != nil {
		return nil // the run reports it
	}
	files := []string{program}
	for _, argument := range command[1:] {
		names := []string{argument}
		if !fspath.Exists(c.Path(argument)) {
			names = strings.FieldsFunc(argument, func(r rune) bool { return r == '=' || r == ':' || unicode.IsSpace(r) })
		}
		for _, name := range names {
			if name != "" && fspath.Exists(c.Path(name)) {
				files = append(files, c.Path(name))
			}
		}
	}
	return files
}

// program returns p as it runs in the copy.
func (c *Checkout) program(p child.Program) (child.Program, error) {
	if c == nil {
		return p, nil
	}
	path, err := c.LookPath(p.Args[0])
	moved := child.Program{Path: path, Dir: c.Dir, MayDaemonize: p.MayDaemonize, Env: []string{}}
	for _, argument := range p.Args {
		moved.Args = append(moved.Args, c.Redirect(argument))
	}
	for _, variable := range p.Env {
		switch name, _, _ := strings.Cut(variable, "="); name {
		case "HOME", "TMPDIR": // they hold no code, and must exist
		case "PWD":
			variable = "PWD=" + c.Dir
		default:
			variable = c.Redirect(variable)
		}
		moved.Env = append(moved.Env, variable)
	}
	return moved, err
}
