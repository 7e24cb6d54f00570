/** Runs a sequence against etcd and a Quorate node, and reports the first difference. */
import { isDeepStrictEqual } from 'node:util';
import {
  AUTH_DISABLE,
  AUTH_ENABLE,
  AUTHENTICATE,
  CAMPAIGN,
  COMPACT,
  DELETE_RANGE,
  HASH_KV,
  LEASE_KEEP_ALIVE,
  LOCK,
  PUT,
  RANGE,
  TXN,
} from '../../../../bench/etcd-client/index.ts';
import type { Difference } from './difference.fixture.ts';
import { accepted, type KnownDifference, WATCH_REVOKED } from './known-differences.fixture.ts';
import { normal, type Outcome, outcome } from './normal.fixture.ts';
import { at, type Moment, type Operation } from './operations.fixture.ts';
import type { Pair, Side } from './pair.fixture.ts';
import type { Sequence, Step, WatchStep } from './sequence.fixture.ts';
import { PASSWORDS, SETUP } from './user-operations.fixture.ts';
import { Watching } from './watching.fixture.ts';

/** An action to run on both servers. */
interface Action {
  readonly what: string;
  readonly as: string;
  readonly request?: unknown;
  /** Wait for the watches to catch up first, because their events would otherwise depend on timing. */
  readonly settles?: boolean;
  readonly run: (side: Side, watching: Watching) => Promise<Outcome>;
}

const CATCHING_UP_MS = 300;
const KEYS = ['a', 'ab', 'b', 'c', 'd'] as const;
const OPERATION = {
  requestRange: undefined,
  requestPut: undefined,
  requestDeleteRange: undefined,
  requestTxn: undefined,
};
const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

/** Stops a sequence after a known difference has made the states of the two servers diverge. */
class Diverged extends Error {}

export class Player {
  readonly #pair: Pair;
  #moment: Moment = { now: 1, compacted: 1 };
  #watching: readonly [Watching, Watching];
  /** How often each known difference has occurred. */
  readonly known: Map<KnownDifference, number> = new Map();
  #authEnabled = false;
  #hasPastWatch = false;
  /** Set this to an array to record the requests and etcd's responses, in order. */
  trail: string[] | undefined;

  constructor(pair: Pair) {
    this.#pair = pair;
    this.#watching = [new Watching(pair.sides[0]), new Watching(pair.sides[1])];
  }

  /** Returns the first unexpected difference, or undefined if there is none. */
  async play({ users, steps }: Sequence): Promise<Difference | undefined> {
    const revision = await this.#pair.reset();
    this.#moment = { now: revision, compacted: revision };
    this.#authEnabled = false;
    this.#hasPastWatch = false;
    this.#watching = [new Watching(this.#pair.sides[0]), new Watching(this.#pair.sides[1])];
    try {
      const before: Action[] = users
        ? [...SETUP.map((one) => this.#call('nobody', one)), ...Object.keys(PASSWORDS).map(logIn)]
        : [];
      for (const action of before) {
        const found = await this.#do(action, -1);
        if (found !== undefined) return found;
      }
      for (const [i, step] of steps.entries()) {
        const found = await this.#do(this.#actionOf(step), i);
        if (found !== undefined) return found;
      }
      return await this.#end(steps.length);
    } catch (error) {
      if (error instanceof Diverged) return undefined;
      throw error;
    } finally {
      for (const one of this.#watching) one.close();
    }
  }

  async #do(action: Action, step: number): Promise<Difference | undefined> {
    if (action.settles === true) {
      const found = await this.#settle(step, action.what);
      if (found !== undefined) return found;
    }
    const [etcd, ours] = await Promise.all(
      this.#pair.sides.map((side, i) => action.run(side, this.#watching[i]!)) as [Promise<Outcome>, Promise<Outcome>],
    );
    if (step >= 0)
      this.trail?.push(
        `${action.as} ${action.what} ${JSON.stringify(normal(action.request))} → ${JSON.stringify(etcd.shown)}`,
      );
    const found = this.#judge(action, step, etcd.shown, ours.shown);
    this.#note(action, etcd.answer);
    return found;
  }

  #judge(action: Omit<Action, 'run'>, step: number, etcd: unknown, ours: unknown): Difference | undefined {
    if (isDeepStrictEqual(etcd, ours)) return undefined;
    const { what, as, request } = action;
    const difference = {
      step,
      what,
      as,
      request: normal(request),
      etcd,
      ours,
      authEnabled: this.#authEnabled,
    };
    const known = accepted(difference);
    if (known === undefined) return difference;
    this.#meet(known);
    if (known.diverges === true) throw new Diverged();
    return undefined;
  }

  #meet(known: KnownDifference): void {
    this.known.set(known, (this.known.get(known) ?? 0) + 1);
  }

  #note({ what, request }: Action, answer: unknown): void {
    if (answer === undefined) return;
    if (what === AUTH_ENABLE.path) this.#authEnabled = true;
    if (what === AUTH_DISABLE.path) this.#authEnabled = false;
    const { header } = answer as { header?: { revision: number } };
    const now = Math.max(this.#moment.now, header?.revision ?? 0);
    const compacted = what === COMPACT.path ? (request as { revision: number }).revision : this.#moment.compacted;
    const { leader } = what === CAMPAIGN.path ? (answer as { leader: object }) : this.#moment;
    this.#moment = { now, compacted, leader };
  }

