package jetstream

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"spillway/internal/input/textfile"
)

// maxCredentialsBytes limits the credentials file to the size of the largest JWT that NATS accepts.
const maxCredentialsBytes = 1 << 20

// ErrCredentials is returned for a credentials file that is unreadable or invalid. The error never
// quotes its content.
var ErrCredentials = errors.New("cannot use credentials file")

// readCredentials reads and validates the credentials file, if one is configured.
func (d *Driver) readCredentials() error {
	if d.config.CredentialsFile == "" {
		return nil
	}
	text, err := textfile.ReadText(d.config.CredentialsFile, maxCredentialsBytes)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrCredentials, err)
	}
	d.login = nats.UserCredentialBytes(text)
	if hasJWTAndSeed(d.login) {
		return nil
	}
	key, err := nkeys.ParseDecoratedUserNKey(text)
	if err != nil || bytes.Contains(text, []byte("JWT---")) {
		return fmt.Errorf("%w: %s is neither a .creds file from nsc nor a user's nkey seed (SU...)", ErrCredentials, d.config.CredentialsFile)
	}
	public, err := key.PublicKey()
	d.login = nats.Nkey(public, key.Sign)
	return err
}

// hasJWTAndSeed reports whether a login has both a JWT and a seed to sign with. The check is needed
// because nats.go accepts any text as a JWT, and would send a bare seed, which is secret, to the
// server.
func hasJWTAndSeed(login nats.Option) bool {
	var o nats.Options
	if login(&o) != nil {
		return false
	}
	token, err := o.UserJWT()
	if err != nil || strings.Count(token, ".") != 2 || strings.ContainsAny(token, " \r\n") {
		return false
	}
	_, err = o.SignatureCB([]byte("nonce"))
	return err == nil
}
