package result

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"reflect"
	"strings"
	"sync"

	"spillway/internal/sys/wholefile"
)

// ErrNotFinite is returned by Write for a NaN or an infinity in a field that cannot be null.
var ErrNotFinite = errors.New("is not a finite number")

// Write writes dir/result.json atomically. It sets r.Schema and r.Dir, replaces nil slices and maps
// with empty ones, and replaces NaN and infinity with null in nullable fields. Errors wrap
// ErrNotFinite or come from the file system.
func Write(dir string, r *Result) error {
	text := getBuffer()
	defer buffers.Put(text)
	if err := encode(text, r); err != nil {
		return fmt.Errorf("write %s: %w", filepath.Join(dir, FileResult), err)
	}
	r.Dir = dir
	return wholefile.Write(filepath.Join(dir, FileResult), text.Bytes())
}

// buffers pools JSON buffers, because some commands read and write hundreds of results.
var buffers sync.Pool

func getBuffer() *bytes.Buffer {
	text, ok := buffers.Get().(*bytes.Buffer)
	if !ok {
		return new(bytes.Buffer)
	}
	text.Reset()
	return text
}

func encode(to *bytes.Buffer, r *Result) error {
	r.Schema = Schema
	const typicalDepth = 8 // path depth to preallocate
	if err := normalise(reflect.ValueOf(r).Elem(), make([]string, 0, typicalDepth)); err != nil {
		return err
	}
	line := getBuffer()
	defer buffers.Put(line)
	e := json.NewEncoder(line)
	e.SetEscapeHTML(false)
	if err := e.Encode(r); err != nil {
		return err
	}
	return json.Indent(to, line.Bytes(), "", "  ")
}

// normalise prepares a value for encoding, as described at Write.
func normalise(v reflect.Value, path []string) error {
	switch v.Kind() {
	case reflect.Float64:
		if x := v.Float(); math.IsNaN(x) || math.IsInf(x, 0) {
			return fmt.Errorf("%s %w", strings.Join(path, "."), ErrNotFinite)
		}
	case reflect.Pointer:
		return normalisePointer(v, path)
	case reflect.Struct:
		return normaliseFields(v, path)
	case reflect.Slice, reflect.Map:
		return normaliseElements(v, path)
	}
	return nil
}

func normalisePointer(v reflect.Value, path []string) error {
	if v.IsNil() {
		return nil
	}
	err := normalise(v.Elem(), path)
	if errors.Is(err, ErrNotFinite) && v.Elem().Kind() == reflect.Float64 {
		v.SetZero()
		return nil
	}
	return err
}

func normaliseFields(v reflect.Value, path []string) error {
	for _, k := range keysOf(v.Type()) {
		if k.nullable && v.Field(k.index).IsNil() {
			continue
		}
		if err := normalise(v.Field(k.index), append(path, k.name)); err != nil {
			return err
		}
	}
	return nil
}

func normaliseElements(v reflect.Value, path []string) error {
	switch {
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		return nil
	case v.IsNil() && v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	case v.IsNil():
		v.Set(reflect.MakeMap(v.Type()))
	}
	for key, part := range v.Seq2() {
		if err := normalise(part, append(path, fmt.Sprint(key))); err != nil {
			return err
		}
	}
	return nil
}
