/** What the triggers of queues and workflows share. See docs/internals/workflows.md#triggers-and-event-waits. */
import { rejects } from '@quorate/patterns/base';
import type { Context } from '../../../runtime/context.ts';
import type { Running } from '../../../runtime/declarations.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { CALLER, onBehalfOf } from '../../../runtime/handlers/caller.ts';
import { boundary, checked, checkFunction, type Names } from '../../../runtime/validation/arguments.ts';
import type { Companion } from '../../queue-jobs/companion-queues.ts';
import type { StreamConsumer } from '../../stream/consuming/stream-consumer.ts';
import type { StreamEvent } from '../../stream/events.ts';
import type { StreamConsumeOptions } from '../../stream/options.ts';
import type { StreamSource } from '../../stream/source.ts';
import { Standby } from '../companions.ts';
import { actionIdOf, type Cause, type StoredActions } from './stored-actions.ts';

/** Options of `workflow.on()` and `queue.on()`. */
export interface TriggerOptions extends StreamConsumeOptions {
  /** The name of the consumer group. Default: the name of the workflow or queue. */
  readonly group?: string | undefined;
  /** Where a new trigger starts. Default: the moment of the `on()` call. */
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

/** A batch applies its effects once they fill this fraction of the heap's budget for pending calls. */
const EFFECTS_SHARE = 1 / 64;
/** The approximate size of an effect without its payload. */
const EFFECT_BYTES = 500;

const TRIGGER = boundary<StreamConsumer>('consumer', { stop: rejects(), stopWhenCaughtUp: rejects() });

/** The workflow or queue to which a trigger applies its actions. An `Effect` is a validated action, ready to store. */
export interface TriggerTarget<Action, Effect> {
  readonly kind: 'workflow' | 'queue';
  readonly name: string;
  readonly stored: StoredActions<Action>;
  /** Serves the stored actions. */
  readonly companion: Companion;
  /** Called before the trigger joins its group. */
  register?(stream: string, group: string): Promise<void>;
  /** Returns the approximate size of an effect's payload, in bytes. */
  sizeOf(effect: Effect): number;
  /** Validates an action, and converts it to an effect for `apply`. It stores nothing. */
  prepare(action: Action, cause: Cause): Promise<Effect>;
  /** Applies the effects of consecutive events, and stores the refused ones. A second call must change nothing. */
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
  const { context } = source.log;
  const { hooks } = context;
  // The events of a batch can belong to different tenants, so the `Coordinator`'s `around` hook wraps each call of
  // `decide` separately.
  const decideOn = (event: StreamEvent<E>, attempt: number): ReturnType<typeof decide> => {
    if (!hooks.hasAround) return decide(event);
    const { context } = onBehalfOf(event)[CALLER]!;
    const work = { kind: 'stream', name: stream.name, id: event.id, group, attempt, context } as const;
    return hooks.around(work, () => decide(event));
  };
  const sizeMaxBytes = EFFECTS_SHARE * context.memory.calls.maxBytes;
  const causeOf = (event: StreamEvent, index: number): Cause => {
    const { key, partition, position, time } = event;
    return {
      event: { stream: stream.name, group, key, partition, position, time, index },
      onBehalf: onBehalfOf(event),
      id: () => actionIdOf(stream.name, group, event, index),
    };
  };
  const consumer = source.consume({
    group,
    owner: { kind, name, role: 'trigger' },
    identity: [decide, kind, name],
    options,
    beforeJoin: () => target.register?.(stream.name, group),
    async handle(events, { signal, attempt }) {
      const effects: Effect[] = [];
      let sizeBytes = 0;
      for (const event of events) {
        const result = (await decideOn(event as StreamEvent<E>, attempt)) ?? [];
        const actions: readonly Action[] = Array.isArray(result) ? result : [result as Action];
        for (const [index, action] of actions.entries()) {
          if (typeof action !== 'object' || action === null)
            throw invalid(`the function of a trigger must return objects or undefined, not ${shown(action)}`);
          effects.push(await target.prepare(action, causeOf(event, index)));
          sizeBytes += EFFECT_BYTES + target.sizeOf(effects.at(-1)!);
          if (sizeBytes < sizeMaxBytes) continue;
          await target.apply(effects.splice(0), signal);
          sizeBytes = 0;
        }
      }
      if (effects.length > 0) await target.apply(effects, signal);
    },
  });
  return withStoredActions(context, consumer, target, options);
}

/** Returns a consumer that also serves the target's stored actions, for as long as `consumer` runs. */
function withStoredActions<Action, Effect>(
  context: Context<unknown>,
  consumer: StreamConsumer & Running,
  target: TriggerTarget<Action, Effect>,
  options: TriggerOptions,
): StreamConsumer {
  if (consumer.stopping.aborted) return consumer;
  const standby = new Standby(context, target.companion, options);
  let catchingUp = 0;
  const stopIfUnused = async (): Promise<void> => {
    if (consumer.stopping.aborted && catchingUp === 0) await standby.stop();
  };
  consumer.stopping.addEventListener('abort', () => void stopIfUnused().catch(() => {}), { once: true });
  const stop = async (): Promise<void> => void (await Promise.all([consumer.stop(), standby.stop()]));
  const stopWhenCaughtUp = async (): Promise<void> => {
    catchingUp++;
    try {
      await consumer.stopWhenCaughtUp();
      // Try each stored action once more. Waiting for all could take forever, because other triggers may not run.
      await target.stored.wakeAll();
      await standby.stopWhenEmpty({});
    } finally {
      catchingUp--;
      await stopIfUnused();
    }
  };
  return checked({ stop, stopWhenCaughtUp, [Symbol.asyncDispose]: stop }, TRIGGER);
}
