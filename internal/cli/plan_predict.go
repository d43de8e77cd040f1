package cli

import (
	"context"
	"errors"

	"spillway/internal/analysis/plan"
	"spillway/internal/experiment/planrun"
	"spillway/internal/sys/interrupt"
)

// runPrediction prints what the model predicts for a run of a profile, and saves it with -o.
func runPrediction(ctx context.Context, a *app, f *planFlags) error {
	saves := f.out != "" && sourceVariable(f.servers.flags.Lookup("out")) == "" // that variable is meant for plans
	if err := checkAnswerDir(f.out, plan.PredictCommand); saves && err != nil {
		return err
	}
	prediction, err := interrupt.Call(a.interrupted, func() (*plan.Prediction, error) {
		return planrun.Predict(f.from, f.predict, f.sets, simulationProgress(a, f))
	})
	if err != nil {
		return err
	}

	out := answerOutput{verbose: f.verbose}
	if saves {
		out.dir = f.out
	}
	if !f.json {
		return giveAnswer(ctx, a.stdout, prediction, out)
	}

	if saves {
		_, err = saveAnswer(ctx, f.out, prediction)
	}
	return errors.Join(err, printJSON(a.stdout, prediction.Measures))
}
