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

// maxCredentialsBytes is the size of the largest JWT that NATS accepts.
const maxCredentialsBytes = 1 << 20

// ErrCredentials is returned for a credentials file that cannot be read, or holds no login. What is in it is never part of the error.
var ErrCredentials = errors.New("the credentials file cannot be used")

// readCredentials reads the credentials file, if there is one, and tries what it holds.
func (d *Driver) readCredentials() error {
	if d.config.Credentials == "" {
		return nil
	}
	text, err := textfile.ReadFile(d.config.Credentials, maxCredentialsBytes)
	if err == nil {
		text, err = textfile.Bytes(text)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrCredentials, err)
	}
	if d.login = nats.UserCredentialBytes(text); complete(d.login) {
		return nil
	}
	key, err := nkeys.ParseDecoratedUserNKey(text)
	if err != nil || bytes.Contains(text, []byte("JWT---")) {
		return fmt.Errorf("%w: %s is neither a .creds file, as nsc writes it, nor the nkey seed of a user (SU...)", ErrCredentials, d.config.Credentials)
	}
	public, err := key.PublicKey()
	d.login = nats.Nkey(public, key.Sign)
	return err
}

// complete reports whether a login has both its parts: a token for the server, and the key that stays here. The client library takes any text
// for a token, and would send a key that stands alone.
func complete(login nats.Option) bool {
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
