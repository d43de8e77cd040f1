package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"spillway/internal/result"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

// This file times the commands of waitcases.go as a user waits for them, in this build and in another.

// otherTree has the source and bin/spillway of the other build; see tools/lab.sh.
const otherTree = "bin/other"

// maxWaitGrowth is the most that ten times the input may multiply the wall time.
const maxWaitGrowth = 11

// wait is what a command has cost. CPU time and memory include its children, such as a service, but not the servers.
type wait struct {
	wall, cpu time.Duration
	peakBytes int64
	loadShare *float64 // of the wall time; nil if it made no run
	exitCode  int
}

// waits are the measurements of one case.
type waits struct {
	name         string
	usual, other wait
	large        *wait // nil if the case has one size
}

func (w *waits) ratio() float64 { return w.usual.wall.Seconds() / w.other.wall.Seconds() }

func checkWaits(ctx context.Context, o options) (table string, complete bool, err error) {
	name := func(c waitCase) string { return c.name }
	picked, err := pick(o, waitCases(), name)
	if err != nil {
		return "", false, err
	}
	all, err := withinBudget(ctx, o, picked, name, func(ctx context.Context, c waitCase) (waits, error) { return measureWaits(ctx, c, o.seed) })
	if err != nil {
		return "", false, err
	}

	build, err := currentBuild(ctx)
	return waitsTable(fmt.Sprintf("Measured on %s with %s. The seed was %d.", time.Now().Format(time.DateOnly), build, o.seed), all), false, err
}

func measureWaits(ctx context.Context, c waitCase, seed uint64) (w waits, err error) {
	w.name = c.name
	if w.other, err = measureWait(ctx, otherTree, c, seed, 1); err != nil {
		return w, err
	}
	if w.usual, err = measureWait(ctx, ".", c, seed, 1); err != nil || c.hasOneSize {
		return w, err
	}
	large, err := measureWait(ctx, ".", c, seed, 10)
	w.large = &large
	return w, err
}

// measureWait runs the script of a case in a new directory, and times its command.
func measureWait(ctx context.Context, tree string, c waitCase, seed uint64, size int) (wait, error) {
	tree, err := filepath.Abs(tree)
	if err != nil {
		return wait{}, err
	}
	dir, err := os.MkdirTemp("", "spillway-lab-")
	if err != nil {
		return wait{}, err
	}
	defer os.RemoveAll(dir)
	if err := os.WriteFile(filepath.Join(dir, waitProfile), []byte(c.profile(rand.New(rand.NewPCG(seed, 0)), size)), 0o644); err != nil {
		return wait{}, err
	}

	fmt.Fprintf(os.Stderr, "measuring %s, size %d, in %s\n", c.name, size, tree)
	if c.prepare != "" {
		if _, err := timeScript(ctx, tree, dir, c.prepare); err != nil {
			return wait{}, err
		}
	}
	return timeScript(ctx, tree, dir, c.command)
}

var (
	wallTimeLine = regexp.MustCompile(`wall time of .*, load ([\d.]+),`)
	errNoAnswer  = errors.New("gave no answer")
)

func timeScript(ctx context.Context, tree, dir, script string) (wait, error) {
	cmd := runs.Interruptible(ctx, "sh", "-ec", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "TREE="+tree, "PATH="+filepath.Join(tree, "bin")+":"+os.Getenv("PATH"))
	began := time.Now()
	output, err := cmd.CombinedOutput()
	state := cmd.ProcessState
	if state == nil || !slices.Contains([]int{result.ExitPass, result.ExitMissed, result.ExitInvalid}, state.ExitCode()) {
		return wait{}, fmt.Errorf("%s %w: %w\n%s", script, errNoAnswer, err, output)
	}

	w := wait{wall: time.Since(began), cpu: state.UserTime() + state.SystemTime(), exitCode: state.ExitCode()}
	if usage, ok := state.SysUsage().(*syscall.Rusage); ok {
		w.peakBytes = usage.Maxrss << 10
	}
	if match := wallTimeLine.FindSubmatch(output); match != nil {
		load, _ := strconv.ParseFloat(string(match[1]), 64) // the pattern has only digits
		w.loadShare = new(load / w.wall.Seconds())
	}
	return w, nil
}

// waitsTable has the case first that has gained the least.
func waitsTable(caption string, all []waits) string {
	slices.SortStableFunc(all, func(a, b waits) int { return cmp.Compare(b.ratio(), a.ratio()) })
	seconds := func(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
	rows := [][]string{{"command", "wall time", "against the other build", "CPU time", "peak memory", "load", "exit codes", "ten times the input", evidence.TargetColumn}}
	for _, w := range all {
		load, large, growth := "-", "-", ""
		if w.usual.loadShare != nil {
			load = result.PercentText(*w.usual.loadShare)
		}
		if w.large != nil {
			large = strings.Join([]string{seconds(w.large.wall), seconds(w.large.cpu) + " of CPU", result.BytesText(float64(w.large.peakBytes))}, ", ")
			growth = grade(w.large.wall <= maxWaitGrowth*w.usual.wall)
		}
		rows = append(rows, []string{
			w.name, seconds(w.usual.wall), fmt.Sprintf("%.2fx of %s", w.ratio(), seconds(w.other.wall)),
			fmt.Sprintf("%s (%.2fx)", seconds(w.usual.cpu), w.usual.cpu.Seconds()/w.other.cpu.Seconds()), result.BytesText(float64(w.usual.peakBytes)),
			load, fmt.Sprint(w.usual.exitCode, ", ", w.other.exitCode), large, growth,
		})
	}
	return evidence.Table(caption, rows)
}
