package sqs_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/broker/sqs"
	"spillway/internal/testutil/must"
)

const (
	sessionToken = "made/up+session/token=="
	keyJSON      = `{"Version": 1, "AccessKeyId": "ASIAMADEUP", "SecretAccessKey": "made-up-secret", "SessionToken": "` + sessionToken + `"}`
)

func openWith(t *testing.T, uri, credentials string) (*sqs.Broker, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "credentials.json")
	must.Do(t, os.WriteFile(path, []byte(credentials), 0o600))
	return sqs.Open(sqs.Config{URIs: []string{uri}, CredentialsFile: path}, sqs.Options{})
}

func TestCredentials_invalidFile(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"empty":     "",
		"cut":       keyJSON[:len(keyJSON)-3],
		"no secret": `{"AccessKeyId": "ASIAMADEUP", "SessionToken": "made-up"}`,
		"INI":       "[default]\naws_secret_access_key = made-up-secret\n",
		"too large": keyJSON + strings.Repeat(" ", 64<<10),
	} {
		if _, err := openWith(t, "sqs+http://queues.test", text); !errors.Is(err, sqs.ErrBadCredentials) || strings.Contains(err.Error(), "made") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
