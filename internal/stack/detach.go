package stack

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// SupervisorReport is the one line that a supervisor prints when its stack is up or has failed.
// Exactly one field is set.
type SupervisorReport struct {
	State *State     `json:"state,omitempty"`
	Error *wireError `json:"error,omitempty"`
}

// WriteReport writes a SupervisorReport with err, or with state if err is nil.
func WriteReport(w io.Writer, state State, err error) error {
	report := SupervisorReport{State: &state}
	if err != nil {
		wireErr := toWire(err)
		report = SupervisorReport{Error: &wireErr}
	}
	return json.NewEncoder(w).Encode(report)
}

// Detach starts a supervisor that outlives this process and runs a stack until its TTL expires. It
// returns when the stack is up.
func Detach(ctx context.Context, o SuperviseOptions) (State, error) {
	socket, err := socketPath("")
	if err != nil {
		return State{}, err
	}
	picked, err := Pick(ctx, o.Stack)
	if err != nil {
		return State{}, err
	}
	o.Stack.Source = picked.Source
	if err := Install(ctx, o.Stack); err != nil { // in this process, so that the caller sees the progress
		return State{}, err
	}
	log, err := os.OpenFile(socket+".log", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return State{}, fmt.Errorf("open the supervisor's log: %w", err)
	}
	defer log.Close()
	if err := callerAccount().chown(log.Name()); err != nil { // otherwise the caller could not write to the log again without sudo
		return State{}, fmt.Errorf("set the owner of the supervisor's log: %w", err)
	}
	if o.Stack.Root != "" { // the supervisor has another working directory
		if o.Stack.Root, err = filepath.Abs(o.Stack.Root); err != nil {
			return State{}, err
		}
	}
	cmd, err := supervisorCommand(ctx, o.Stack, "--supervisor", "--ttl="+o.TTL.String(), "--socket="+socket)
	if err != nil {
		return State{}, err
	}
	cmd.Stderr = log
	cmd.Dir = "/" // so that the caller's directory can be unmounted while the servers run
	state, err := launchSupervisor(ctx, cmd)
	printWarnings(o.Stack, versionsOf(state.Services))
	return state, err
}

// supervisorCommand re-executes this program as a supervisor. It ignores cancellation, because it
// outlives this process.
func supervisorCommand(ctx context.Context, o Options, extraArgs ...string) (*exec.Cmd, error) {
	executable, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this executable: %w", err)
	}
	args := append([]string{"stack", "up"}, extraArgs...)
	if len(o.Services) > 0 {
		args = append(args, "--services="+strings.Join(o.Services, ","))
	}
	if o.Source != SourceAuto {
		args = append(args, "--source="+string(o.Source))
	}
	if o.Root != "" {
		args = append(args, "--root="+o.Root)
	}
	if n := o.nodes(); n > 1 {
		args = append(args, "--nodes="+strconv.Itoa(n))
	}
	if o.Fsync {
		args = append(args, "--fsync")
	}
	return exec.CommandContext(context.WithoutCancel(ctx), executable, args...), nil
}

// launchSupervisor starts the command in its own session and waits for its report.
func launchSupervisor(ctx context.Context, cmd *exec.Cmd) (State, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C reaches only this process, which stops the supervisor gracefully
	output, err := cmd.StdoutPipe()
	if err != nil {
		return State{}, fmt.Errorf("start the supervisor: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return State{}, fmt.Errorf("start the supervisor: %w", err)
	}
	stopWatching := context.AfterFunc(ctx, func() { _ = cmd.Process.Signal(syscall.SIGTERM) }) // the supervisor may have exited already
	defer stopWatching()
	var report SupervisorReport
	line, err := bufio.NewReader(output).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, &report)
	}
	switch {
	case ctx.Err() != nil:
		return State{}, errors.Join(context.Cause(ctx), cmd.Wait())
	case err != nil:
		return State{}, fmt.Errorf("the supervisor exited without a report: %w", errors.Join(err, cmd.Wait()))
	case report.Error != nil:
		_ = cmd.Wait() // its exit code adds nothing to the reported error
		return State{}, fromWire(*report.Error)
	default:
		return *report.State, nil
	}
}
