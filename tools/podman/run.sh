#!/usr/bin/env bash
# tools/podman/run.sh COMMAND...: runs a command for which `docker` and `docker compose` work, without a Docker engine and without a registry.
#
# Podman does the work, as root and in a network of its own, so that every port is free there. All that it starts ends with the command.
# It needs a Go that has built spillway before. Images are kept in the cache folder.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/apt.sh

cache=${XDG_CACHE_HOME:-$HOME/.cache}/spillway
folder=$cache/podman
export CONTAINERS_CONF=$folder/containers.conf CONTAINERS_STORAGE_CONF=$folder/storage.conf
export DOCKER_HOST=unix:///run/podman.sock DISABLE_HC_SYSTEMD=true

# configure keeps these images apart from the user's own, and asks nothing of systemd, which is not everywhere.
configure() {
	mkdir -p "$folder/bin"
	printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "/run/spillway-podman"\n' "$folder/images" >"$CONTAINERS_STORAGE_CONF"
	cat >"$CONTAINERS_CONF" <<-'END'
		[containers]
		default_ulimits = ["nofile=20000:20000", "nproc=30000:30000"]
		log_driver = "k8s-file"
		[engine]
		compat_api_enforce_docker_hub = false
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
		tmp_dir = "/run/spillway-podman/libpod"
	END
}

# import_root makes an image of Debian with the servers, once.
import_root() {
	! podman image exists localhost/servers || return 0
	need debootstrap "for the images" debootstrap debian-archive-keyring gpgv
	rm -rf --one-file-system "$folder/debian"
	unshare --mount --pid --fork debootstrap --variant=minbase --force-check-gpg --include=rabbitmq-server,postgresql,prometheus \
		forky "$folder/debian" "${SPILLWAY_DEBIAN_MIRROR:-}" /usr/share/debootstrap/scripts/sid >/dev/null
	tar -C "$folder/debian" --one-file-system --exclude='./'{proc,dev,sys,run,tmp}'/*' --exclude='./var/lib/postgresql/*' \
		--exclude='./var/cache/apt/archives/*' --exclude='./usr/share/'{doc,man,locale}'/*' -c . | podman import --quiet - localhost/servers
	rm -rf --one-file-system "$folder/debian"
}

# image TARGET NAME makes one image of the Containerfile beside this script.
image() {
	podman build --quiet --network=host --target "$1" --tag "$2" tools/podman >/dev/null
}

images() {
	local name target tools
	import_root
	image tools localhost/tools
	for name in $(sed -n 's/^ *image: //p' internal/stack/compose/compose.yml) $(sed -n 's/^FROM \([^ ]*:[^ ]*\).*/\1/p' Dockerfile); do
		target=${name##*/}
		grep -q " AS ${target%%:*}\$" tools/podman/Containerfile || continue # Debian does not have it
		image "${target%%:*}" "localhost/$name"
	done
	go mod download # here, where proxy and certificates are set up
	podman build --quiet --network=host --volume "$(go env GOROOT):/usr/local/go:ro" --volume "$(go env GOMODCACHE):/go/pkg/mod" \
		--volume "$(go env GOCACHE):/cache" --tag localhost/spillway . >/dev/null
	podman image prune --force >/dev/null # what earlier builds left
	tools=$(podman create localhost/tools true)
	podman cp "$tools:/usr/bin/docker-compose" "$folder/bin/"
	podman rm "$tools" >/dev/null
	install tools/podman/docker "$folder/bin/"
}

# not_yet_healthy lists the containers to check. Further checks of healthy ones would take CPU time from a run.
not_yet_healthy() {
	comm -23 <(podman ps --quiet | sort) <(podman ps --quiet --filter health=healthy | sort)
}

# inside is what happens in the namespaces. Without systemd nobody asks for the containers' health, so a loop does.
inside() {
	mount -t tmpfs tmpfs /run # what Podman knows of running containers, here and in the next one, is for this time only
	mount -t tmpfs tmpfs /dev/shm
	ip link set lo up
	podman rm --all --force --volumes >/dev/null # what a killed one left
	podman system service --time=0 "$DOCKER_HOST" &
	until [ -S "${DOCKER_HOST#unix://}" ]; do sleep 0.1; done
	while sleep 1; do not_yet_healthy | xargs --no-run-if-empty -P4 -n1 podman healthcheck run || true; done >/dev/null 2>&1 &
	PATH=$folder/bin:$PATH "$@"
}

if [ "$$" -eq 1 ]; then
	inside "$@"
else
	[ "$(id -u)" -eq 0 ] || { echo "podman has to be root here: sudo $0 $*" >&2; exit 6; }
	for command in podman runc iptables; do # podman alone may have come without the others
		need "$command" "for containers" podman catatonit runc netavark aardvark-dns iptables
	done
	configure
	images
	exec unshare --net --mount --pid --fork --kill-child --mount-proc "$PWD/tools/podman/run.sh" "$@"
fi
