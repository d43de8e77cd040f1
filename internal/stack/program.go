package stack

// PrometheusProgram returns the path of the Prometheus that a stack would start, for callers that
// need one with other flags. promtool is in the same directory. It installs nothing.
func PrometheusProgram(source Source, root string) (string, error) {
	l, err := locate(Options{Services: []string{Prometheus}, Source: source, Root: root})
	if err != nil {
		return "", err
	}
	if l.pending() {
		return "", ErrNoServers
	}
	return l.programs["prometheus"], nil
}
