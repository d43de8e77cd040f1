//go:build linux

package stack

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestJars_versionsMatchImages(t *testing.T) {
	t.Parallel()
	compose := must.Get(composeFiles.ReadFile("compose/compose.yml"))(t)
	for service, want := range map[string]struct{ jar, image string }{
		Kafka: {"/kafka_2.13-" + kafkaVersion + ".jar", "image: apache/kafka:" + kafkaVersion},
		SQS:   {"/elasticmq-server_2.13-" + elasticMQVersion + ".jar", "image: softwaremill/elasticmq:" + elasticMQVersion},
	} {
		list, err := jarLists.ReadFile("jars/" + service + ".sha256")
		if err != nil || !strings.Contains(string(list), want.jar+"\n") {
			t.Errorf("no %s in the list of %s, %v", want.jar, service, err)
		}
		if !strings.Contains(string(compose), want.image+"\n") {
			t.Errorf("the container of %s is not of %s", service, want.image)
		}
	}
}

func TestJars_verifiedAndReadable(t *testing.T) {
	bin := t.TempDir()
	maven := `#!/bin/sh
for last; do :; done
printf first >"${last#*=}/a-1.jar"
`
	must.Do(t, os.WriteFile(filepath.Join(bin, "mvn"), []byte(maven), 0o700))
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	good := fmt.Sprintf("%x  org/a/1/a-1.jar\n", sha256.Sum256([]byte("first")))
	for list, wrong := range map[string]error{
		strings.Repeat("0", 64) + "  org/a/1/a-1.jar\n": errChecksum, good + "0  org/absent/1/absent-1.jar\n": os.ErrNotExist, good: nil,
	} {
		folder := filepath.Join(t.TempDir(), "opt", "kafka")
		if err := fetchJars(t.Context(), list, t.TempDir(), folder); !errors.Is(err, wrong) {
			t.Errorf("%s: %v, want %v", list, err, wrong)
		}
		if info, err := os.Stat(filepath.Join(folder, "a-1.jar")); wrong == nil && (err != nil || info.Mode().Perm() != 0o644) {
			t.Errorf("%v, %v: want a jar for all to read", info, err)
		}
	}
}

func TestJars_mavenCoordinates(t *testing.T) {
	t.Parallel()
	for _, service := range []string{Kafka, SQS} {
		list := string(must.Get(jarLists.ReadFile("jars/" + service + ".sha256"))(t))
		var again strings.Builder
		for _, j := range parseJarList(list) {
			fmt.Fprintf(&again, "%s  %s/%s/%s/%s\n", j.sum, strings.ReplaceAll(j.group, ".", "/"), j.artifact, j.version, j.name())
		}
		if again.String() != list {
			t.Errorf("the list of %s has jars that its paths do not name", service)
		}
	}
}
