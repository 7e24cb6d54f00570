import { context, propagation, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { measureOperations } from '@quorate/engines/metrics';
import { traceOperations } from '@quorate/engines/opentelemetry';
import { Registry } from 'prom-client';
import { expect, onTestFinished, test } from 'vitest';
import { defineActor } from './index.ts';
import { counter } from './simulation/counter.fixture.ts';
import { Fleet } from './simulation/fleet.fixture.ts';

test('a trace follows a call to another process and the message that it sends, and both are measured', async () => {
  const exporter = new InMemorySpanExporter();
  const tracer = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }).getTracer('test');
  const registry = new Registry();
  const observers = [traceOperations({ tracer }), measureOperations(registry)];
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator({
    fields: () => ['span'],
    inject: (from, carrier, setter) => setter.set(carrier, 'span', JSON.stringify(trace.getSpanContext(from))),
    extract: (into, carrier) => (carrier.span ? trace.setSpanContext(into, JSON.parse(carrier.span)) : into),
  });
  onTestFinished(() => {
    for (const observer of observers) observer[Symbol.dispose]();
    context.disable();
    propagation.disable();
  });

  const relay = defineActor('relay', { state: () => 0, calls: { pass: (self) => self.send(counter, 'x').add() } });
  const fleet = new Fleet(1n, { guard: false });
  await fleet.start('a', { relay, counter });
  const client = await fleet.start('b', { relay, counter }, { clientOnly: true });
  await client.run((actors) => actors.relay('r').pass());
  await fleet.wait(100);

  const spans = exporter.getFinishedSpans();
  const spanOf = (kind: string, method: string) =>
    spans.find(({ name, attributes }) => name === `quorate ${kind}` && attributes['quorate.method'] === method)!;
  expect(spanOf('actor.run', 'pass').parentSpanContext?.spanId).toBe(spanOf('actor.call', 'pass').spanContext().spanId);
  expect(spanOf('actor.run', 'add').parentSpanContext?.spanId).toBe(spanOf('actor.run', 'pass').spanContext().spanId);
  const metrics = await registry.metrics();
  expect(metrics).toContain('_count{engine="memory",operation="actor.call",name="relay",outcome="done"} 1');
  expect(metrics).toContain('operation="actor.commit",name="default"');
});
