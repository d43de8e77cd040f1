package debian

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// mirrorVariable overrides the mirror of the host's apt configuration.
const mirrorVariable = "SPILLWAY_DEBIAN_MIRROR"

const mirrorRemedy = "Check the network, or set " + mirrorVariable + " to another mirror. If a key is missing, update spillway, or set " +
	keyringVariable + " to a current debian-archive-keyring.gpg"

// listIndexesArgs holds the arguments that make apt-get print one line for each package list that it
// has fetched.
var listIndexesArgs = []string{"indextargets", "--format", "$(ORIGIN)|$(SUITE)|$(COMPONENT)|$(REPO_URI)", "Created-By: Packages"}

// findMirror returns the URL of a Debian mirror and the keys that may sign it. A Debian host whose apt
// has fetched its package lists provides both.
func findMirror(ctx context.Context, dir, config string, builtin []byte) (mirror string, keys keyrings, err error) {
	if mirror = os.Getenv(mirrorVariable); mirror == "" {
		indexes, _ := output(ctx, exec.CommandContext(ctx, "apt-get", listIndexesArgs...)) // on failure, queryHostArchive retries and reports the error
		mirror = pickMirror(indexes)
	}
	keys, err = readKeyrings(builtin)
	if err != nil || (mirror != "" && keys.host != nil) {
		return mirror, keys, err
	}
	mirror, keys.host, err = queryHostArchive(ctx, dir, config, mirror, keys.host)
	if err != nil {
		return "", keyrings{}, fmt.Errorf("find a Debian mirror with this machine's apt: %w\n%s", err, mirrorRemedy)
	}
	return mirror, keys, nil
}

// queryHostArchive fills in the mirror or the keyring, whichever is empty. It fetches a private
// copy of the host's package lists, since a container usually has none. Ubuntu has neither a Debian
// mirror nor Debian's keyring, but it offers the keys as a package, and its debootstrap package
// names a default mirror.
func queryHostArchive(ctx context.Context, dir, config, mirror string, keyring []byte) (string, []byte, error) {
	host, err := newApt(ctx, dir, config, "sourcelist", "sourceparts", "trusted", "trustedparts", "netrc", "netrcparts")
	if err != nil {
		return "", nil, err
	}
	_, updateErr := host.get(ctx, "update", "-o", "APT::Update::Error-Mode=any") // the error may come from an unrelated repository
	if keyring == nil {
		keyring, _ = host.fileFromPackage(ctx, KeyringPackage, KeyringPath) // without it, the built-in keys remain
	}
	if mirror != "" {
		return mirror, keyring, nil
	}
	indexes, err := host.get(ctx, listIndexesArgs...)
	if mirror = pickMirror(indexes); mirror != "" || err != nil {
		return mirror, keyring, err
	}
	script, err := host.fileFromPackage(ctx, "debootstrap", "/usr/sbin/debootstrap")
	if err != nil {
		return "", nil, cmp.Or(updateErr, err)
	}
	match := regexp.MustCompile(`(?m)^DEF_MIRROR="(.+)"$`).FindSubmatch(script)
	if match == nil {
		return "", nil, errors.New("debootstrap names no default mirror")
	}
	return string(match[1]), keyring, nil
}

// fileFromPackage downloads the named package and returns the content of one of its files.
func (a apt) fileFromPackage(ctx context.Context, name, path string) ([]byte, error) {
	if _, err := a.get(ctx, "download", name); err != nil {
		return nil, err
	}
	unpacked := filepath.Join(a.dir, name)
	for _, deb := range Glob(a.dir, name+"_*.deb") {
		if _, err := output(ctx, exec.CommandContext(ctx, "dpkg-deb", "--extract", deb, unpacked)); err != nil {
			return nil, err
		}
	}
	return os.ReadFile(filepath.Join(unpacked, path))
}

// pickMirror returns the URL of Debian's main archive from apt-get's output for listIndexesArgs; ""
// if there is none. It skips the security and update archives, which lack most packages, and
// installation discs, which have only their own release.
func pickMirror(indexes string) string {
	for line := range strings.Lines(indexes) {
		fields := strings.SplitN(strings.TrimSpace(line), "|", 4)
		if len(fields) < 4 {
			continue
		}

		isMainArchive := fields[0] == "Debian" && fields[2] == "main" && !strings.Contains(fields[1], "-")
		if !isMainArchive {
			continue
		}
		if uri := fields[3]; strings.HasPrefix(uri, "http") || strings.HasPrefix(uri, "mirror+") {
			return uri
		}
	}
	return ""
}
