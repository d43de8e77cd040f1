package debian

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"

	"spillway/internal/stack/debian/debiantest"
	"spillway/internal/testutil/must"
)

// The host does not know the key of the mirror, like one that is older than it.
func TestOpen_builtinKeys(t *testing.T) {
	m := debiantest.NewMirror(t)
	other := debiantest.NewMirror(t)
	m.Publish(t, "Ubuntu", "jammy")
	m.Publish(t, "Debian", Suite)
	hostApt(t, m, "jammy")
	t.Setenv(mirrorVariable, m.URL)
	for _, row := range []struct {
		name, builtin, named string
		accepted             bool
	}{
		{"a built-in key has signed it", m.Keyring, "", true},
		{"no known key has signed it", other.Keyring, "", false},
		{"the user's keyring replaces the built-in one", m.Keyring, other.Keyring, false},
	} {
		t.Setenv(keyringVariable, row.named)
		_, err := open(t.Context(), t.TempDir(), must.Get(os.ReadFile(row.builtin))(t))
		if (err == nil) != row.accepted || (err != nil && !strings.Contains(err.Error(), "not signed")) {
			t.Errorf("%s: %v, want accepted %v", row.name, err, row.accepted)
		}
	}
}

func TestBuiltinKeyring_isTheListedOne(t *testing.T) {
	t.Parallel()
	page := string(must.Get(os.ReadFile("keys/README.md"))(t))
	wanted := []string{fmt.Sprintf("%x", sha256.Sum256(builtinKeyring)), "of Debian " + Suite}
	for _, key := range must.Get(openpgp.ReadKeyRing(bytes.NewReader(builtinKeyring)))(t) {
		wanted = append(wanted, fmt.Sprintf("%X", key.PrimaryKey.Fingerprint))
	}
	for _, want := range wanted {
		if !strings.Contains(page, want) {
			t.Errorf("keys/README.md lacks %q; run `make debian-keys`", want)
		}
	}
}
