import { context, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { everything } from '../../runtime/tracing/everything.fixture.ts';
import { traceOperations } from './opentelemetry.ts';

beforeAll(() => void context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable()));
afterAll(() => context.disable());

test("each operation is a span, and is the parent of the application's spans within it", async () => {
  const exporter = new InMemorySpanExporter();
  const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
  const tracer = provider.getTracer('test');
  const around = new Map<string, string | undefined>();
  const tracing = traceOperations({ tracer });
  const request = tracer.startSpan('request');
  await context.with(trace.setSpan(context.active(), request), () =>
    everything((what) => around.set(what, trace.getActiveSpan()?.spanContext().spanId)),
  );
  tracing[Symbol.dispose]();
  const spans = exporter.getFinishedSpans();
  const of = (name: string) => spans.filter((span) => span.name === `quorate ${name}`);
  const idOf = (name: string): string | undefined => of(name)[0]?.spanContext().spanId;
  expect(Object.fromEntries(around)).toEqual({
    lock: request.spanContext().spanId,
    once: idOf('once'),
    cache: idOf('cache.fill'),
    step: idOf('saga.step'),
    outbox: idOf('outbox.deliver'),
    job: idOf('job.run'),
  });
  expect(of('once').map(({ attributes }) => attributes)).toEqual([
    { 'quorate.engine': 'memory', 'quorate.name': 'charge 7', 'quorate.isRepeated': false, 'quorate.outcome': 'done' },
    { 'quorate.engine': 'memory', 'quorate.name': 'charge 7', 'quorate.isRepeated': true, 'quorate.outcome': 'done' },
  ]);
  expect(of('once')[0]?.parentSpanContext?.spanId).toBe(request.spanContext().spanId);
  expect(of('job.run')[0]?.parentSpanContext).toBe(undefined);
  // Locks that last as long as the process belong to no request.
  const roots = of('lock.hold').filter(({ parentSpanContext }) => parentSpanContext === undefined);
  expect(new Set(roots.map(({ attributes }) => attributes['quorate.name']))).toEqual(
    new Set(['saga/orders/0', 'outbox/mail', 'job/report']),
  );
  expect(of('job.run')[0]?.status).toEqual({ code: SpanStatusCode.ERROR, message: 'no paper' });
  expect(of('job.run')[0]?.attributes['error.type']).toBe('Error');
  expect(of('limit.take').map(({ attributes }) => attributes['quorate.outcome'])).toEqual(['done', 'refused']);
});

function propagateSpans(): void {
  propagation.setGlobalPropagator({
    fields: () => ['span'],
    inject: (from, carrier, { set }) => set(carrier, 'span', JSON.stringify(trace.getSpanContext(from))),
    extract: (into, { span }) => (span === undefined ? into : trace.setSpanContext(into, JSON.parse(span))),
  });
  onTestFinished(() => propagation.disable());
}

test('a workflow has one trace across its waits and its children', async () => {
  propagateSpans();
  const tracer = new TracerProvider().getTracer('test');
  using _ = traceOperations({ tracer });
  await using shared = memory();
  const traceId = (): string | undefined => trace.getActiveSpan()?.spanContext().traceId;
  const child = shared.workflow('child', (wf) => wf.step('inner', traceId));
  const parent = shared.workflow('parent', async (wf) => [
    await wf.step('before', traceId),
    await wf.child('child', child, undefined),
    await wf.step('after', traceId),
  ]);
  tracer.startActiveSpan('startup', () => [parent.work(), child.work()]);
  const start = (id: string) => tracer.startActiveSpan('request', () => parent.start(id).then(traceId));
  const [first, second] = await Promise.all([start('1'), start('2')]);
  expect([await parent.result('1'), await parent.result('2')]).toEqual([Array(3).fill(first), Array(3).fill(second)]);
  expect(first).not.toBe(second);
});

