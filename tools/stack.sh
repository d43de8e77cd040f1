# Sourced by the scripts beside it: one stack for several runs, or for all tests. A stack that is up already is used and
# left up; one that was started here is taken down when the script ends, however it ends.

# stack_life bounds a stack whose script was killed before it could take it down.
stack_life=4h
stack_is_ours=no
every_service=rabbitmq,jetstream,kafka,sqs,postgres

# stack_up FLAGS... gives the flags to "stack up".
stack_up() {
	if bin/spillway stack status >/dev/null 2>&1; then
		echo "using the stack that is up"
		return
	fi
	bin/spillway stack up --detach --ttl "$stack_life" "$@" >/dev/null || return
	stack_is_ours=yes
}

# install_brokers SERVICES installs the other brokers if the list is that of every service.
install_brokers() {
	[ "$1" != "$every_service" ] || bin/spillway stack setup --with jetstream,kafka,sqs >/dev/null
}

# test_stack_up SERVICES starts these, and exports their addresses as SPILLWAY_TEST_*. Under no other names: a test of the command
# line must not find servers in its environment by chance.
test_stack_up() {
	install_brokers "$1"
	stack_up --services "$1"
	eval "$(bin/spillway stack env --prefix SPILLWAY_TEST_)"
}

stack_down() {
	if [ "$stack_is_ours" = yes ]; then
		stack_is_ours=no
		bin/spillway stack down >/dev/null || echo "the stack could not be taken down: bin/spillway stack status" >&2
	fi
}
