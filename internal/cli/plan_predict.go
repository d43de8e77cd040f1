package cli

import (
	"context"
	"errors"

	"spillway/internal/analysis/plan"
	"spillway/internal/experiment/planrun"
	"spillway/internal/report/terminal"
	"spillway/internal/sys/interrupt"
)

// runPrediction prints what the model predicts for a run of a profile, and saves it with -o.
func (a *app) runPrediction(ctx context.Context, f *planFlags) error {
	saves := f.out != "" && sourceVariable(f.servers.flags.Lookup("out")) == "" // that variable is meant for plans
	if err := checkAnswerDir(f.out, plan.PredictCommand); saves && err != nil {
		return err
	}
	prediction, err := interrupt.Call(a.interrupted, func() (*plan.Prediction, error) {
		return planrun.Predict(f.from, f.predict, f.sets, a.simulationProgress(f))
	})
	if err != nil {
		return err
	}
	text := predictionText(prediction)
	if saves {
		text.page, err = saveAnswer(ctx, f.out, prediction)
	}
	if f.json {
		return errors.Join(err, printJSON(a.stdout, prediction.Measures))
	}
	return errors.Join(err, a.printAnswer(text, f.verbose))
}

func predictionText(p *plan.Prediction) answerText {
	return answerText{
		screen: func(int) terminal.Screen { return terminal.PredictionScreen(p) },
		full:   bindRenderer(terminal.Prediction, p),
	}
}