test('a queued job continues the trace that added it, and not that of its worker', async () => {
  propagateSpans();
  const exporter = new InMemorySpanExporter();
  const tracer = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }).getTracer('test');
  await using shared = memory();
  const queue = shared.queue('emails');
  const untraced = await queue.add(0);
  using _ = traceOperations({ tracer });
  const traceId = (): string | undefined => trace.getActiveSpan()?.spanContext().traceId;
  const startup = tracer.startActiveSpan('startup', () => queue.work(traceId) && traceId());
  const [request, id] = await tracer.startActiveSpan('request', async () => [
    traceId(),
    await queue.add(1, { attemptsMax: 2 }),
  ]);
  expect(await queue.result(id!)).toBe(request);
  expect([startup, request, undefined]).not.toContain(await queue.result(untraced));
  const spans = exporter.getFinishedSpans();
  const [add, run] = [SpanKind.PRODUCER, SpanKind.CONSUMER].map((kind) => spans.findLast((span) => span.kind === kind));
  expect(add?.attributes).toMatchObject({ 'quorate.name': 'emails', 'quorate.count': 1 });
  const messaging = { 'messaging.system': 'quorate', 'messaging.destination.name': 'emails' };
  expect(add?.attributes).toMatchObject({ ...messaging, 'messaging.operation.type': 'send' });
  expect(run?.attributes).toMatchObject({
    ...messaging,
    'messaging.operation.type': 'process',
    'messaging.message.id': id,
  });
  expect(run?.parentSpanContext?.spanId).toBe(add?.spanContext().spanId);
});

test('a batch has a span with a link to each item, and a debounced job continues the trace of its payload', async () => {
  propagateSpans();
  const exporter = new InMemorySpanExporter();
  const tracer = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }).getTracer('test');
  using _ = traceOperations({ tracer });
  await using shared = memory();
  const [queue, stream] = [shared.queue('emails'), shared.stream('orders')];
  const request = (dedupeKey: string) =>
    tracer.startActiveSpan('request', async (span) => {
      await queue.add(1, { dedupeKey, debounce: true });
      await stream.append([{ key: 'ann', body: 1 }]);
      return span.spanContext().traceId;
    });
  const traces = [await request('a'), await request('a'), await request('b')];
  const active: unknown[] = [];
  const handler = (): void => void active.push(trace.getActiveSpan()?.spanContext().spanId);
  await queue.workBatches(handler).stopWhenEmpty();
  await stream.consumeBatches('totals', handler).stopWhenCaughtUp();
  const spans = active.map((id) => exporter.getFinishedSpans().find((span) => span.spanContext().spanId === id)!);
  expect(spans.map(({ links }) => links.map((link) => link.context.traceId))).toEqual([traces.slice(1), traces]);
  expect(spans.map(({ parentSpanContext }) => parentSpanContext)).toEqual([undefined, undefined]);
});

test('the span around a workflow function has the id of the run', async () => {
  const exporter = new InMemorySpanExporter();
  const tracer = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }).getTracer('test');
  using _ = traceOperations({ tracer });
  await using shared = memory();
  const orders = shared.workflow('orders', async () => {});
  await orders.start('order-7');
  await orders.work().stopWhenEmpty();
  const span = exporter.getFinishedSpans().find(({ name }) => name === 'quorate queue.run');
  expect(span?.attributes).toMatchObject({ 'quorate.name': 'workflow/orders', 'quorate.id': 'order-7' });
});

test('refuses a value that is not a tracer', () => {
  expect(() => traceOperations({ tracer: {} as never })).toThrow('getTracer()');
});

test('an error with a throwing getter fails only its span', async () => {
  const exporter = new InMemorySpanExporter();
  const tracer = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }).getTracer('test');
  using _ = traceOperations({ tracer });
  const error = Object.defineProperty(new Error('away'), 'code', { get: () => JSON.parse('') });
  await using shared = memory();
  await shared.once('k', () => Promise.reject(error)).catch(() => {});
  const span = exporter.getFinishedSpans().find(({ name }) => name === 'quorate once');
  expect(span?.status).toEqual({ code: SpanStatusCode.ERROR, message: 'away' });
});
