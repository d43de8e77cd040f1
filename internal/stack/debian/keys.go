package debian

import (
	_ "embed"
	"fmt"
	"os"
)

const (
	// keyringVariable names a keyring that replaces all others.
	keyringVariable = "SPILLWAY_DEBIAN_KEYRING"

	// KeyringPackage is the package with the public keys of Debian's archive, and KeyringPath its file
	// with the current ones.
	KeyringPackage = "debian-archive-keyring"
	KeyringPath    = "/usr/share/keyrings/debian-archive-keyring.gpg"
)

// builtinKeyring is a copy of KeyringPath, for hosts whose own is older than the keys that sign Suite.
// keys/README.md has its source and fingerprints, and `make debian-keys` renews both.
//
//go:embed keys/debian-archive-keyring.gpg
var builtinKeyring []byte

// readKeyrings returns the user's keyring, or else the built-in one and the host's. The host's may be
// the newer, and is nil if there is none.
func readKeyrings(builtin []byte) (keyrings, error) {
	if path := os.Getenv(keyringVariable); path != "" {
		named, err := os.ReadFile(path)
		if err != nil {
			return keyrings{}, fmt.Errorf("$%s: %w", keyringVariable, err)
		}
		return keyrings{host: named}, nil
	}
	host, _ := os.ReadFile(KeyringPath) // Ubuntu does not install it
	return keyrings{host: host, builtin: builtin}, nil
}

// keyrings holds the keys of which one must have signed the archive. Either may be nil.
type keyrings struct {
	host, builtin []byte
}

// trust makes apt accept the signatures of these keys.
func (a apt) trust(keys keyrings) error {
	for name, keyring := range map[string][]byte{"host": keys.host, "builtin": keys.builtin} {
		if keyring == nil {
			continue
		}
		if err := a.write("etc/apt/trusted.gpg.d/"+name+".gpg", keyring, 0o644); err != nil {
			return err
		}
	}
	return nil
}
