package remotewrite

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"spillway/internal/result"
)

// receipts is the log of the times at which a receiver has accepted a live run's samples. It is only read if the
// receiver cannot be asked, so no error in keeping it concerns the run.
type receipts struct {
	path string
	key  string // starts the lines of this run and receiver; a hash, since a URL may hold a secret
}

func (c *Client) receiptsOf(dir, runID string) *receipts {
	sum := sha256.Sum256(fmt.Appendln(nil, runID, c.numericHost(), c.url.Path, c.transport.options.Tenant))
	return &receipts{path: filepath.Join(dir, result.FileReceipts), key: fmt.Sprintf("%x", sum[:6])}
}

// write appends text. The sender passes no os.O_CREATE, since the run may have ended and be in the process of removal.
func (r *receipts) write(text string, flag int) {
	if file, err := os.OpenFile(r.path, os.O_WRONLY|os.O_APPEND|flag, 0o644); err == nil {
		fmt.Fprint(file, text)
		_ = file.Close()
	}
}

func (r *receipts) add(at int64) { r.write(fmt.Sprintln(r.key, at), 0) }

func (r *receipts) read() (times []int64) {
	text, _ := os.ReadFile(r.path) // a run that was sent nowhere has none
	for line := range strings.Lines(string(text)) {
		var at int64
		if _, err := fmt.Sscanf(line, r.key+" %d\n", &at); err == nil {
			times = append(times, at)
		}
	}
	return times
}
