package experiment

import (
	"crypto/rand"
	"encoding/hex"
	"strings"
	"time"
)

// runIDBytes is the number of random bytes that distinguish runs started in the same second.
const runIDBytes = 2

// NewRunID returns an id that sorts by time and is valid in vhost, schema and file names.
func NewRunID(now time.Time) string {
	var random [runIDBytes]byte
	_, _ = rand.Read(random[:]) // never fails, see crypto/rand
	return strings.ToLower(now.UTC().Format("20060102t150405")) + "-" + hex.EncodeToString(random[:])
}
