import type { SagaEvent, SagaStatus } from '@quorate/engines';
import { attach, listSagaIds, readSagas } from '@quorate/engines/internal';
import { conflict, required, type Section, type Shared } from '../section.ts';
import type { Action, Badge, Params, Table, View } from '../views.ts';
import { changeSelected } from './bulk.ts';
import { SELECTED_MAX } from './inputs.ts';
import { pageBy, pageOf } from './paging.ts';
import { MATCHES_MAX } from './search.ts';
import { badge, count, counted, errorBlock, errorExcerpt, jsonBlock, jsonExcerpt, link, time } from './values.ts';

const TITLE = 'Sagas';

const EVENTS: Readonly<Record<SagaEvent['kind'], Badge>> = {
  started: badge('Started', 'neutral'),
  done: badge('Succeeded', 'good'),
  failed: badge('Failed', 'bad'),
  unknown: badge('Outcome unknown', 'warning'),
  turned: badge('Compensation began', 'warning'),
  stuck: badge('Stuck', 'bad'),
  resumed: badge('Resumed', 'neutral'),
  ended: badge('Ended', 'good'),
};

export const sagasSection: Section = {
  id: 'sagas',
  title: TITLE,
  async view(shared, params) {
    if (params['id'] === undefined) return { title: TITLE, blocks: [await sagasTable(shared, params)] };
    return sagaView(shared, required(params, 'saga'), params['id'], params);
  },
  actions: {
    async retry({ admin }, params) {
      const [name, id] = [required(params, 'saga'), required(params, 'id')];
      if (!(await admin.retrySaga(name, id))) throw conflict(`${id} is no longer stuck.`);
      return `Resumed ${id}. An instance that defines the saga continues it.`;
    },
    'retry-selected': async ({ admin }, params) =>
      changeSelected(params, 'saga', async ({ id, seen }) => {
        const slash = id.indexOf('/');
        return seen === 'stuck' && admin.retrySaga(id.slice(0, slash), id.slice(slash + 1));
      }),
  },
  searches: { covered: 'Part of the name or id of an unfinished saga', omitted: 'sagas that have ended' },
  async find(shared, term) {
    const sagas = await shared.openSagas(undefined, { search: term, limit: MATCHES_MAX + 1 });
    return {
      matches: sagas.slice(0, MATCHES_MAX).map((saga) => ({
        type: 'Saga',
        name: saga.id,
        to: { saga: saga.name, id: saga.id },
        within: saga.name,
        state: stateOf(saga),
        at: saga.since,
        detail: errorExcerpt(saga.why),
      })),
      more: sagas.length > MATCHES_MAX ? [{ text: 'All matching sagas', to: { search: term } }] : [],
    };
  },
};

async function sagasTable(shared: Shared, params: Params): Promise<Table> {
  const context = attach(shared, 'dashboard');
  const only = params['saga'];
  const ids = (await listSagaIds(context)).filter(({ name }) => name === (only ?? name));
  ids.sort((a, b) => Number(a.isOpen) - Number(b.isOpen));
  const { items, footer } = pageOf(ids, params, ({ name, id }) => [name, id]);
  return {
    kind: 'table',
    title: only === undefined ? 'Unfinished sagas' : `Unfinished sagas of ${only}`,
    search: 'Search by name or id',
    columns: ['Id', 'Saga', 'State', 'Step', 'Attempts', 'Started', 'Error'],
    rows: (await readSagas(context, items)).map((saga) => ({
      id: `${saga.name}/${saga.id}`,
      seen: saga.state,
      cells: [
        link(saga.id, { saga: saga.name, id: saga.id }),
        saga.name,
        stateOf(saga),
        stepOf(saga),
        count(saga.attempts),
        time(saga.since),
        errorExcerpt(saga.why),
      ],
      actions: actionsOf(saga),
    })),
    empty: { title: 'No unfinished sagas', hint: 'A saga appears here while it is running or stuck.' },
    // Next to the results of a search, this would seem to apply only to the results.
    actions: params['search'] === undefined ? retryAll(ids.filter(({ isOpen }) => !isOpen)) : [],
    selectionActions: [{ label: 'Retry', name: 'retry-selected', params: {} }],
    ...footer,
  };
}

/** The action names each saga, so that it leaves out those that become stuck later. */
function retryAll(stuck: readonly { readonly name: string; readonly id: string }[]): Action[] {
  if (stuck.length === 0) return [];
  const rows = stuck.slice(0, SELECTED_MAX).map(({ name, id }) => ({ id: `${name}/${id}`, seen: 'stuck' }));
  const which =
    rows.length < stuck.length ? `the first ${counted(rows.length, 'stuck saga')}` : counted(rows.length, 'stuck saga');
  return [
    { label: 'Retry all', name: 'retry-selected', params: { rows: JSON.stringify(rows) }, confirm: `Retry ${which}?` },
  ];
}

async function sagaView(shared: Shared, name: string, id: string, params: Params): Promise<View> {
  const heading = { title: `${name}: ${id}`, trail: [link(TITLE, {})] };
  const saga = await shared.admin.inspectSaga(name, id);
  if (saga === undefined)
    return { ...heading, blocks: [{ kind: 'notice', tone: 'neutral', text: 'This saga has ended, or never began.' }] };
  const { items, footer } = pageBy('page', saga.events.toReversed(), params);
  const history: Table = {
    kind: 'table',
    title: 'History, latest first',
    columns: ['Time', 'Step', 'Event', 'Result or error'],
    rows: items.map((event, position) => ({
      id: String(position),
      cells: [time(event.at), stepOf(event), EVENTS[event.kind], errorExcerpt(event.why) ?? jsonExcerpt(event.result)],
    })),
    ...footer,
    empty: { title: 'No step has started yet' },
  };
  const facts = [
    ['Step', stepOf(saga)],
    ['Attempts', count(saga.attempts)],
    ['Started', time(saga.since)],
    ['Version', String(saga.version)],
  ] as const;
  return {
    ...heading,
    badges: [stateOf(saga)],
    actions: actionsOf(saga),
    blocks: [
      { kind: 'facts', facts },
      ...errorBlock('Last error', saga.why, saga.errorDetails),
      ...jsonBlock('Input', saga.input),
      history,
    ],
  };
}

function stateOf({ state, isStalled }: SagaStatus): Badge {
  if (state === 'stuck') return badge('Stuck', 'bad');
  return isStalled ? badge('Stalled', 'warning') : badge('Running', 'neutral');
}

const stepOf = ({ step, direction }: Pick<SagaStatus, 'step' | 'direction'>): string | null =>
  direction === 'back' ? `${step} (compensation)` : (step ?? null);

const actionsOf = ({ name, id, state }: SagaStatus): Action[] =>
  state === 'stuck' ? [{ label: 'Retry', name: 'retry', params: { saga: name, id } }] : [];
