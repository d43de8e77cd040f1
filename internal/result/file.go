package result

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"

	"spillway/internal/input/secret"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
)

// Names of a run's files in its folder.
const (
	FileResult   = "result.json"
	FileProfile  = "profile.yaml"
	FileSeries   = "series.csv"
	FileReport   = "report.html"
	DirLatency   = "latency"
	DirStackLogs = "stack-logs" // of the servers
)

var (
	// ErrSchema is returned by Read for a file of another version, or for one that is no result.
	ErrSchema = errors.New("not a result that this build reads")
	// ErrNotFinite is returned by Write for a NaN or an infinity in a field that cannot be null.
	ErrNotFinite = errors.New("is not a finite number")
)

// maxBytes bounds a result.json that is read. A result has some tens of kilobytes.
const maxBytes = 64 << 20

// Write writes dir/result.json in one step: a reader sees the old file or the whole new one. It sets r.Schema and
// r.Dir, replaces nil lists and maps by empty ones and, where null is allowed, NaN and infinity by null. Its errors wrap
// ErrNotFinite or come from the file system.
func Write(dir string, r *Result) error {
	text := takeText()
	defer texts.Put(text)
	if err := encode(text, r); err != nil {
		return fmt.Errorf("write %s: %w", filepath.Join(dir, FileResult), err)
	}
	r.Dir = dir
	return replace(filepath.Join(dir, FileResult), text.Bytes())
}

// texts are buffers for the JSON of results. Commands read and write hundreds in a row.
var texts sync.Pool

func takeText() *bytes.Buffer {
	text, ok := texts.Get().(*bytes.Buffer)
	if !ok {
		return new(bytes.Buffer)
	}
	text.Reset()
	return text
}

func encode(to *bytes.Buffer, r *Result) error {
	r.Schema = Schema
	const deepest = 8 // parts of a usual path, for which there is room at once
	if err := tidy(reflect.ValueOf(r).Elem(), make([]string, 0, deepest)); err != nil {
		return err
	}
	line := takeText()
	defer texts.Put(line)
	e := json.NewEncoder(line)
	e.SetEscapeHTML(false)
	if err := e.Encode(r); err != nil {
		return err
	}
	return json.Indent(to, line.Bytes(), "", "  ")
}

// tidy makes a value fit to be written: see Write.
func tidy(v reflect.Value, path []string) error {
	switch v.Kind() {
	case reflect.Float64:
		if x := v.Float(); math.IsNaN(x) || math.IsInf(x, 0) {
			return fmt.Errorf("%s %w", strings.Join(path, "."), ErrNotFinite)
		}
	case reflect.Pointer:
		return tidyPointer(v, path)
	case reflect.Struct:
		return tidyFields(v, path)
	case reflect.Slice, reflect.Map:
		return tidyParts(v, path)
	}
	return nil
}

func tidyPointer(v reflect.Value, path []string) error {
	if v.IsNil() {
		return nil
	}
	err := tidy(v.Elem(), path)
	if errors.Is(err, ErrNotFinite) && v.Elem().Kind() == reflect.Float64 {
		v.SetZero()
		return nil
	}
	return err
}

func tidyFields(v reflect.Value, path []string) error {
	for _, k := range keysOf(v.Type()) {
		if k.nullable && v.Field(k.index).IsNil() {
			continue
		}
		if err := tidy(v.Field(k.index), append(path, k.name)); err != nil {
			return err
		}
	}
	return nil
}

// tidyParts is for lists and maps.
func tidyParts(v reflect.Value, path []string) error {
	switch {
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		return nil
	case v.IsNil() && v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	case v.IsNil():
		v.Set(reflect.MakeMap(v.Type()))
	}
	for key, part := range v.Seq2() {
		if err := tidy(part, append(path, fmt.Sprint(key))); err != nil {
			return err
		}
	}
	return nil
}

// replace writes a file beside its final name and renames it.
func replace(path string, data []byte) (err error) {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()
	_, err = f.Write(data)
	if err = errors.Join(err, f.Chmod(0o644), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// Read reads a result.json, or the one in a folder. A file of another schema version is refused with ErrSchema. Keys
// that this build does not know are ignored: a later build of the same version may have added them.
func Read(path string) (*Result, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, FileResult)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read only: nothing to lose
	r, err := decode(io.LimitReader(f, maxBytes))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	r.Dir = filepath.Dir(path)
	return r, nil
}

// decode looks at the version before the rest: another version may have other types.
func decode(from io.Reader) (*Result, error) {
	text := takeText()
	defer texts.Put(text) // encoding/json copies what a result keeps
	if _, err := text.ReadFrom(from); err != nil {
		return nil, err
	}
	data := text.Bytes()
	var head struct {
		Schema     string `json:"schema"`
		RetryStorm any    `json:"retry_storm"`
	}
	if err := textfile.JSON(data, &head); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchema, err)
	}
	if head.Schema != Schema {
		return nil, fmt.Errorf("%w: its schema is %q, want %q", ErrSchema, head.Schema, Schema)
	}
	r := new(Result)
	if err := textfile.JSON(data, r); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchema, err)
	}
	// Earlier releases have no storm size. The peak of their worst fault stands in for it.
	storm, _ := head.RetryStorm.(map[string]any)
	if _, measured := storm["size_per_second"]; !measured {
		r.RetryStorm.SizePerSecond = r.RetryStorm.PeakReturnsPerSecond
	}
	r.redact()
	return r, nil
}

// redact masks the secrets that earlier versions stored, so that no report or baseline repeats them.
func (r *Result) redact() {
	r.Profile = profile.RedactRecorded(r.Profile)
	for name, value := range r.Run.Labels {
		r.Run.Labels[name] = secret.Mask(name, value)
	}
	for i := range r.Findings {
		r.Findings[i].Message = secret.Mask("", r.Findings[i].Message)
	}
}
