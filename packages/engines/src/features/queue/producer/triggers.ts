/** What the triggers of queues and workflows share. See docs/internals/workflows.md#triggers-and-event-waits. */
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { CALLER, onBehalfOf } from '../../../runtime/handlers/caller.ts';
import { checkFunction, type Names } from '../../../runtime/validation/arguments.ts';
import type { StreamConsumer } from '../../stream/consuming/stream-consumer.ts';
import type { StreamEvent } from '../../stream/events.ts';
import type { StreamConsumeOptions } from '../../stream/options.ts';
import type { StreamSource } from '../../stream/source.ts';

/** Options of `workflow.on()` and `queue.on()`. */
export interface TriggerOptions extends StreamConsumeOptions {
  /** The name of the consumer group. Default: the name of the workflow or queue. */
  readonly group?: string | undefined;
  /** Where a new trigger starts. It is required if the stream already has events. */
  readonly from?: StreamConsumeOptions['from'];
}

/**
 * Returns the actions for an event: one, several, or undefined or null for none. It may be called more than once for an
 * event, so it must have no side effects, and must return the same actions each time.
 */
export type TriggerFunction<E, Action> = (event: StreamEvent<E>) => Actions<Action> | PromiseLike<Actions<Action>>;

// biome-ignore lint/suspicious/noConfusingVoidType: a function may end without a return statement
type Actions<Action> = Action | readonly Action[] | null | undefined | void;

/** What `on()` and `wf.waitFor()` need of a stream. Pass the result of `shared.stream()`. */
export interface StreamReference<E = unknown> {
  /** The name of the stream. */
  readonly name: string;
  /** Declared only so that TypeScript can infer the event type `E` from the stream. */
  read(): AsyncIterable<StreamEvent<E>>;
}

export const TRIGGER_OPTIONS: Names<TriggerOptions> = {
  group: true,
  from: true,
  concurrentMax: true,
  sizeMax: true,
  attemptsMax: true,
  whenPoisoned: true,
  retryDelayMs: true,
  runMaxMs: true,
  ttlMs: true,
  pollMs: true,
  signal: true,
};

/** The stream event for which a trigger's function has returned an action, such as a job to add. */
export interface Cause {
  readonly stream: string;
  readonly event: StreamEvent;
  /** Returns the action's id. Every delivery of the event gives the action the same id. */
  id(): string;
}

/** The workflow or queue to which a trigger applies its actions. An `Effect` is a validated action, ready to store. */
export interface TriggerTarget<Action, Effect> {
  readonly kind: 'workflow' | 'queue';
  readonly name: string;
  /** Validates an action, and converts it to an effect for `apply`. It stores nothing. */
  prepare(action: Action, cause: Cause): Promise<Effect>;
  /** Stores the effects of consecutive events. Applying the same effects again must change nothing. */
  apply(effects: readonly Effect[], signal: AbortSignal): Promise<void>;
}

/**
 * Returns the internal source of a stream. It is read from the stream object instead of being imported, so that an
 * application that uses only queues does not load the code of streams.
 */
export function sourceOf(stream: StreamReference): StreamSource {
  const source = (stream as { readonly source?: StreamSource } | undefined)?.source;
  if (typeof source?.consume === 'function') return source;
  throw invalid(`the stream must come from shared.stream(), and is ${shown(stream)}`);
}

export function startTrigger<E, Action, Effect>(
  target: TriggerTarget<Action, Effect>,
  stream: StreamReference<E>,
  decide: TriggerFunction<E, Action>,
  options: TriggerOptions,
): StreamConsumer {
  const source = sourceOf(stream);
  checkFunction('the function of a trigger', decide);
  const { kind, name } = target;
  const { group = name } = options;
  const { hooks } = source.log.context;
  // The events of a batch can belong to different tenants, so the `Coordinator`'s `around` hook wraps each call of
  // `decide` separately.
  const decideOn = (event: StreamEvent<E>, attempt: number): ReturnType<typeof decide> => {
    if (!hooks.hasAround) return decide(event);
    const { context } = onBehalfOf(event)[CALLER]!;
    const work = { kind: 'stream', name: stream.name, id: event.id, group, attempt, context } as const;
    return hooks.around(work, () => decide(event));
  };
  const prepare = async (event: StreamEvent, attempt: number, effects: Effect[]): Promise<void> => {
    const result = (await decideOn(event as StreamEvent<E>, attempt)) ?? [];
    const actions: readonly Action[] = Array.isArray(result) ? result : [result as Action];
    for (const [index, action] of actions.entries()) {
      if (typeof action !== 'object' || action === null)
        throw invalid(`the function of a trigger must return objects or undefined, not ${shown(action)}`);
      const id = (): string => fingerprintOf([stream.name, group, event.uniqueId ?? event.id, `${index}`]).slice(0, 32);
      effects.push(await target.prepare(action, { stream: stream.name, event, id }));
    }
  };
  return source.consume({
    group,
    owner: { kind, name, role: 'trigger' },
    identity: [decide, kind, name],
    options,
    async handle(events, { signal, attempt }) {
      const effects: Effect[] = [];
      for (const event of events) await prepare(event, attempt, effects);
      if (effects.length > 0) await target.apply(effects, signal);
    },
  });
}
