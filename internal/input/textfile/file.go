package textfile

import (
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

func tooLarge(limit int64) error {
	if limit < 1<<20 {
		return fmt.Errorf("%w %d KiB", ErrTooLarge, limit>>10)
	}
	return fmt.Errorf("%w %d MiB", ErrTooLarge, limit>>20)
}
