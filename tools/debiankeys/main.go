// Command debiankeys renews the public keys that spillway carries, and the page that lists them. It
// downloads Debian's package as an installation does, so keys that are trusted already verify it.
// Run it in the root of the repository.
package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"

	"spillway/internal/stack/debian"
)

const keysDir = "internal/stack/debian/keys"

func main() {
	if err := renew(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "debiankeys:", err)
		os.Exit(1)
	}
}

func renew(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "debiankeys-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	deb, err := download(ctx, dir)
	if err != nil {
		return err
	}
	unpacked := filepath.Join(dir, "unpacked")
	if output, err := exec.CommandContext(ctx, "dpkg-deb", "--extract", deb, unpacked).CombinedOutput(); err != nil {
		return fmt.Errorf("unpack %s: %w: %s", deb, err, output)
	}
	keyring, err := os.ReadFile(filepath.Join(unpacked, debian.KeyringPath))
	if err != nil {
		return err
	}
	rows, err := keyRows(keyring)
	if err != nil {
		return err
	}
	page := fmt.Appendf(nil, pageFormat, filepath.Base(deb), debian.Suite, sha256.Sum256(keyring), rows)
	return errors.Join(
		os.WriteFile(filepath.Join(keysDir, filepath.Base(debian.KeyringPath)), keyring, 0o644),
		os.WriteFile(filepath.Join(keysDir, "README.md"), page, 0o644))
}

// download returns the path of the verified package.
func download(ctx context.Context, dir string) (string, error) {
	archive, err := debian.Open(ctx, dir)
	if err != nil {
		return "", err
	}
	debs, err := archive.Download(ctx, []string{debian.KeyringPackage})
	if err != nil {
		return "", err
	}
	for _, deb := range debs {
		if strings.HasPrefix(filepath.Base(deb), debian.KeyringPackage+"_") {
			return deb, nil
		}
	}
	return "", fmt.Errorf("apt did not download %s", debian.KeyringPackage)
}

// keyRows returns a row of a Markdown table for each key.
func keyRows(keyring []byte) (string, error) {
	keys, err := openpgp.ReadKeyRing(bytes.NewReader(keyring))
	if err != nil {
		return "", fmt.Errorf("read the keyring: %w", err)
	}
	var rows strings.Builder
	for _, key := range keys {
		identity := key.PrimaryIdentity()
		name, _, _ := strings.Cut(identity.Name, " <")
		expires := "never"
		if seconds := identity.SelfSignature.KeyLifetimeSecs; seconds != nil && *seconds > 0 {
			expires = key.PrimaryKey.CreationTime.Add(time.Duration(*seconds) * time.Second).UTC().Format(time.DateOnly)
		}
		fmt.Fprintf(&rows, "| %s | `%X` | %s |\n", name, key.PrimaryKey.Fingerprint, expires)
	}
	return rows.String(), nil
}

const pageFormat = `# Debian's public keys

spillway carries these keys, so that a host with older ones can verify the packages of the servers. The keyring is an unchanged copy
from ` + "`%s`" + ` of Debian %s. That package states that the keys fall under no copyright.

SHA-256: ` + "`%x`" + `

| key | fingerprint | expires |
|---|---|---|
%s
` + "`make debian-keys`" + ` renews the keyring and this page. It verifies the package with these keys and the host's. Run it before
a release, and compare each new fingerprint with <https://ftp-master.debian.org/keys.html>.
`
