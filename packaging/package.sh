#!/usr/bin/env bash
# Packs bin/spillway into a .deb and a .tar.gz, in dist/ or the folder that is given. Two packages of one binary and commit are the same to the byte.
# Where there is no dpkg, it makes the .tar.gz alone.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
export LC_ALL=C TZ=UTC

to=${1:-dist}
mkdir -p "$to"
staged=$(mktemp -d)
trap 'rm -rf "$staged"' EXIT

# The binary says what it is: "spillway 1.2.3 c28a8cf00c0f go1.27.5 linux/amd64". To dpkg, a version with ~ comes before the one without.
read -r _ version revision _ system < <(bin/spillway version)
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct) # for the manual pages and dpkg-deb, too
export SOURCE_DATE_EPOCH
if [[ $version == *-dev ]]; then
	version+=.$(date -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S).$revision
fi
debian=${version/-/\~}-1

# all_as_of gives every file the time of the commit.
all_as_of() { find "$1" -exec touch --no-dereference --date="@$SOURCE_DATE_EPOCH" {} +; }

# The archive is unpacked into /usr/local or ~/.local.
name=spillway-$version-${system/\//-}
DESTDIR=$staged/$name PREFIX=/ packaging/install.sh
docs=$staged/$name/share/doc/spillway
packaging/licences.sh >"$docs/copyright"
all_as_of "$staged"
tar -C "$staged" --sort=name --owner=0 --group=0 --numeric-owner -c "$name" | gzip -n >"$to/$name.tar.gz"

if ! command -v dpkg-deb >/dev/null; then
	ls -l "$to/$name.tar.gz"
	exit
fi

# The package has the same files in Debian's places, and the directory for the servers that root installs for all users.
package=$staged/deb
architecture=$(dpkg --print-architecture)
mkdir -p "$package/DEBIAN" "$package/var/cache/spillway"
mv "$staged/$name" "$package/usr"
mv "$package/usr/share/zsh/site-functions" "$package/usr/share/zsh/vendor-completions"
docs=$package/usr/share/doc/spillway
cp "$docs/CHANGELOG.md" "$docs/changelog"
maintainer=$(git log -1 --format='%an <%ae>')
cat >"$docs/changelog.Debian" <<END
spillway ($debian) unstable; urgency=medium

  * Version $version. The file changelog.gz says what is new.

 -- $maintainer  $(date -R -d "@$SOURCE_DATE_EPOCH")
END
gzip -9n "$docs/changelog" "$docs/changelog.Debian" "$package"/usr/share/man/man1/*
cat >"$package/DEBIAN/control" <<END
Package: spillway
Version: $debian
Architecture: $architecture
Maintainer: $maintainer
Installed-Size: $(du -sk --apparent-size "$package/usr" | cut -f1)
Recommends: ca-certificates, debian-archive-keyring, tzdata
Suggests: maven
Section: utils
Priority: optional
Description: load and backpressure benchmark for reliable messaging
 Sends messages at a fixed rate through real RabbitMQ and PostgreSQL servers,
 breaks things meanwhile, and accounts for every message.
END
install -m 755 packaging/postrm "$package/DEBIAN/postrm"
all_as_of "$package"
dpkg-deb --root-owner-group -Zgzip -z6 --build "$package" "$to/spillway_${debian}_$architecture.deb" >/dev/null
ls -l "$to/$name.tar.gz" "$to/spillway_${debian}_$architecture.deb"
