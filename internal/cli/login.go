package cli

// brokerLogin returns the login that overrides the one in the broker's addresses. A login in an
// explicit --uri overrides the environment, unless --prefer-env-login restores the precedence of
// release fa378d8.
func (a *app) brokerLogin(f *serverFlags) (username, password, credentials string, err error) {
	if f.preferEnvLogin && f.uriVariable == "" {
		password, err = a.password(f)
		return f.username, password, f.credentials, err
	}
	if username, password, credentials, err = a.login(f); err != nil {
		return "", "", "", err
	}
	if f.explicit("uri") && a.loginIgnored(f, username, password) {
		a.warn("the login in --uri is used, not the one in the environment; " +
			"to use that, pass --prefer-env-login or set SPILLWAY_PREFER_ENV_LOGIN=true")
	}
	return username, password, credentials, nil
}

// loginIgnored reports whether the environment has a login that was dropped, and differs from the
// address's.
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
	return password == "" && (f.variable("password-file") != "" || envPassword != "" && envPassword != uriPassword)
}
