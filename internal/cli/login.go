package cli

// brokerLogin returns the login that overrides the one in the broker's addresses. A login in a
// --uri on the command line overrides the environment, with a warning if they differ. With
// --prefer-env-login the environment wins, as it did in release fa378d8.
func (a *app) brokerLogin(f *serverFlags) (username, password, credentialsFile string, err error) {
	if f.preferEnvLogin && f.uriVariable == "" {
		password, err = a.password(f)
		return f.username, password, f.credentialsFile, err
	}
	if username, password, credentialsFile, err = a.loginByPrecedence(f); err != nil {
		return "", "", "", err
	}
	if f.onCommandLine("uri") && a.loginIgnored(f, username, password) {
		a.warn("the login in --uri is used, not the one in the environment; " +
			"to use that, pass --prefer-env-login or set SPILLWAY_PREFER_ENV_LOGIN=true")
	}
	return username, password, credentialsFile, nil
}

// loginIgnored reports whether the environment has a login that is not used and differs from the
// one in the URI. username and password are the results of loginByPrecedence.
func (a *app) loginIgnored(f *serverFlags, username, password string) bool {
	inURI := userIn(f.uris)
	if inURI == nil {
		return false
	}
	if username == "" && f.username != "" && f.username != inURI.Username() {
		return true
	}
	uriPassword, _ := inURI.Password()
	envPassword := a.getenv("SPILLWAY_PASSWORD")
	return password == "" && (f.sourceVariable("password-file") != "" || envPassword != "" && envPassword != uriPassword)
}
