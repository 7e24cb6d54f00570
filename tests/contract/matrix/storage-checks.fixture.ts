/** The checks that need only a valid call of a method: namespaces, outcomes, values and failing codecs. */
import { isDeepStrictEqual } from 'node:util';
import { type Codec, type Coordinator, EngineError } from '@quorate/engines';
import { expect } from 'vitest';
import type { Instance, Trial } from '../trial.fixture.ts';
import { encrypting } from '../values.fixture.ts';
import { type Check, LOCAL, READS, type Reference, type Row } from './cells.fixture.ts';
import type { Scene } from './scenes.fixture.ts';

type Call<T> = (target: T, shared: Coordinator, name: string) => unknown;

async function seed<T>(trial: Trial, scene: Scene<T>, name: string): Promise<void> {
  const instance = trial.instance();
  await scene.seed(await scene.open(instance.shared, name), name, instance.shared, trial);
  await trial.close(instance);
}

/** The method neither returns nor changes what is stored under a name that starts with its own. */
function separation<T>(scene: Scene<T>, call: Call<T>): Check {
  return {
    capability: scene.capability,
    async run(trial) {
      const [name, other] = [trial.name, `${trial.name}.neighbour`];
      await Promise.all([name, other].map((each) => seed(trial, scene, each)));
      const { shared } = trial.instance();
      const before = await scene.observe(shared, other);
      const result = await call(await scene.open(shared, name), shared, name);
      expect(JSON.stringify([result])).not.toContain('neighbour');
      expect(await scene.observe(shared, other)).toEqual(before);
    },
  };
}

const refusal = (outcome: 'not-applied' | 'unknown'): EngineError =>
  new EngineError('unavailable', 'the link is cut', { outcome, retryable: outcome === 'unknown' });

/** Fails every request after the first `count`. If `losesReply`, the last of those takes effect without a reply. */
function cutAfter(instance: Instance, count: number, losesReply: boolean): void {
  let sent = 0;
  instance.gate = async (send) => {
    const number = ++sent;
    if (number > count) throw refusal('not-applied');
    const reply = await send();
    if (number === count && losesReply) throw refusal('unknown');
    return reply;
  };
}

/** Wherever the link is cut, an error with the outcome `not-applied` leaves the data as it was. */
function truthfulOutcome<T>(scene: Scene<T>, call: Call<T>): Check {
  return {
    capability: scene.capability,
    async run(trial) {
      const observer = trial.instance().shared;
      let [name, before]: [string | undefined, unknown] = [undefined, undefined];
      for (let cut = 1; cut < 100; cut++) {
        const [count, losesReply] = [Math.floor(cut / 2), cut % 2 === 0];
        if (name === undefined) {
          name = `${trial.name}-${cut}`;
          await seed(trial, scene, name);
          before = await scene.observe(observer, name);
        }
        const instance = trial.instance();
        const target = await scene.open(instance.shared, name);
        cutAfter(instance, count, losesReply);
        const calling = (async () => call(target, instance.shared, name!))();
        const error = await calling.then(
          () => undefined,
          (thrown: unknown) => thrown as EngineError,
        );
        instance.gate = undefined;
        await trial.close(instance);
        const after = await scene.observe(observer, name);
        const where = `cut after request ${count}${losesReply ? ', whose reply is lost' : ''}: ${error}`;
        // The second also shows that the observation would notice what the method does.
        if (error?.outcome === 'not-applied') expect(after, where).toEqual(before);
        else if (error === undefined) return expect(after, where).not.toEqual(before);
        if (!isDeepStrictEqual(after, before)) name = undefined;
      }
      expect.fail('the call never succeeded');
    },
  };
}

/** The row of a method that reads stored data. */
export const reads = <T>(scene: Scene<T>, call: Call<T>): Row => ({ ...READS, namespaces: separation(scene, call) });

/** The row of a method that changes stored data. */
export const writes = <T>(scene: Scene<T>, call: Call<T>): Row => ({
  ...LOCAL,
  namespaces: separation(scene, call),
  outcomes: truthfulOutcome(scene, call),
});

