package sqs

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"spillway/internal/input/textfile"
	"spillway/internal/secret"
)

// ErrBadCredentials is returned for a file without an access key. The error never includes the
// file's content.
var ErrBadCredentials = errors.New("want the JSON that `aws configure export-credentials` or `aws sts assume-role` prints, " +
	"with AccessKeyId, SecretAccessKey and, for a temporary key, SessionToken")

// maxCredentialsBytes limits the credentials file. It is far above the few KiB of a session token.
const maxCredentialsBytes = 64 << 10

// accessKey holds AWS credentials, with the JSON names that the AWS CLI uses.
type accessKey struct {
	ID     string `json:"AccessKeyId"`
	Secret string `json:"SecretAccessKey"`
	Token  string `json:"SessionToken"`
}

// readAccessKey reads a file of credentials. It is read once, and never refreshed.
func readAccessKey(path string) (accessKey, error) {
	data, err := textfile.ReadFile(path, maxCredentialsBytes)
	if err != nil {
		return accessKey{}, fmt.Errorf("read %s: %w; %w", path, err, ErrBadCredentials)
	}
	var file struct {
		accessKey
		Credentials accessKey // `aws sts assume-role` nests the key here
	}
	err = textfile.JSON(data, &file) // never returned: it may quote a secret
	key := cmp.Or(file.Credentials, file.accessKey)
	if err != nil || key.ID == "" || key.Secret == "" {
		return accessKey{}, fmt.Errorf("%s has no access key: %w", path, ErrBadCredentials)
	}
	return key, nil
}

// minRedacted is the length of the shortest secret that is redacted. A shorter one is taken to be
// an emulator's dummy, and would match ordinary words.
const minRedacted = 8

// redact returns the first line of a server's message, without secrets: Amazon's signature errors
// go on to quote the request with its session token.
func (e endpoint) redact(message string) string {
	message, _, _ = strings.Cut(message, "\n")
	for _, text := range []string{e.key.Token, e.key.Secret} {
		if len(text) >= minRedacted {
			message = strings.ReplaceAll(message, text, secret.Placeholder)
		}
	}
	return message
}
