// Reserves stock for orders. The switches are in examples/README.md.
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { MicroserviceOptions, Transport } from '@nestjs/microservices';
import { connect } from 'amqplib';
import { DEFECT, OrdersController, RETRY_DELAYS_MS, retryQueue } from './orders.controller.js';

const QUEUE = 'orders';
const PARKING_QUEUE = 'orders.parking';

@Module({ controllers: [OrdersController] })
class AppModule {}

/** Declares the retry and parking queues. Nest declares only the one that it consumes. */
async function declareQueues(url: string): Promise<void> {
  const connection = await connect(url);
  const channel = await connection.createChannel();
  await channel.assertQueue(PARKING_QUEUE);
  await Promise.all(
    RETRY_DELAYS_MS.map((ms) => channel.assertQueue(retryQueue(ms), { messageTtl: ms, deadLetterExchange: '', deadLetterRoutingKey: QUEUE })),
  );
  await connection.close();
}

async function bootstrap(url: string): Promise<void> {
  await declareQueues(url);
  const app = await NestFactory.createMicroservice<MicroserviceOptions>(AppModule, {
    transport: Transport.RMQ,
    options: {
      urls: [url],
      queue: QUEUE,
      queueOptions: { durable: true, deadLetterExchange: '', deadLetterRoutingKey: PARKING_QUEUE },
      noAck: DEFECT === 'auto-ack', // true is Nest's default
      prefetchCount: Number(process.env.PREFETCH ?? 10),
    },
  });
  app.enableShutdownHooks();
  await app.listen();
}

await bootstrap(process.env.AMQP_URL ?? 'amqp://localhost');