/** The row of a method that changes everything that its filters select. */
export const writesAll = <T>(scene: Scene<T>, call: Call<T>): Row => ({
  ...writes(scene, call),
  arguments: { selects: true },
});

class Money {
  readonly cents = 1950;

  get euros(): number {
    return this.cents / 100;
  }
}

type Store<T> = (target: T, value: unknown, shared: Coordinator, name: string) => unknown;

/** An instance that would lose its getters is refused, and under a codec no request contains the value. */
function wholeAndEncoded<T>(scene: Scene<T>, store: Store<T>): Check {
  return {
    capability: scene.capability,
    async run(trial) {
      const requestsWith = async (name: string, codec?: Codec): Promise<string> => {
        await seed(trial, scene, name);
        const [instance, requests] = [trial.instance(codec && { codec }), [] as unknown[]];
        const target = await scene.open(instance.shared, name);
        const attempt = async (value: unknown): Promise<unknown> => store(target, value, instance.shared, name);
        await expect(attempt({ price: new Money() })).rejects.toMatchObject({ code: 'invalid-argument' });
        instance.gate = (send, _method, parameters) => {
          requests.push(parameters);
          return send();
        };
        await attempt('secret-marker');
        return JSON.stringify(requests, (_, value) =>
          value instanceof Uint8Array ? Buffer.from(value).toString() : typeof value === 'bigint' ? 0 : value,
        );
      };
      expect(await requestsWith(`${trial.name}-plain`)).toContain('secret-marker');
      expect(await requestsWith(`${trial.name}-encoded`, encrypting())).not.toContain('secret-marker');
    },
  };
}

/** If the codec throws, the call rejects and stores nothing. It succeeds once the codec works again. */
function survivesCodec<T>(scene: Scene<T>, store: Store<T>): Check {
  return {
    capability: scene.capability,
    async run(trial) {
      const { name } = trial;
      await seed(trial, scene, name);
      const [working, state] = [encrypting(), { isDown: false }];
      const encode = (text: string): string => {
        if (state.isDown) throw new Error('the key service is down');
        return working.encode(text);
      };
      const { shared } = trial.instance({ codec: { encode, decode: working.decode } });
      const [target, before] = [await scene.open(shared, name), await scene.observe(shared, name)];
      const attempt = async (): Promise<unknown> => store(target, 'value', shared, name);
      state.isDown = true;
      await expect(attempt()).rejects.toMatchObject({ retryable: true });
      state.isDown = false;
      expect(await scene.observe(shared, name)).toEqual(before);
      await attempt();
      expect(await scene.observe(shared, name)).not.toEqual(before);
    },
  };
}

/** The row of a method that stores a payload, an input or an event. */
export const stores = <T>(scene: Scene<T>, carrier: Reference, store: Store<T>): Row => ({
  ...writes(scene, (target, shared, name) => store(target, 'new', shared, name)),
  values: [carrier, wholeAndEncoded(scene, store)],
  callbacks: survivesCodec(scene, store),
});

type Send<T> = (target: T, content: string, options: { readonly whenUsed?: 'ignore' }, shared: Coordinator) => unknown;

/** A repeat is accepted, and the same id with other content is refused unless the sender asks to ignore it. */
export function promisesOnce<T>(
  scene: Scene<T>,
  send: Send<T>,
  { canIgnore = true, isSynchronous = false } = {},
): Check {
  return {
    capability: scene.capability,
    isSynchronous,
    async run(trial) {
      await seed(trial, scene, trial.name);
      const sendFrom = async (content: string, options: Parameters<Send<T>>[2] = {}): Promise<unknown> => {
        const { shared } = trial.instance();
        await send(await scene.open(shared, trial.name), content, options, shared);
        return scene.observe(shared, trial.name);
      };
      const first = await sendFrom('ann');
      expect(await sendFrom('ann')).toEqual(first);
      await expect(sendFrom('bob')).rejects.toMatchObject({ code: 'mismatch', outcome: 'not-applied' });
      if (canIgnore) expect(await sendFrom('bob', { whenUsed: 'ignore' })).toEqual(first);
    },
  };
}
