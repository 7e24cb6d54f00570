/** Shows that each check of the contract fails when its rule is broken. That for the pool is in the servers' test. */
import type { Coordinator } from '@quorate/engines';
import { Suspects } from '@quorate/engines/internal';
import { sleep } from '@quorate/env/async';
import { expect, test } from 'vitest';
import { verify } from './contract.fixture.ts';
import { ACTOR_CALLS, type CheckName, FEATURES, type Feature, QUEUES } from './features.fixture.ts';
import { MEMORY } from './trial.fixture.ts';

interface Fault {
  readonly feature: Feature;
  readonly sabotage?: (shared: Coordinator) => void;
  readonly patienceMs?: number;
  /** The assertion that must notice it. */
  readonly message: RegExp;
}

const named = (name: string): Feature => FEATURES.find((feature) => feature.name === name)!;

/** Handlers start at once, in whatever context is current. */
function bypassHandlers({ context }: Coordinator): void {
  context.handlers.run = (_, attempt) => attempt((_describe, call) => call());
  context.handlers.start = (task) =>
    void Promise.try(() => task.perform((_describe, call) => call())).then(
      (result) => task.onResult(result),
      (error) => task.onError(error),
    );
}

function bypassDeclarations({ context }: Coordinator): void {
  context.declarations.start = (_, begin) => begin(Promise.resolve());
}

/** Changes how features take part in the shutdown. */
function joining(
  change: (participant: Parameters<Coordinator['context']['shutdown']['join']>[0]) => typeof participant,
) {
  return ({ context: { shutdown } }: Coordinator): void => {
    const join = shutdown.join.bind(shutdown);
    shutdown.join = (participant) => join(change(participant));
  };
}

/** Actor calls whose errors are changed on the way to the caller. */
function failingWith(change: (error: Error) => Error): Feature {
  return {
    ...ACTOR_CALLS,
    async start(application) {
      const { submit } = await ACTOR_CALLS.start(application);
      return { submit: (input) => submit(input).catch((error: Error) => Promise.reject(change(error))) };
    },
  };
}

/** A feature that never learns that its handler's errors are final. */
function ignoringRetryable(feature: Feature): Feature {
  return {
    ...feature,
    start(application) {
      const handle: typeof application.handle = async (...parameters) => {
        try {
          return await application.handle(...parameters);
        } catch (error) {
          throw Object.assign(error as Error, { retryable: true });
        }
      };
      return feature.start({ ...application, handle });
    },
  };
}

const FAULTS: Record<Exclude<CheckName, 'connections'>, Fault> = {
  context: { feature: ACTOR_CALLS, sabotage: bypassHandlers, message: /to deeply equal \[\]/ },
  around: { feature: QUEUES, sabotage: bypassHandlers, message: /the name that around has received/ },
  aroundFails: { feature: QUEUES, sabotage: bypassHandlers, message: /the faults that around has not met/ },
  errors: { feature: failingWith(({ message }) => new Error(message)), message: /to match object/ },
  hidesStack: {
    feature: failingWith((error) => Object.assign(error, { trace: error.stack })),
    message: /not to contain/,
  },
  retries: { feature: ignoringRetryable(named('cron jobs')), message: /to have a length of 2 but got 6/ },
  outcomes: {
    feature: { ...QUEUES, start: (app) => QUEUES.start({ ...app, handle: (input) => void app.handle(input) }) },
    message: /waited in vain for another attempt/,
  },
  conflicts: { feature: QUEUES, sabotage: bypassDeclarations, message: /instead of rejecting/ },
  hotReload: { feature: QUEUES, sabotage: bypassDeclarations, message: /to not be called/ },
  drains: {
    feature: named('actor alarms'),
    sabotage: joining((participant) => (participant.handOver ? { handOver: participant.handOver } : participant)),
    message: /to not be called/,
  },
  finishes: {
    feature: QUEUES,
    sabotage: joining(({ handOver, ...others }) => (handOver ? { finish: handOver } : others)),
    message: /actors are closing/,
  },
  aborts: {
    feature: named('locks'),
    sabotage: ({ context: { holdings } }) => Object.assign(holdings, { add: () => holdings }),
    message: /isAborted: false/,
  },
  retriesLeavePool: {
    feature: QUEUES,
    // The backend of a coordinator sends its requests without the runtime's limits.
    sabotage: ({ context, backend }) => Object.assign(context, { backend }),
    message: /to be less than 20/,
  },
  fairness: {
    feature: QUEUES,
    sabotage({ context }) {
      let last: Promise<unknown> = Promise.resolve();
      context.handlers.wrapper = (call) => (last = last.then(call, call));
    },
    message: /waited in vain/,
  },
  yields: { feature: QUEUES, sabotage: bypassHandlers, message: /expected 4 to be less than 4/ },
  crashes: {
    feature: named('sagas'),
    sabotage: ({ context }) => Object.assign(Suspects.of(context.env), { enter: async () => undefined }),
    message: /'start', 'start'/,
  },
  fakeTimers: {
    feature: { ...QUEUES, start: (app) => sleep(app.shared.context.env, 10).then(() => QUEUES.start(app)) },
    patienceMs: 50,
    message: /'hung' to be 'closed'/,
  },
};

test.each(Object.entries(FAULTS))('the check %s fails when its rule is broken', async (name, fault) => {
  await expect(verify(MEMORY, fault.feature, name as CheckName, fault)).rejects.toThrow(fault.message);
});
