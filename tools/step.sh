# Sourced by the scripts of CI and by test.sh.

# cpu_ticks prints the time that all CPUs have spent idle, and in total (proc_stat(5)).
cpu_ticks() {
	awk '{ for (i = 2; i <= 9; i++) all += $i; printf "%.0f %.0f\n", $5 + $6, all; exit }' /proc/stat
}

# step NAME COMMAND... reports how long a command took, and how much of the machine was left for other work.
step() {
	local name=$1 began=$SECONDS code=0 idle all idle_after all_after
	shift
	echo "== $name"
	read -r idle all < <(cpu_ticks)
	"$@" </dev/null || code=$?
	read -r idle_after all_after < <(cpu_ticks)
	echo "== $name took $((SECONDS - began)) s, CPUs $((100 * (idle_after - idle) / (all_after - all + 1))) % idle"
	return "$code"
}
