//go:build all

package sqs_test

import (
	"errors"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/sqs/sqstest"
	"spillway/internal/testutil/must"
)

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
