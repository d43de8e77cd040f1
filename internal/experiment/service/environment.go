package service

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"text/template"

	"spillway/internal/input/secret"
	"spillway/internal/profile"
)

// Environment returns the variables of the service: a few of ours, by which programs find what they need, then those of the profile. No other is
// handed down, since it could lead the load to somebody's real server.
func Environment(own map[string]string, s *Servers) ([]string, error) {
	var env []string
	for _, line := range os.Environ() {
		if name, _, _ := strings.Cut(line, "="); handedDown(name) {
			env = append(env, line)
		}
	}
	t := templates{values: s.values(), env: variable, used: map[string]bool{}}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		value, err := t.fill(own[name])
		if err != nil {
			return nil, fmt.Errorf("service.env.%s: %w", name, err)
		}
		env = append(env, name+"="+value)
	}
	return env, s.fit(t.used)
}

// AddSecrets adds the values that {{env}} gives the service to a set.
func AddSecrets(p *profile.Profile, to *secret.Set) {
	t := templates{values: blankServers(p.Broker).values(), used: map[string]bool{}, env: func(name string) (string, error) {
		value := os.Getenv(name)
		to.AddPrivate(value)
		to.Scan(name, value)
		return value, nil
	}}
	for _, text := range p.Service.Env {
		_, _ = t.fill(text) // Environment reports an invalid template
	}
}

func handedDown(name string) bool {
	switch name {
	case "PATH", "HOME", "TMPDIR", "LANG", "TZ", "JAVA_HOME", "VIRTUAL_ENV":
		return true
	default:
		return strings.HasPrefix(name, "LC_") || strings.HasPrefix(name, "PYTHON")
	}
}

// variable returns one of ours, which the profile has named.
func variable(name string) (string, error) {
	value, set := os.LookupEnv(name)
	if !set {
		return "", fmt.Errorf("$%s is not set", name)
	}
	return value, nil
}

// templates fills values into texts, and remembers which.
type templates struct {
	values map[string]string
	env    func(name string) (string, error)
	used   map[string]bool
}

func (t *templates) fill(text string) (string, error) {
	known := template.FuncMap{"env": t.env}
	for name, value := range t.values {
		known[name] = func() string {
			t.used[name] = true
			return value
		}
	}
	parsed, err := template.New("value").Funcs(known).Parse(text)
	if err != nil {
		return "", fmt.Errorf("%w; known are %s", err, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
	}
	var out strings.Builder
	err = parsed.Execute(&out, nil)
	return out.String(), err
}

// CheckEnvironment is a check of profiles: every value must be one that can be filled in, and what disturbs the network has to reach the service.
func CheckEnvironment(p *profile.Profile, report func(path, message string)) {
	servers := blankServers(p.Broker)
	t := templates{values: servers.values(), env: func(string) (string, error) { return "", nil }, used: map[string]bool{}}
	sound := true
	for _, name := range slices.Sorted(maps.Keys(p.Service.Env)) {
		if _, err := t.fill(p.Service.Env[name]); err != nil {
			report("service.env."+name, err.Error())
			sound = false
		}
	}
	if !sound || !p.Service.Given() || p.InUse() {
		return
	}
	for _, target := range []struct {
		name      string
		addresses []string
	}{
		{profile.TargetBroker, []string{servers.prefix(), servers.prefix() + "_port"}},
		{profile.TargetDatabase, []string{"postgres", "postgres_port", "jdbc"}},
	} {
		if p.Disturbs(target.name) && !slices.ContainsFunc(target.addresses, func(name string) bool { return t.used[name] }) {
			report("service.env", fmt.Sprintf("the profile disturbs the network to the %s, which the service feels only if it connects by the run's address; put {{%s}} into a variable",
				target.name, strings.Join(target.addresses, "}} or {{")))
		}
	}
}
