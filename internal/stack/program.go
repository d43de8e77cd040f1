package stack

// Program returns the path of the server program that a stack would start for a service, for
// callers that run it with other settings. promtool is in the same directory as prometheus. Program
// installs nothing.
func Program(source Source, root, service string) (string, error) {
	l, err := locate(Options{Services: []string{service}, Source: source, Root: root})
	if err != nil {
		return "", err
	}
	if l.needsInstall() {
		return "", ErrNoServers
	}
	return l.programs[requirements[service].programs[0]], nil
}
