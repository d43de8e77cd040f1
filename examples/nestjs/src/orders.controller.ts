import { Controller } from '@nestjs/common';
import { Ctx, EventPattern, Payload, RmqContext } from '@nestjs/microservices';
import type { ConfirmChannel, Message } from 'amqplib';
import { DatabaseError, Pool } from 'pg';

export const DEFECT = process.env.DEFECT;
export const RETRY_QUEUE = 'orders.retry';
const MAX_ATTEMPTS = 30;

// One statement, so the message id and the reservation are committed together.
const RESERVE = `
  WITH claim AS (INSERT INTO processed_messages (message_id) VALUES ($1) ON CONFLICT DO NOTHING RETURNING message_id)
  INSERT INTO reservations (message_id, order_id, sku, count) SELECT message_id, $2, $3, $4 FROM claim`;

interface Order {
  id: string;
  order_id: string;
  sku: string;
  count: number;
}

/** Makes one reservation for each order, however often its message is delivered. */
@Controller()
export class OrdersController {
  // Without a listener, the loss of an idle connection would end the process.
  private readonly pool = new Pool({ connectionString: process.env.DATABASE_URL }).on('error', console.error);

  @EventPattern('order_created')
  async created(@Payload() order: Order, @Ctx() context: RmqContext): Promise<void> {
    const channel = context.getChannelRef() as ConfirmChannel;
    const message = context.getMessage() as Message;
    log('delivered', order.id);
    try {
      const { rowCount } = await this.pool.query(RESERVE, [order.id, order.order_id, order.sku, order.count]);
      log(rowCount ? 'applied' : 'duplicate', order.id);
    } catch (error) {
      log('failed', `${order.id} ${String(error)}`);
      return settleFailure(channel, message, order.id, error);
    }
    if (DEFECT !== 'auto-ack') channel.ack(message);
  }
}

/** Parks an invalid message, and sends any other to the retry queue. */
function settleFailure(channel: ConfirmChannel, message: Message, id: string, error: unknown): void {
  if (DEFECT === 'auto-ack' || DEFECT === 'no-nack') return;
  if (DEFECT === 'requeue') return channel.nack(message);
  const attempt = Number(message.properties.headers?.attempt ?? 1);
  // SQLSTATE classes 22 and 23 are invalid data and constraint violations.
  if (attempt >= MAX_ATTEMPTS || (error instanceof DatabaseError && /^2[23]/.test(error.code ?? ''))) {
    channel.nack(message, false, false);
    return log('parked', id);
  }
  const properties = { ...message.properties, headers: { ...message.properties.headers, attempt: attempt + 1 }, persistent: true };
  channel.sendToQueue(RETRY_QUEUE, message.content, properties, (refused) => {
    try {
      if (refused) channel.nack(message);
      else channel.ack(message);
    } catch (closed) {
      console.error(closed); // the broker delivers the message again
    }
  });
}

function log(event: string, detail: string): void {
  console.log(`${new Date().toISOString()} ${event} ${detail}`);
}
