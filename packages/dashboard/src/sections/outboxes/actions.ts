/**
 * The dead letters of a key are retried or dropped together, which keeps their order. So each action first shows how
 * many it concerns. The store then leaves a key alone that has gained a dead letter since.
 */
import type { OutboxStore } from '@quorate/engines';
import { attach, BATCH_MAX_BYTES, unblockKey, withTimeouts } from '@quorate/engines/internal';
import { conflict, required, type Section, type Shared } from '../../section.ts';
import type { Params, Preview } from '../../views.ts';
import { changePages } from '../bulk.ts';
import { integerIn, selectedIn } from '../inputs.ts';
import { counted } from '../values.ts';

const SCAN_LETTERS = 1000;

/** The positions of the dead letters of each key. */
type ByKey = ReadonlyMap<string, readonly number[]>;

async function deadLettersByKey(shared: Shared, outbox: string): Promise<ByKey> {
  const { env, backend } = attach(shared, 'dashboard');
  const store = withTimeouts(env, backend.outboxes as OutboxStore<never>);
  const byKey = new Map<string, number[]>();
  for (let after = 0; ;) {
    const letters = await store.parked(outbox, SCAN_LETTERS, BATCH_MAX_BYTES, after);
    if (letters.length === 0) return byKey;
    for (const { key, position } of letters) {
      byKey.getOrInsertComputed(key, () => []).push(position);
      after = position;
    }
  }
}

/** Returns the keys of the selected rows, of the one dead letter at `position`, or else all keys. */
async function targetsOf(shared: Shared, params: Params): Promise<ByKey> {
  const all = [...(await deadLettersByKey(shared, shared.outbox(required(params, 'outbox')).name))];
  if (params['rows'] === undefined && params['position'] === undefined) return new Map(all);
  const chosen =
    params['rows'] === undefined ? [required(params, 'position')] : selectedIn(params).map(({ seen }) => seen);
  const wanted = new Set(chosen.map(Number));
  return new Map(all.filter(([, positions]) => positions.some((position) => wanted.has(position))));
}

const GONE = 'These messages are no longer dead letters, so nothing was done.';

async function preview(shared: Shared, params: Params, verb: string): Promise<Preview> {
  const targets = await targetsOf(shared, params);
  if (targets.size === 0) throw conflict(GONE);
  const positions = [...targets.values()].flat();
  const keys = targets.size === 1 ? `the key ${[...targets.keys()][0]}` : counted(targets.size, 'key');
  const through = positions.reduce((a, b) => Math.max(a, b));
  return {
    message: `This ${verb} ${counted(positions.length, 'dead letter')}: all those of ${keys}.`,
    params: { through: String(through) },
  };
}

async function change(shared: Shared, params: Params, verb: string, action: 'retry' | 'drop'): Promise<string> {
  const through = integerIn(params, 'through');
  const targets = await targetsOf(shared, params);
  if (targets.size === 0) throw conflict(GONE);
  const context = attach(shared, 'dashboard');
  async function* keyByKey(): AsyncGenerator<number, void> {
    for (const key of targets.keys())
      yield unblockKey(context, required(params, 'outbox'), key, action, undefined, through);
  }
  return changePages(verb, 'dead letter', keyByKey());
}

export const PREVIEWS: NonNullable<Section['previews']> = {
  retry: (shared, params) => preview(shared, params, 'requeues'),
  drop: (shared, params) => preview(shared, params, 'deletes'),
};

export const ACTIONS: NonNullable<Section['actions']> = {
  retry: (shared, params) => change(shared, params, 'Requeued', 'retry'),
  drop: (shared, params) => change(shared, params, 'Dropped', 'drop'),
};
