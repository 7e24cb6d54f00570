import {
  type Attributes,
  type Context,
  context,
  type Link,
  propagation,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  type Tracer,
  trace,
} from '@opentelemetry/api';
import { fieldOf, reasonOf } from '@quorate/patterns/base';
import { invalid, isInstance, shown } from '../../runtime/errors/engine-error.ts';
import { observeOnce } from '../../runtime/tracing/observe.ts';
import type { OperationCall, OperationKind } from '../../runtime/tracing/operation.ts';
import { checkKnown, type Names } from '../../runtime/validation/arguments.ts';

const OPTIONS: Names<TraceOptions> = { tracer: true };

/** Options of {@link traceOperations}. */
export interface TraceOptions {
  /** The tracer to use. Defaults to the global provider's tracer named `quorate`. */
  readonly tracer?: Tracer;
}

/** The key for the global provider's tracer. */
const GLOBAL = {};

/** The fields of an operation that a span attribute can hold. */
function attributesOf(call: OperationCall): Attributes {
  const attributes: Attributes = {};
  for (const [name, value] of Object.entries(call)) {
    if (name === 'result' || name === 'error') continue;
    if (typeof value === 'bigint') attributes[`quorate.${name}`] = String(value);
    else if (value instanceof Date) attributes[`quorate.${name}`] = value.toISOString();
    else if (['string', 'number', 'boolean'].includes(typeof value)) attributes[`quorate.${name}`] = value as string;
  }
  return attributes;
}

/** The semantic conventions for messaging, by which tracing tools recognise the producers and consumers of a queue. */
function messagingAttributesOf(kind: OperationKind, call: OperationCall): Attributes {
  if (kind !== 'queue.add' && kind !== 'queue.run' && kind !== 'queue.batch') return {};
  const { id, count = 1 } = call as Partial<OperationCall<'queue.add'> & OperationCall<'queue.run'>>;
  return {
    'messaging.system': 'quorate',
    'messaging.destination.name': call.name,
    'messaging.operation.type': kind === 'queue.add' ? 'send' : 'process',
    'messaging.operation.name': kind === 'queue.add' ? 'add' : 'run',
    ...(id !== undefined && { 'messaging.message.id': id }),
    ...(count > 1 && { 'messaging.batch.message_count': count }),
  };
}

/** A low-cardinality value for `error.type`. */
const typeOf = (error: Error): string =>
  [fieldOf(error, 'code'), fieldOf(error, 'name')].find((each) => typeof each === 'string') ?? '_OTHER';

/**
 * These operations are started by a timer, so the context that once declared them is not their parent. The same holds
 * for their locks, and for the locks of sagas, which last as long as the process.
 */
const SCHEDULED: readonly OperationKind[] = ['job.run', 'outbox.deliver'];
const BACKGROUND_LOCKS = /^(?:job|outbox|saga)\//;
const isBackground = (kind: OperationKind, name: string): boolean =>
  SCHEDULED.includes(kind) || (kind.startsWith('lock.') && BACKGROUND_LOCKS.test(name));

/**
 * A queued job continues the trace of the call that added it, never that of the call that started its worker. Likewise,
 * an actor's handlers and commits run in batches, whose active context belongs to an unrelated call.
 */
const DETACHED: readonly OperationKind[] = ['queue.run', 'queue.batch', 'stream.consume', 'actor.run', 'actor.commit'];

function parentOf(kind: OperationKind, call: OperationCall): Context {
  if (!DETACHED.includes(kind)) return context.active();
  const { count = 1, traceContext, traceContexts } = call as Partial<OperationCall<'stream.consume'>>;
  // A batch of several items belongs to none of their traces.
  return count > 1 ? ROOT_CONTEXT : propagation.extract(ROOT_CONTEXT, traceContext ?? traceContexts?.[0] ?? {});
}

