package secret

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
)

// A value that is masked in a profile gets a tag, so that two different values still differ. The tag
// is a keyed hash. Its key stays on this machine, so no output lets anyone try passwords against it.

var tag = regexp.MustCompile(Placeholder + `-[0-9a-f]{8}`)

// HasTag reports whether a text has a value that Conceal has masked.
func HasTag(text string) bool { return tag.MatchString(text) }

// Untagged returns a text in which all masked values look the same.
func Untagged(text string) string { return tag.ReplaceAllString(text, Placeholder) }

// Tag returns the placeholder for a value. It tells values apart, but nobody can guess one from it.
func Tag(value string) string {
	if value == Placeholder { // an earlier release has masked it, so it is unknown
		return value
	}
	mac := hmac.New(sha256.New, tagKey())
	mac.Write([]byte(value))
	return fmt.Sprintf("%s-%x", Placeholder, mac.Sum(nil)[:4])
}

// tagKey returns the user's key. If none can be stored, the tags match those of no other command.
var tagKey = sync.OnceValue(func() []byte {
	if config, err := os.UserConfigDir(); err == nil {
		if key, _ := readOrCreateKey(filepath.Join(config, "spillway", "mask.key")); len(key) > 0 {
			return key
		}
	}
	return []byte(rand.Text())
})

func readOrCreateKey(path string) ([]byte, error) {
	if key, err := os.ReadFile(path); err == nil {
		return key, nil
	}

	_ = os.MkdirAll(filepath.Dir(path), 0o700) // CreateTemp reports a missing directory
	file, err := os.CreateTemp(filepath.Dir(path), ".key-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())

	if _, err = file.WriteString(rand.Text()); errors.Join(err, file.Close()) == nil {
		_ = os.Link(file.Name(), path) // fails if another command was faster, whose key then counts
	}
	return os.ReadFile(path)
}
