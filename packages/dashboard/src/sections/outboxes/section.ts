import type { DeadLetter } from '@quorate/engines';
import { type Matches, notFound, required, type Section, type Shared } from '../../section.ts';
import type { Action, Block, Params, Table, View } from '../../views.ts';
import { integerIn } from '../inputs.ts';
import { processesRunning, processLink } from '../instances.ts';
import { cursorFooter, PAGE_ROWS, pageOf, searchFooter } from '../paging.ts';
import { findInEach, findNames, MATCHES_MAX, merged } from '../search.ts';
import { unknownNameView } from '../unknown-name.ts';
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
  notice,
  time,
} from '../values.ts';
import { ACTIONS, matchesSearch } from './actions.ts';

const TITLE = 'Outboxes';
/** No index covers bodies, so a search reads this many dead letters and then offers to continue. */
const SEARCH_LETTERS_MAX = 1000;
const SEARCH_BATCH = 200;
const BLOCKS_KEY = badge('Blocks its key', 'bad');

export const outboxesSection: Section = {
  id: 'outboxes',
  title: TITLE,
  isSupported: ({ backend }) => backend.outboxes !== undefined,
  async view(shared, params) {
    if (params['outbox'] === undefined) return { title: TITLE, blocks: [await outboxesTable(shared, params)] };
    return params['position'] === undefined ? outboxView(shared, params) : deadLetterView(shared, params);
  },
  actions: ACTIONS,
  searches: {
    covered: 'Part of a name, or of the id, key, body or error of a dead letter',
    omitted: 'pending messages',
  },
  async find(shared, term) {
    const outboxes = await shared.outboxes();
    const withLetters = outboxes.filter(({ parked }) => parked > 0);
    return merged(
      await findInEach(withLetters, 'outboxes', ({ name }) => findDeadLetters(shared, name, term)),
      findNames(
        outboxes.map(({ name }) => name),
        term,
        'Outbox',
        (outbox) => ({ outbox }),
      ),
    );
  },
};

async function findDeadLetters(shared: Shared, outbox: string, search: string): Promise<Matches> {
  const { letters, next } = await readPage(shared, outbox, { search });
  const isComplete = next === undefined && letters.length <= MATCHES_MAX;
  return {
    matches: letters.slice(0, MATCHES_MAX).map(({ id, position, why }) => ({
      type: 'Dead letter',
      name: id,
      to: { outbox, position: String(position) },
      within: outbox,
      detail: errorExcerpt(why),
    })),
    more: isComplete ? [] : [{ text: `The other dead letters of the outbox ${outbox}`, to: { outbox, search } }],
  };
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

async function outboxView(shared: Shared, params: Params): Promise<View> {
  const outbox = required(params, 'outbox');
  const outboxes = await shared.outboxes();
  const { waiting = 0, parked = 0, since } = outboxes.find(({ name }) => name === outbox) ?? {};
  const isRelay = ({ kind, name }: { kind: string; name: string }): boolean => kind === 'relay' && name === outbox;
  const relays = await processesRunning(shared, isRelay);
  if (waiting + parked === 0 && relays?.length === 0) {
    const known = outboxes.map(({ name }) => name).filter((name) => name !== outbox);
    return unknownNameView({ section: TITLE, noun: 'outbox', name: outbox, parts: 'messages or a relay', known });
  }
  const failure = relays?.flatMap(({ tasks }) => tasks.filter(isRelay)).find((task) => task.failure)?.failure;
  const blocks: Block[] = [
    {
      kind: 'facts',
      facts: [
        ['Pending', count(waiting)],
        ['Dead letters', count(parked, 'bad')],
        ['Oldest message', time(since)],
        ['Relay', relays?.length ? group(...relays.map(processLink)) : null],
      ],
    },
  ];
  if (waiting > 0 && relays?.length === 0)
    blocks.unshift(notice('No instance has reported a relay for this outbox, so nothing is delivered.', 'warning'));
  if (waiting > 0 && failure !== undefined)
    blocks.push(...errorBlock(`At least the last ${failure.count} deliveries have failed`, failure.error));
  return {
    title: outbox,
    trail: [link(TITLE, {})],
    blocks: [...blocks, await deadLettersTable(shared, outbox, params)],
  };
}

/** Reads one page, oldest first. Its cursor is the position after which it starts. */
async function readPage(shared: Shared, outbox: string, params: Params) {
  const limit = params['search'] === undefined ? PAGE_ROWS + 1 : SEARCH_BATCH;
  const letters: DeadLetter[] = [];
  let after = params['page'] === undefined ? 0 : integerIn(params, 'page');
  let searched = 0;
  while (searched < SEARCH_LETTERS_MAX) {
    const batch = await shared.outbox(outbox).deadLetters({ limit, after });
    if (batch.length === 0) return { letters, searched, next: undefined };
    for (const letter of batch) {
      if (letters.length === PAGE_ROWS) return { letters, searched, next: String(after) };
      if (matchesSearch(params, letter)) letters.push(letter);
      after = letter.position;
      searched++;
    }
  }
  return { letters, searched, next: String(after) };
}

async function deadLettersTable(shared: Shared, outbox: string, params: Params): Promise<Table> {
  const { letters, searched, next } = await readPage(shared, outbox, params);
  const { search } = params;
  return {
    kind: 'table',
    title: 'Dead letters',
    search: 'Search by id, key, body or error',
    columns: ['Message', 'Key', 'Body', 'Error'],
    rows: letters.map(({ id, key, position, holdsKey, body, why }) => ({
      id,
      seen: String(position),
      cells: [
        { ...link(id, { outbox, position: String(position) }), isCode: true },
        holdsKey ? group(key, BLOCKS_KEY) : key,
        jsonExcerpt(body),
        errorExcerpt(why),
      ],
      actions: actionsOf({ outbox, position: String(position) }),
    })),
    empty: { title: 'No dead letters', hint: 'A message appears here when the relay has given up on it.' },
    actions: letters.length === 0 ? [] : actionsOf({ outbox, ...(search && { search }) }, ' all'),
    selectionActions: actionsOf({ outbox }),
    ...(search === undefined ? cursorFooter(next) : searchFooter(counted(searched, 'dead letter'), next)),
  };
}

async function deadLetterView(shared: Shared, params: Params): Promise<View> {
  const outbox = required(params, 'outbox');
  const position = integerIn(params, 'position', 1);
  const [letter] = await shared.outbox(outbox).deadLetters({ limit: 1, after: position - 1 });
  if (letter?.position !== position) throw notFound(`This message is no longer a dead letter of ${outbox}.`);
  return {
    title: letter.id,
    trail: [link(TITLE, {}), link(outbox, { outbox })],
    badges: letter.holdsKey ? [BLOCKS_KEY] : [],
    actions: actionsOf({ outbox, position: String(position) }).map((action) => ({ ...action, goTo: { outbox } })),
    blocks: [
      { kind: 'facts', facts: [['Key', letter.key]] },
      ...errorBlock('Last error', letter.why, letter.errorDetails),
      ...jsonBlock('Body', letter.body),
    ],
  };
}

const actionsOf = (params: Params, suffix: string = ''): Action[] => [
  { label: `Retry${suffix}`, name: 'retry', params, confirm: 'Deliver dead letters again?', hasPreview: true },
  {
    label: `Drop${suffix}`,
    name: 'drop',
    params,
    confirm: 'Delete dead letters? They will never be delivered.',
    hasPreview: true,
  },
];
