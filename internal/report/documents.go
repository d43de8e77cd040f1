package report

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/sweep"
	"spillway/internal/drill"
	"spillway/internal/input/textfile"
	"spillway/internal/report/document"
	"spillway/internal/report/drilldoc"
	"spillway/internal/report/gatedoc"
	"spillway/internal/report/plandoc"
	"spillway/internal/report/searchdoc"
	"spillway/internal/report/sweepdoc"
)

// AnswerOf returns an answer as it is read from answer.json in dir, so that a command shows just what `report` will.
func AnswerOf(value any, dir string) (*Answer, error) {
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return parseAnswer(data, dir)
}

// Document builds the answer's document. Its links are relative to pageDir, where its page will be saved. Errors wrap
// ErrNotAnswer.
func (a *Answer) Document(pageDir string) (*document.Document, error) {
	d, err := a.build(document.Folder{Dir: a.dir, PageDir: pageDir})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(a.dir, FileAnswer), err)
	}

	d.Command = a.Command
	d.Sections[0].Note(document.Essential, "Reused", a.Reused.Text())
	return d, nil
}

func (a *Answer) build(folder document.Folder) (*document.Document, error) {
	switch a.Command {
	case drill.Command:
		drills, err := drill.ReadAnswer(a.JSON)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNotAnswer, err)
		}
		return drilldoc.Build(drills, folder), nil
	case "gate":
		return decodeAndBuild(a.JSON, folder, gatedoc.Gate)
	case "compare":
		return decodeAndBuild(a.JSON, folder, gatedoc.Compare)
	case plan.Command:
		return decodeAndBuild(a.JSON, folder, plandoc.Plan)
	case plan.PredictCommand:
		return decodeAndBuild(a.JSON, folder, plandoc.Prediction)
	case "sweep":
		r, err := sweep.Read(a.JSON)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNotAnswer, err)
		}
		return sweepdoc.Build(r, folder), nil
	case search.Command:
		if a.goal == search.ForOutages {
			return decodeAndBuild(a.JSON, folder, searchdoc.Outage)
		}
		return decodeAndBuild(a.JSON, folder, searchdoc.Rate)
	default:
		return nil, fmt.Errorf("%w: unknown command %q", ErrNotAnswer, a.Command)
	}
}

// decodeAndBuild passes an answer of type T to its builder.
func decodeAndBuild[T any](data []byte, folder document.Folder, build func(*T, document.Folder) *document.Document) (*document.Document, error) {
	answer := new(T)
	if err := textfile.JSON(data, answer); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotAnswer, err)
	}
	return build(answer, folder), nil
}
