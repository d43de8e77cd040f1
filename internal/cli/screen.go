package cli

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/input/secret"
	"spillway/internal/profile"
	"spillway/internal/report/terminal"
)

func addVerboseFlag(cmd *cobra.Command, verbose *bool) {
	cmd.Flags().BoolVar(verbose, "verbose", false, "print all details, not only the answer that fits a screen")
}

// printScreen prints a command's answer. Its commands name the program as the user did, if that was
// a relative path such as bin/spillway.
func (a *app) printScreen(s terminal.Screen) error {
	if masking, ok := a.stdout.(*secret.Writer); ok { // it would not find a secret that was wrapped or cut
		s.Headline, s.Fields = masking.Redact(s.Headline), slices.Clone(s.Fields)
		for i := range s.Fields {
			s.Fields[i].Text = masking.Redact(s.Fields[i].Text)
		}
	}
	s.Links = slices.Clone(s.Links)
	for i, link := range s.Links {
		if args, isCommand := strings.CutPrefix(link.Text, "spillway "); isCommand {
			s.Links[i].Text = programName(os.Args[0]) + " " + args
		}
	}
	_, err := io.WriteString(a.stdout, s.Text(a.columns()))
	return err
}

func programName(invoked string) string {
	if filepath.IsAbs(invoked) || filepath.Base(invoked) != "spillway" {
		return "spillway"
	}
	return profile.ShellWord(invoked)
}

// columns returns the width of the terminal, or 0 if the output is not one.
func (a *app) columns() int {
	if !isTerminal(a.stdout) {
		return 0
	}
	return widthOf(a.stdout)
}
