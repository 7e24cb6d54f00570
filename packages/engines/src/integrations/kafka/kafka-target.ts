/**
 * Delivers outbox messages to Kafka through the application's producer. The client library is recognised by its shape
 * and never imported.
 */

import { kafkaHash } from '@quorate/patterns/partitioning';
import { lacksField } from '../../backends/support/drivers/driver-versions.ts';
import { type Deliver, outgoingIdOf } from '../../features/outbox/delivery.ts';
import { EngineError, invalid, messageOf, shown } from '../../runtime/errors/engine-error.ts';
import { checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { toJsonText } from '../../runtime/values/to-json.ts';

const OPTIONS: Names<KafkaTargetOptions> = { topic: true };

/** A message as it is passed to the Kafka producer. */
export interface KafkaMessage {
  key: string;
  value: string;
  headers: Record<string, string>;
}

/** A producer of `@platformatic/kafka`, created with `serializers: stringSerializers`. */
export interface KafkaProducer {
  send(options: {
    messages: (KafkaMessage & { topic: string })[];
    acks: number;
    partitioner: () => number;
    idempotent?: boolean;
  }): Promise<unknown>;
}

/** A connected producer of KafkaJS 2. */
export interface KafkaJsProducer {
  send(record: { topic: string; messages: KafkaMessage[]; acks: number }): Promise<unknown>;
  sendBatch: unknown;
}

/** Options of {@link kafkaTarget}. */
export interface KafkaTargetOptions {
  /** The topic to write to. Required. */
  readonly topic: string;
}

/** Waits for all in-sync replicas. The topic's `min.insync.replicas` sets how many there must be. */
const ACKS_ALL = -1;

/**
 * The error codes that the message itself causes: MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE and INVALID_RECORD. An
 * operator can fix any other error between attempts.
 */
const POISON: ReadonlySet<unknown> = new Set([10, 18, 87]);

/**
 * Creates a delivery function for `outbox.relay()` or `stream.consume()` that writes to Kafka. Each record has the
 * message's key, its body as JSON, and `id` and `position` headers. Keys are partitioned as by Kafka's Java client.
 *
 * A message counts as delivered when all in-sync replicas have it. One that the topic can never accept, for example
 * because of its size, is dead-lettered immediately.
 *
 * Duplicates are possible. Consumers can recognise them by `id`, or by `position` if they track it per partition and
 * key. To send tombstones, pass your own function to `relay()`.
 *
 * An idempotent producer can lose messages, so one of KafkaJS is refused, and the option is disabled for the messages
 * of `@platformatic/kafka`. That client crashes the process if a topic is recreated with fewer partitions. Its version
 * 1.35 also does so if a partition has no leader, or if brokers stop responding while `maxInflights` is not above the
 * relay's `concurrentMax`.
 *
 * @example
 * void shared.outbox().relay(kafkaTarget(producer, { topic: 'orders' }));
 */
export function kafkaTarget<M = unknown>(
  producer: KafkaProducer | KafkaJsProducer,
  options: KafkaTargetOptions,
): Deliver<M> {
  if (typeof producer?.send !== 'function')
    throw invalid(`producer must be a Producer of @platformatic/kafka or of KafkaJS, not ${shown(producer)}`);
  // Confluent's producer looks like that of KafkaJS, but rejects every `send` with `acks`.
  if ('dependentAdmin' in producer)
    throw invalid(
      'producers of @confluentinc/kafka-javascript are not supported: pass your own delivery function to relay()',
    );
  checkKnown('kafkaTarget', options, OPTIONS);
  const { topic } = options ?? {};
  if (typeof topic !== 'string' || topic === '') throw invalid(`topic must be a non-empty string, not ${shown(topic)}`);
  // In idempotent mode, both clients can reuse a sequence number for another message, which the broker acknowledges as
  // a duplicate.
  if ((producer as { isIdempotent?(): boolean }).isIdempotent?.() === true)
    throw invalid(
      'an idempotent KafkaJS producer loses messages when a response is lost: create the producer without that option',
    );
  if (lacksSerializers(producer))
    throw invalid('create the Producer of @platformatic/kafka with { serializers: stringSerializers }');
  return async (delivery) => {
    const { key, body, position } = delivery;
    const message = {
      key,
      value: toJsonText(body),
      headers: { id: outgoingIdOf(delivery), position: String(position) },
    };
    try {
      if ('sendBatch' in producer) expectWritten(await producer.send({ topic, messages: [message], acks: ACKS_ALL }));
      else {
        const partitioner = (): number => kafkaHash(key);
        const messages = [{ ...message, topic }];
        expectSent(await producer.send({ messages, acks: ACKS_ALL, partitioner, idempotent: false }));
      }
    } catch (error) {
      throw classified(topic, error);
    }
  };
}

/** Without a serializer, `@platformatic/kafka` writes other bytes in place of a string, and reports success. */
function lacksSerializers(producer: object): boolean {
  const symbols = Object.getOwnPropertySymbols(producer).filter(({ description }) =>
    description?.startsWith('plt.kafka.'),
  );
  if (symbols.length === 0) return false;
  const key = symbols.find(({ description }) => description === 'plt.kafka.base.options');
  if (key === undefined) throw lacksField('@platformatic/kafka', 'the symbol of its options', 'check the serializers');
  const { serializers, registry } = Reflect.get(producer, key);
  return registry === undefined && ['key', 'value', 'headerKey', 'headerValue'].some((part) => !serializers?.[part]);
}

/** The NestJS client also has a `send`, but it returns an Observable and sends nothing until that is subscribed to. */
function expectSent(response: unknown): void {
  if (typeof Object(response).subscribe === 'function')
    throw new Error(
      'send() returned an Observable and sent nothing: use a Producer of @platformatic/kafka or of KafkaJS',
    );
}

/** KafkaJS can confuse two brokers. It then sends no records, and resolves with an empty list of partitions. */
function expectWritten(partitions: unknown): void {
  if (Array.isArray(partitions) && partitions.length === 0)
    throw new Error(
      'no partition acknowledged the message, because KafkaJS has confused its brokers: disconnect() and connect() the producer, and use a distinct address for each broker',
    );
}

/** Classifies a client's error by the broker's errors, which clients wrap several levels deep. */
function classified(topic: string, error: unknown): EngineError {
  const causes = innermost(error);
  const poison = causes.find(({ apiCode, code }) => POISON.has(apiCode ?? code));
  if (poison !== undefined)
    return new EngineError('refused', `topic ${topic} can never accept this message: ${messageOf(poison)}`, {
      cause: error,
    });
  const reasons = [...new Set(causes.map(messageOf))].join(', ');
  return new EngineError('unavailable', `delivery to topic ${topic} failed: ${reasons}`, {
    cause: error,
  });
}

interface ClientError {
  readonly apiCode?: unknown;
  readonly code?: unknown;
  readonly errors?: unknown;
  readonly cause?: unknown;
}

function innermost(error: unknown, depth: number = 0): ClientError[] {
  const { errors, cause } = (error ?? {}) as ClientError;
  const inner = Array.isArray(errors) && errors.length > 0 ? errors : cause === undefined ? [] : [cause];
  if (inner.length === 0 || depth === 10) return [(error ?? {}) as ClientError];
  return inner.flatMap((each) => innermost(each, depth + 1));
}
