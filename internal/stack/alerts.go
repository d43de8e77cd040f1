package stack

// AlertRules returns the Prometheus rule file that a stack's Prometheus loads.
func AlertRules() ([]byte, error) { return composeFiles.ReadFile("compose/" + alertRulesFile) }
