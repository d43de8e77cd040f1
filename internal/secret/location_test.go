package secret

import "testing"

func TestMask_sparesALocationInAnArgument(t *testing.T) {
	t.Parallel()
	for _, argument := range []string{"request.login.token=cookie:csrftoken", "--set=request.login.token=body:/access"} {
		if got := Mask("", argument); got != argument {
			t.Errorf("%s became %s", argument, got)
		}
	}
}
