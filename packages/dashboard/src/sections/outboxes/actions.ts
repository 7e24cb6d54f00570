/**
 * The dead letters of a key are retried or dropped together, which keeps their order. So each action first shows how
 * many it concerns. The store then leaves a key alone that has gained a dead letter since.
 */
import type { DeadLetter, OutboxStore } from '@quorate/engines';
import { attach, BATCH_MAX_BYTES, toJsonText, unblockKey, withTimeouts } from '@quorate/engines/internal';
import {
  type ActionForm,
  ALL_FORMS,
  conflict,
  formOf,
  required,
  type SectionAction,
  type Shared,
} from '../../section.ts';
import type { Params, Preview } from '../../views.ts';
import { changePages, REPEAT } from '../bulk.ts';
import { integerIn, selectedIn } from '../inputs.ts';
import { matches } from '../paging.ts';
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

export const matchesSearch = (params: Params, { id, key, why, body }: DeadLetter): boolean =>
  matches(params, [id, key, why, toJsonText(body)]);

async function positionsIn(shared: Shared, params: Params, form: ActionForm): Promise<number[]> {
  if (form === 'one') return [integerIn(params, 'position')];
  if (form === 'selection') return selectedIn(params).map(({ seen }) => Number(seen));
  const positions: number[] = [];
  for (let after = 0; ;) {
    const letters = await shared.outbox(required(params, 'outbox')).deadLetters({ limit: SCAN_LETTERS, after });
    if (letters.length === 0) return positions;
    positions.push(...letters.filter((letter) => matchesSearch(params, letter)).map(({ position }) => position));
    after = letters.at(-1)!.position;
  }
}

/** Returns the keys of the selected rows, of the one dead letter at `position`, or else of the whole list. */
async function targetsOf(shared: Shared, params: Params): Promise<ByKey> {
  const all = [...(await deadLettersByKey(shared, shared.outbox(required(params, 'outbox')).name))];
  const form = formOf(params, 'position');
  if (form === 'list' && params['search'] === undefined) return new Map(all);
  const wanted = new Set(await positionsIn(shared, params, form));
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
  const { total, isComplete } = await changePages('dead letter', keyByKey());
  return `${verb} ${counted(total, 'dead letter')}.${isComplete ? '' : REPEAT}`;
}

export const ACTIONS: Readonly<Record<string, SectionAction>> = {
  retry: {
    forms: ALL_FORMS,
    preview: (shared, params) => preview(shared, params, 'requeues'),
    run: (shared, params) => change(shared, params, 'Requeued', 'retry'),
  },
  drop: {
    forms: ALL_FORMS,
    preview: (shared, params) => preview(shared, params, 'deletes'),
    run: (shared, params) => change(shared, params, 'Dropped', 'drop'),
  },
};
