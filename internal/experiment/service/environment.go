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

// Environment returns the service's environment: a few inherited variables such as PATH, followed
// by those of the profile. Nothing else is inherited, since it could point the service at a
// production server.
func Environment(profileEnv map[string]string, s *Servers) ([]string, error) {
	var env []string
	for _, line := range os.Environ() {
		if name, _, _ := strings.Cut(line, "="); isInherited(name) {
			env = append(env, line)
		}
	}
	t := templates{values: s.values(), env: lookupEnv, used: map[string]bool{}}
	for _, name := range slices.Sorted(maps.Keys(profileEnv)) {
		value, err := t.fill(profileEnv[name])
		if err != nil {
			return nil, fmt.Errorf("service.env.%s: %w", name, err)
		}
		env = append(env, name+"="+value)
	}
	return env, s.validate(t.used)
}

// AddSecrets adds to a set the values that service.env copies from spillway's environment with
// {{env}}, so that they are masked in the service's output.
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

func isInherited(name string) bool {
	switch name {
	case "PATH", "HOME", "TMPDIR", "LANG", "TZ", "JAVA_HOME", "VIRTUAL_ENV":
		return true
	default:
		return strings.HasPrefix(name, "LC_") || strings.HasPrefix(name, "PYTHON")
	}
}

// lookupEnv implements {{env}}. An unset variable is an error.
func lookupEnv(name string) (string, error) {
	value, set := os.LookupEnv(name)
	if !set {
		return "", fmt.Errorf("$%s is not set", name)
	}
	return value, nil
}

// templates renders the values of service.env, and records which names they use.
type templates struct {
	values map[string]string
	env    func(name string) (string, error)
	used   map[string]bool
}

func (t *templates) fill(text string) (string, error) {
	funcs := template.FuncMap{"env": t.env}
	for name, value := range t.values {
		funcs[name] = func() string {
			t.used[name] = true
			return value
		}
	}
	parsed, err := template.New("value").Funcs(funcs).Parse(text)
	if err != nil {
		return "", fmt.Errorf("%w; known names are %s", err, strings.Join(slices.Sorted(maps.Keys(funcs)), ", "))
	}
	var out strings.Builder
	err = parsed.Execute(&out, nil)
	return out.String(), err
}

// CheckEnvironment is a profile.Check. Every value of service.env must be a valid template, and if
// the profile disturbs the network, the service must connect through the run's proxy.
func CheckEnvironment(p *profile.Profile, report func(path, message string)) {
	servers := blankServers(p.Broker)
	t := templates{values: servers.values(), env: func(string) (string, error) { return "", nil }, used: map[string]bool{}}
	valid := true
	for _, name := range slices.Sorted(maps.Keys(p.Service.Env)) {
		if _, err := t.fill(p.Service.Env[name]); err != nil {
			report("service.env."+name, err.Error())
			valid = false
		}
	}
	if !valid || !p.Service.Configured() || p.ServiceAlreadyRunning() {
		return
	}
	for _, target := range []struct {
		name      string
		addresses []string
	}{
		{profile.TargetBroker, []string{servers.prefix(), servers.prefix() + "_port"}},
		{profile.TargetDatabase, []string{"postgres", "postgres_port", "jdbc"}},
	} {
		if p.UsesProxy(target.name) && !slices.ContainsFunc(target.addresses, func(name string) bool { return t.used[name] }) {
			report("service.env", fmt.Sprintf("the profile disturbs the network to the %s, which affects the service only if it connects to the run's address; put {{%s}} into a variable",
				target.name, strings.Join(target.addresses, "}} or {{")))
		}
	}
}
