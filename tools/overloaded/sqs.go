package main

import (
	"context"
	"errors"
	"os"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func consumeSQS(stopping context.Context, handle handler) error {
	key := aws.Credentials{AccessKeyID: os.Getenv("LOGIN"), SecretAccessKey: os.Getenv("PASSWORD")}
	client := sqs.New(sqs.Options{
		Region: os.Getenv("REGION"), BaseEndpoint: new(os.Getenv("ADDRESS")),
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil }),
	})
	queue := new(os.Getenv("QUEUE"))
	ctx := context.WithoutCancel(stopping) // a cancelled receive would still hide its message
	for stopping.Err() == nil {
		batch, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: queue, MaxNumberOfMessages: 1, WaitTimeSeconds: 1})
		if err != nil {
			return err
		}
		for _, m := range batch.Messages {
			switch err = handle([]byte(aws.ToString(m.Body)), true, sleep); {
			case errors.Is(err, errFailed):
				_, err = client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{QueueUrl: queue, ReceiptHandle: m.ReceiptHandle})
			case err == nil:
				_, err = client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: queue, ReceiptHandle: m.ReceiptHandle})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
