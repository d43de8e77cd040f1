package sqs_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/sqs"
	"spillway/internal/broker/sqs/sqstest"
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

func TestCredentials_sendsSessionToken(t *testing.T) {
	t.Parallel()
	_, uri := sqstest.Start(t, server(t), sqstest.Faults{Token: sessionToken})
	for name, text := range map[string]string{
		"export-credentials": keyJSON + "\n",
		"assume-role":        `{"Credentials": ` + keyJSON + `, "AssumedRoleUser": {}}`,
		"BOM and CRLF":       "\ufeff" + strings.ReplaceAll(keyJSON, ", ", ",\r\n"),
		"UTF-16":             "\xff\xfe" + strings.Join(strings.Split(keyJSON, ""), "\x00") + "\x00",
	} {
		b := must.Get(openWith(t, uri, text))(t)
		if _, _, err := b.ServerInfo(t.Context()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		b.Close()
	}
}

func TestCredentials_redactsRejectedToken(t *testing.T) {
	t.Parallel()
	_, uri := sqstest.Start(t, server(t), sqstest.Faults{Token: "another"})
	b := must.Get(openWith(t, uri, keyJSON))(t)
	defer b.Close()
	if _, _, err := b.ServerInfo(t.Context()); !errors.Is(err, broker.ErrLoginRefused) || !strings.Contains(err.Error(), "is invalid: xxxxx") {
		t.Errorf("error %v", err)
	}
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
