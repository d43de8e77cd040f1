# Sourced by the scripts of CI and of the studies. Nothing else installs packages on the host.

# need COMMAND WHAT_FOR PACKAGES... installs Debian packages, when the machine lacks the command that they bring.
need() {
	local command=$1 what_for=$2
	shift 2
	if command -v "$command" >/dev/null; then
		return
	fi
	echo "installing $1 $what_for"
	apt_install "$@"
}

# apt_install PACKAGES... installs Debian packages, with sudo unless the user is root.
apt_install() {
	local root=()
	if [ "$(id -u)" -ne 0 ]; then
		root=(sudo)
	fi
	"${root[@]}" apt-get install -y -qq -o DPkg::Lock::Timeout=300 --no-install-recommends "$@" >/dev/null ||
		{ "${root[@]}" apt-get update -qq && "${root[@]}" apt-get install -y -qq -o DPkg::Lock::Timeout=300 --no-install-recommends "$@" >/dev/null; }
}