/** The spans in which the items of a batch were added. Items of one call share theirs. */
function linksOf(call: OperationCall): Link[] {
  const links = new Map<string, Link>();
  for (const carrier of (call as Partial<OperationCall<'queue.batch'>>).traceContexts ?? []) {
    const span = trace.getSpanContext(propagation.extract(ROOT_CONTEXT, carrier));
    if (span !== undefined) links.set(`${span.traceId} ${span.spanId}`, { context: span });
  }
  return [...links.values()];
}

/** The field into which each kind of operation receives the context that travels with it. */
const CARRIERS: Partial<Record<OperationKind, string>> = {
  'queue.add': 'traceContext',
  'stream.append': 'traceContext',
  'actor.call': 'traceContext',
  'actor.run': 'sendContext',
};

const SPAN_KINDS: Partial<Record<OperationKind, SpanKind>> = {
  'queue.add': SpanKind.PRODUCER,
  'queue.run': SpanKind.CONSUMER,
  'queue.batch': SpanKind.CONSUMER,
  'stream.append': SpanKind.PRODUCER,
  'stream.consume': SpanKind.CONSUMER,
  'actor.call': SpanKind.CLIENT,
  'actor.run': SpanKind.SERVER,
};

/** These operations run application code, whose spans become their children. */
const ENCLOSING: readonly OperationKind[] = [
  'once',
  'job.run',
  'outbox.deliver',
  'queue.run',
  'queue.batch',
  'stream.consume',
  'saga.step',
  'workflow.step',
  'cache.fill',
  'actor.run',
];

/**
 * Creates an OpenTelemetry span, such as `quorate job.run`, for each operation of the coordinators in this process.
 * Spans are children of the caller's span; cron jobs and deliveries start a new trace. A queued job continues the trace
 * that added it, through the global propagator. A batch has links to the traces of its items. Lock names and keys are
 * attributes, not part of the span name.
 *
 * Dispose of the result to stop tracing. Calling this twice does not duplicate spans.
 *
 * The spans of queues also have the standard `messaging.*` attributes. A trace context above 2 KiB is not stored.
 *
 * @example
 * const tracing = traceOperations();
 */
export function traceOperations(options: TraceOptions = {}): Disposable {
  checkKnown('traceOperations', options, OPTIONS);
  const { tracer = trace.getTracer('quorate') } = options;
  if (typeof tracer?.startSpan !== 'function')
    throw invalid(`tracer must be a tracer from getTracer(), not ${shown(tracer)}`);
  return observeOnce(options.tracer ?? GLOBAL, (kind, call) => {
    const parent = parentOf(kind, call);
    const span = tracer.startSpan(
      `quorate ${kind}`,
      {
        attributes: { ...attributesOf(call), ...messagingAttributesOf(kind, call) },
        kind: SPAN_KINDS[kind] ?? SpanKind.INTERNAL,
        links: linksOf(call),
        root: isBackground(kind, call.name),
      },
      parent,
    );
    const within = trace.setSpan(parent, span);
    const carrier = CARRIERS[kind];
    if (carrier !== undefined) propagation.inject(within, fieldOf(call, carrier));
    if (ENCLOSING.includes(kind)) {
      const outer = call.within;
      call.within = (work) => context.with(within, () => (outer === undefined ? work() : outer(work)));
    }
    return (outcome) => {
      // Some fields are set only at the end.
      if (kind === 'once') span.setAttributes(attributesOf(call));
      span.setAttribute('quorate.outcome', outcome);
      if (outcome === 'failed') {
        const error = isInstance(Error, call.error) ? call.error : new Error(reasonOf(call.error));
        span.setAttribute('error.type', typeOf(error));
        try {
          span.recordException(error);
          span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
        } catch {
          // A getter of the error has thrown. Here, that would end the process.
          span.setStatus({ code: SpanStatusCode.ERROR, message: reasonOf(error) });
        }
      }
      span.end();
    };
  });
}
