package textfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// ErrTooLarge is wrapped when a file exceeds the caller's size limit, which is appended to its
// text.
var ErrTooLarge = errors.New("has more than")

// ReadFile returns the raw bytes of a file, or ErrTooLarge if there are more than limit. It stops
// reading at the limit, even from a pipe or a device.
func ReadFile(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() > limit {
		return nil, tooLarge(limit)
	}
	data, err := io.ReadAll(io.LimitReader(file, limit+1))
	if err == nil && int64(len(data)) > limit {
		return nil, tooLarge(limit)
	}
	return data, err
}

// ReadText is ReadFile for text, which it converts as Bytes does. It returns the error of Check.
func ReadText(path string, limit int64) ([]byte, error) {
	data, err := ReadFile(path, limit)
	text := Bytes(data)
	return text, cmp.Or(err, Check(text))
}

// JSON is json.Unmarshal for a file in any form that Bytes converts.
func JSON(data []byte, into any) error {
	text := Bytes(data)
	if err := json.Unmarshal(text, into); err != nil {
		return cmp.Or(Check(text), err)
	}
	return nil
}

func tooLarge(limit int64) error {
	if limit < 1<<20 {
		return fmt.Errorf("%w %d KiB", ErrTooLarge, limit>>10)
	}
	return fmt.Errorf("%w %d MiB", ErrTooLarge, limit>>20)
}
