package result

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"spillway/internal/input/textfile"
)

// Names of the files in a run's directory.
const (
	FileResult   = "result.json"
	FileProfile  = "profile.yaml"
	FileSeries   = "series.csv"
	FileReport   = "report.html"
	FileReceipts = "remote-write.log" // what receivers have accepted of the live run
	DirLatency   = "latency"
	DirStackLogs = "stack-logs" // server logs
)

// ErrSchema is returned by Read for a file that is not a result or has another schema version.
var ErrSchema = errors.New("not a supported result file")

// ErrDamaged is returned for a file of a run that ends too early, as after a full disk or an incomplete copy.
var ErrDamaged = errors.New("is damaged")

// maxBytes limits the size of a result.json that is read. A typical one has tens of kilobytes.
const maxBytes = 64 << 20

// Read reads a result.json, given its path or its directory, and also returns its text. Use upgrade.ReadResult, unless this
// build has written it. Unknown keys are ignored, since a later build may add keys to the same version.
func Read(path string) (r *Result, text []byte, err error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, FileResult)
	}
	if text, err = textfile.ReadFile(path, maxBytes); err != nil {
		return nil, nil, err
	}

	if isTruncated(text) {
		return nil, nil, fmt.Errorf("%s %w: it ends too early; restore the file, or run the profile again", path, ErrDamaged)
	}

	r = &Result{}
	err = textfile.JSON(text, r)
	if isOfThisVersion := r.Schema == Schema; !isOfThisVersion && (err == nil || r.Schema != "") { // another may use other types
		err = fmt.Errorf("schema is %q, want %q", r.Schema, Schema)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read %s: %w: %w", path, ErrSchema, err)
	}

	r.Dir = filepath.Dir(path)
	return r, text, nil
}

// isTruncated reports whether a text is empty, or only the start of a JSON value.
func isTruncated(text []byte) bool {
	err := jsontext.NewDecoder(bytes.NewReader(textfile.Bytes(text))).SkipValue()
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
