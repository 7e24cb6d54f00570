/**
 * The dead letters of a key are retried or dropped together, which keeps their order. So each action first shows how
 * many it concerns, and then applies only to those.
 */
import { createHash } from 'node:crypto';
import type { OutboxStore } from '@quorate/engines';
import { attach, BATCH_MAX_BYTES, withTimeouts } from '@quorate/engines/internal';
import { conflict, expectSeen, required, type Section, type Shared } from '../../section.ts';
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
      if (!byKey.has(key)) byKey.set(key, []);
      byKey.get(key)!.push(position);
      after = position;
    }
  }
}

/** Returns the keys of the selected rows, of the one dead letter at `position`, or of all up to `through`. */
async function targetsOf(shared: Shared, params: Params): Promise<ByKey> {
  const all = [...(await deadLettersByKey(shared, shared.outbox(required(params, 'outbox')).name))];
  if (params['rows'] === undefined && params['position'] === undefined) {
    const through = params['through'] === undefined ? Number.POSITIVE_INFINITY : integerIn(params, 'through');
    return new Map(all.filter(([, positions]) => positions.at(-1)! <= through));
  }
  const chosen =
    params['rows'] === undefined ? [required(params, 'position')] : selectedIn(params).map(({ seen }) => seen);
  const wanted = new Set(chosen.map(Number));
  return new Map(all.filter(([, positions]) => positions.some((position) => wanted.has(position))));
}

const digestOf = (targets: ByKey): string =>
  createHash('sha256')
    .update(JSON.stringify([...targets.values()]))
    .digest('hex')
    .slice(0, 16);

const GONE = 'These messages are no longer dead letters, so nothing was done.';

async function preview(shared: Shared, params: Params, verb: string): Promise<Preview> {
  const targets = await targetsOf(shared, params);
  if (targets.size === 0) throw conflict(GONE);
  const positions = [...targets.values()].flat();
  const keys = targets.size === 1 ? `the key ${[...targets.keys()][0]}` : counted(targets.size, 'key');
  const through = positions.reduce((a, b) => Math.max(a, b));
  return {
    message: `This ${verb} ${counted(positions.length, 'dead letter')}: all those of ${keys}.`,
    params: { seen: digestOf(targets), through: String(through) },
  };
}

async function change(
  shared: Shared,
  params: Params,
  verb: string,
  method: 'redriveDeadLetters' | 'dropDeadLetters',
): Promise<string> {
  const targets = await targetsOf(shared, params);
  if (targets.size === 0) throw conflict(GONE);
  expectSeen(params, digestOf(targets), 'The list of these dead letters');
  const keys = [...targets.keys()];
  return changePages<number>(verb, 'dead letter', async (index = 0) => ({
    changed: await shared.admin[method](params['outbox']!, keys[index]!),
    next: index + 1 < keys.length ? index + 1 : undefined,
  }));
}

export const PREVIEWS: NonNullable<Section['previews']> = {
  retry: (shared, params) => preview(shared, params, 'requeues'),
  drop: (shared, params) => preview(shared, params, 'deletes'),
};

export const ACTIONS: NonNullable<Section['actions']> = {
  retry: (shared, params) => change(shared, params, 'Requeued', 'redriveDeadLetters'),
  drop: (shared, params) => change(shared, params, 'Dropped', 'dropDeadLetters'),
};
