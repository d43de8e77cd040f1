package cli

import (
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"spillway/internal/result/exit"
	"spillway/internal/sys/buildinfo"
)

// newMan is hidden, because only packages and `make install` use it.
func newMan() *cobra.Command {
	return &cobra.Command{
		Use:     "man DIR",
		Short:   "Write the manual pages into a directory",
		Example: "  spillway man share/man/man1",
		Args:    cobra.ExactArgs(1),
		Hidden:  true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if pages, _ := fs.Glob(os.DirFS(args[0]), "spillway*.1"); len(pages) > 0 { // the pattern is valid
				return exit.Environment(fmt.Errorf("%s already has %s; remove the old pages, or name another directory", args[0], pages[0]))
			}
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return exit.Environment(err)
			}
			root := cmd.Root()
			root.DisableAutoGenTag = true // the tag contains the build date
			convertHelpToMarkdown(root)
			header := doc.GenManHeader{Section: "1", Source: "spillway " + buildinfo.Version(), Manual: "spillway"}
			if err := doc.GenManTree(root, &header, args[0]); err != nil {
				return exit.Environment(err)
			}
			return nil
		},
	}
}

// markdownEscaper protects placeholders such as <id> and globs such as *.json.
var markdownEscaper = strings.NewReplacer("<", `\<`, "*", `\*`)

// helpMarkdown converts a command's long help to Markdown. Indented lists become code blocks.
func helpMarkdown(text string) string {
	blocks := strings.Split(strings.ReplaceAll(text, ":\n  ", ":\n\n  "), "\n\n")
	for i, block := range blocks {
		if strings.HasPrefix(block, "  ") {
			blocks[i] = "```\n" + block + "\n```"
		} else {
			blocks[i] = markdownEscaper.Replace(block)
		}
	}
	return strings.Join(blocks, "\n\n")
}

// convertHelpToMarkdown rewrites the help of cmd and its subcommands, because cobra renders manual
// pages from Markdown.
func convertHelpToMarkdown(cmd *cobra.Command) {
	cmd.Long = helpMarkdown(cmd.Long)
	cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Usage = markdownEscaper.Replace(f.Usage) })
	for _, child := range cmd.Commands() {
		convertHelpToMarkdown(child)
	}
}
