package loader

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"spillway/internal/analysis/sweep"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
	"spillway/internal/sut/process"
	"spillway/internal/sys/wholefile"
	"spillway/profiles"
)

// Save writes settings into the file of a profile, if the result is valid. It reports whether the file has changed.
func (l *Loader) Save(file string, sets []profile.Set) (isChanged bool, err error) {
	if IsEditable(file) {
		unlock, err := wholefile.Lock(file) // another command may be changing it, too
		if err != nil {
			return false, exit.Usage(err)
		}
		defer unlock()
	}

	source, err := editableSource(file)
	if err != nil {
		return false, err
	}
	stored, err := os.ReadFile(file)
	if err != nil {
		return false, exit.Usage(err)
	}
	encode := textfile.EncoderLike(stored)
	if !bytes.Equal(encode(source.Data), stored) {
		return false, exit.InvalidUsagef("%s is not UTF-8 with one kind of line ending, and was not changed; convert it, or edit it by hand", profile.Printable(file))
	}

	checks := []profile.Check{result.CheckThresholds, l.Files.Reader(Dir(source)), process.Check(nil)}
	p, err := profile.Parse(source, sets, checks...)
	if err == nil {
		_, err = profile.ParsePlan(source, sets, result.CheckThresholdIn)
	}
	var text []byte
	if err == nil {
		text, err = profile.Edit(source, sets, checks...)
	}
	if problems, isInvalid := errors.AsType[profile.Problems](err); isInvalid {
		err = &RefusedError{problems: problems}
	}
	if err != nil {
		return false, exit.Usage(fmt.Errorf("%s was not changed: %w", profile.Printable(file), err))
	}

	for _, line := range slices.Concat(Warnings(p), p.AdjustmentNotes()) {
		l.Notify(line)
	}
	if bytes.Equal(text, source.Data) {
		return false, nil
	}
	if err := wholefile.Write(file, encode(text)); err != nil {
		return false, exit.Environment(fmt.Errorf("%s was not changed: %w", profile.Printable(file), err))
	}
	return true, nil
}

// IsEditable reports whether the argument that names a profile is a regular file.
func IsEditable(arg string) bool {
	info, err := os.Stat(arg)
	return err == nil && info.Mode().IsRegular() && arg != Stdin
}

// editableSource is Resolve for such a file alone.
func editableSource(file string) (profile.Source, error) {
	if IsEditable(file) {
		return Resolve(file, nil)
	}
	if _, err := profiles.Get(file); err == nil {
		return profile.Source{}, exit.InvalidUsagef("%[1]s is a built-in profile; change a copy: spillway profile show %[1]s > my-%[1]s.yaml", file)
	}
	return profile.Source{}, exit.InvalidUsagef("%q is not a file; name that of the profile to change", file)
}

// IsWorthSaving reports whether a key=value is a setting of the system, without a secret. The other keys are conditions
// of the test, or say how it is run and judged.
func IsWorthSaving(setting string) bool {
	key, value, _ := strings.Cut(setting, "=")
	isOfTheTest := slices.ContainsFunc(testKeys, func(section string) bool { return IsAtOrBelow(key, section) })
	isCondition := sweep.IsCondition(profile.Axis{Key: key}) && key != "topology.memory_limit" // a sweep cannot choose it, but advice can
	return !isOfTheTest && !isCondition && !strings.Contains(value, secret.Placeholder)
}

var testKeys = []string{
	"name", "description", "labels", "seed", "thresholds", "expect", "sweep", "plan", "drain", "topology.time_scale",
}

// NeededSettings returns those of the key=value settings that change the file of a profile, and the changed profile. It
// returns nothing if there is no such file, or the result would be invalid.
func NeededSettings(file string, settings []string) (needed []string, changed *profile.Profile) {
	source, sourceErr := editableSource(file)
	sets, setsErr := ParseSets(settings)
	changed, err := profile.Parse(source, sets)
	if cmp.Or(sourceErr, setsErr, err) != nil {
		return nil, nil
	}

	needed = slices.Clone(settings)
	for i := range slices.Backward(settings) {
		others := slices.Delete(slices.Clone(sets), i, i+1)
		if p, err := profile.Parse(source, others); err == nil && bytes.Equal(profile.MarshalWithSecrets(p), profile.MarshalWithSecrets(changed)) {
			sets = others
			needed = slices.Delete(needed, i, i+1)
		}
	}
	return needed, changed
}
