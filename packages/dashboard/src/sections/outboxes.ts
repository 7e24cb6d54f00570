import type { DeadLetter } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import { conflict, notFound, required, type Section, type Shared } from '../section.ts';
import type { Action, Params, Table, View } from '../views.ts';
import { pageOf } from './paging.ts';
import {
  badge,
  count,
  counted,
  errorBlock,
  errorExcerpt,
  group,
  jsonBlock,
  jsonExcerpt,
  link,
  time,
} from './values.ts';

const TITLE = 'Outboxes';
/** They are searched in memory, with their whole bodies. */
const DEAD_LETTERS_MAX = 200;
const BLOCKS_KEY = badge('Blocks its key', 'bad');

export const outboxesSection: Section = {
  id: 'outboxes',
  title: TITLE,
  isSupported: ({ backend }) => (backend as { outboxes?: unknown }).outboxes !== undefined,
  async view(shared, params) {
    const { outbox, message } = params;
    if (outbox === undefined) return { title: TITLE, blocks: [await outboxesTable(shared, params)] };
    const letters = await shared.outbox(outbox).deadLetters({ limit: DEAD_LETTERS_MAX });
    if (message === undefined) {
      const later = await shared.outbox(outbox).deadLetters({ limit: 1, after: letters.at(-1)?.position });
      const title = later.length === 0 ? 'Dead letters' : `The oldest ${counted(letters.length, 'dead letter')}`;
      return { title: outbox, trail: [link(TITLE, {})], blocks: [deadLettersTable(title, outbox, letters, params)] };
    }
    const letter = letters.find(({ id }) => id === message);
    if (letter === undefined) throw notFound(`Message ${message} is no longer a dead letter of ${outbox}.`);
    return deadLetterView(outbox, letter);
  },
  actions: {
    retry: async ({ admin }, params) =>
      report('Requeued', await admin.redriveDeadLetters(required(params, 'outbox'), required(params, 'key'))),
    drop: async ({ admin }, params) =>
      report('Dropped', await admin.dropDeadLetters(required(params, 'outbox'), required(params, 'key'))),
  },
};

function report(verb: string, changed: number): string {
  if (changed === 0) throw conflict('This key no longer has dead letters.');
  return `${verb} ${counted(changed, 'dead letter')}.`;
}

async function outboxesTable(shared: Shared, params: Params): Promise<Table> {
  const { items, footer } = pageOf(await shared.outboxes(), params, ({ name }) => [name]);
  return {
    kind: 'table',
    title: 'Outboxes with messages',
    search: 'Search by name',
    columns: ['Outbox', 'Pending', 'Dead letters', 'Oldest message'],
    rows: items.map(({ name, waiting, parked, since }) => ({
      id: name,
      cells: [link(name, { outbox: name }), count(waiting), count(parked, 'bad'), time(since)],
    })),
    empty: { title: 'No undelivered messages', hint: 'An outbox appears here while it has messages or dead letters.' },
    ...footer,
  };
}

function deadLettersTable(title: string, outbox: string, letters: readonly DeadLetter[], params: Params): Table {
  const { items, footer } = pageOf(letters, params, ({ id, key, why, body }) => [id, key, why, toJsonText(body)]);
  return {
    kind: 'table',
    title,
    search: 'Search by id, key, body or error',
    columns: ['Message', 'Key', 'Body', 'Error'],
    rows: items.map((letter) => ({
      id: letter.id,
      cells: [
        { ...link(letter.id, { outbox, message: letter.id }), isCode: true },
        letter.holdsKey ? group(letter.key, BLOCKS_KEY) : letter.key,
        jsonExcerpt(letter.body),
        errorExcerpt(letter.why),
      ],
      actions: actionsOf(outbox, letter),
    })),
    empty: { title: 'No dead letters', hint: 'A message appears here when the relay has given up on it.' },
    ...footer,
  };
}

const deadLetterView = (outbox: string, letter: DeadLetter): View => ({
  title: letter.id,
  trail: [link(TITLE, {}), link(outbox, { outbox })],
  badges: letter.holdsKey ? [BLOCKS_KEY] : [],
  actions: actionsOf(outbox, letter).map((action) => ({ ...action, goTo: { outbox } })),
  blocks: [
    { kind: 'facts', facts: [['Key', letter.key]] },
    ...errorBlock('Last error', letter.why, letter.errorDetails),
    ...jsonBlock('Body', letter.body),
  ],
});

const actionsOf = (outbox: string, { key }: DeadLetter): Action[] => [
  { label: 'Retry', name: 'retry', params: { outbox, key } },
  {
    label: 'Drop',
    name: 'drop',
    params: { outbox, key },
    confirm: `Delete all dead letters with the key ${key}? They will never be delivered.`,
  },
];
