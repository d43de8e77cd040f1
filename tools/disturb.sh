# shellcheck shell=bash
# Sourced. `disturbed COMMAND...` runs a command under tools/disturb with the flags of $DISTURB, or by itself if that is empty.

disturb=() # the words before the command
if [ -n "${DISTURB:-}" ]; then
	go build -buildvcs=false -o bin/disturb ./tools/disturb
	read -ra disturb <<<"$DISTURB"
	disturb=("$PWD/bin/disturb" "${disturb[@]}")
fi
disturbed() { "${disturb[@]}" "$@"; }