  #call(as: string, { method, request: pending }: Operation): Action {
    const wanted = pending(this.#moment);
    // See `EXCLUDED`.
    const request = method === COMPACT ? { ...wanted, physical: true } : wanted;
    return {
      ...{ what: method.path, as, request, settles: method === COMPACT || method.path.includes('Auth/') },
      async run(side) {
        const waits = (method === LOCK || method === CAMPAIGN) && (await hasQueue(side, request));
        return waits ? { shown: 'not asked' } : outcome(side.client, method, request, side.callAs(as));
      },
    };
  }

  #actionOf(step: Step): Action {
    switch (step.do) {
      case 'call':
        return this.#call(step.as, step.operation);
      case 'log in':
        return logIn(step.name);
      case 'watch': {
        const request = this.#creation(step.watch);
        return { what: 'watch', as: step.as, request, run: (_, watching) => watching.create(step.as, request) };
      }
      case 'cancel': {
        const { as, watchId } = step;
        return {
          what: 'cancel',
          as,
          request: { watchId },
          settles: true,
          run: (_, watching) => watching.cancel(as, watchId),
        };
      }
      case 'progress':
        return { what: 'progress', as: step.as, settles: true, run: (_, watching) => watching.progress(step.as) };
      case 'renew':
        return { what: 'renew', as: step.as, request: { id: step.id }, run: (side) => renew(side, step.as, step.id) };
    }
  }

  #creation({ start, key, rangeEnd, ...rest }: WatchStep): Parameters<Watching['create']>[1] {
    const startRevision = at(start, this.#moment);
    this.#hasPastWatch ||= startRevision !== 0 && startRevision <= this.#moment.now;
    return {
      ...{ ...rest, key: latin1(key), rangeEnd: latin1(rangeEnd) },
      // See `EXCLUDED`.
      startRevision: startRevision === this.#moment.compacted ? startRevision + 1 : startRevision,
    };
  }

  async #settle(step: number, before: string): Promise<Difference | undefined> {
    const [etcd, ours] = this.#watching;
    // etcd serves watches that start in the past only every 100 ms. Wait, or a cancellation or compaction could come
    // first.
    if (this.#hasPastWatch && (before === COMPACT.path || before === 'cancel')) {
      this.#hasPastWatch = false;
      await new Promise((resolve) => setTimeout(resolve, CATCHING_UP_MS));
    }
    await etcd.waitUntilEqual(ours);
    for (const { as, watchId } of ours.revoked.splice(0)) {
      this.#meet(WATCH_REVOKED);
      for (const one of [etcd, ours]) await one.forget(as, watchId);
    }
    return this.#judge(
      { what: 'watch events', as: '', request: `before ${before}` },
      step,
      etcd.received,
      ours.received,
    );
  }

  /**
   * Runs the final checks: changes every key once more for the watches, then compares hashes before and after a
   * compaction.
   */
  async #end(step: number): Promise<Difference | undefined> {
    const call = (method: Operation['method'], request: object) => () =>
      this.#do(this.#call('root', { method, request: () => request }), step);
    const puts = KEYS.map((key) => ({ ...OPERATION, requestPut: { ...PUT.request.create(), key: latin1(key) } }));
    const { now, compacted } = this.#moment;
    const half = compacted + Math.floor((now - compacted) / 2);
    const actions = [
      () => this.#settle(step, 'the end'),
      // The sequence may have enabled authentication.
      () => this.#do(logIn('root'), step),
      call(TXN, { compare: [], success: puts, failure: [] }),
      call(DELETE_RANGE, { key: latin1('\0'), rangeEnd: latin1('\0'), prevKv: true }),
      () => this.#settle(step, 'the hash'),
      call(HASH_KV, { revision: 0 }),
      call(HASH_KV, { revision: now }),
      call(COMPACT, { revision: half, physical: true }),
      call(HASH_KV, { revision: 0 }),
    ];
    for (const action of actions) {
      const found = await action();
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

/** Whether a lock or election already has a queue. Calls that would block are skipped here and tested elsewhere. */
async function hasQueue(side: Side, asked: object): Promise<boolean> {
  const { name } = asked as { name: Buffer };
  const line = { key: Buffer.concat([name, latin1('/')]), rangeEnd: Buffer.concat([name, latin1('0')]) };
  const request = { ...RANGE.request.create(), ...line, countOnly: true };
  let { answer } = await outcome(side.client, RANGE, request);
  if (answer === undefined) {
    // Authentication is enabled.
    await authenticate(side, 'root');
    answer = (await outcome(side.client, RANGE, request, side.callAs('root'))).answer;
  }
  return (answer as { count: number }).count > 0;
}

const logIn = (name: string): Action => ({ what: 'log in', as: name, run: (side) => authenticate(side, name) });

async function authenticate(side: Side, name: string): Promise<Outcome> {
  const result = await outcome(side.client, AUTHENTICATE, { name, password: PASSWORDS[name] });
  const token = (result.answer as { token: string } | undefined)?.token;
  if (token !== undefined) side.tokens.set(name, token);
  return result;
}

function renew(side: Side, as: string, id: number): Promise<Outcome> {
  return new Promise((resolve) => {
    const stream = side.client.stream(
      LEASE_KEEP_ALIVE,
      {
        message(answer) {
          stream.cancel();
          resolve({ shown: normal(answer), answer });
        },
        ended: (error) => resolve({ shown: { code: error?.code, message: error?.message } }),
      },
      side.callAs(as),
    );
    stream.send({ id });
  });
}
