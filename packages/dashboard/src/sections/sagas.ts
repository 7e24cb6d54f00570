import type { SagaEvent, SagaStatus } from '@quorate/engines';
import { conflict, required, type Section, type Shared } from '../section.ts';
import type { Action, Badge, Params, Table, View } from '../views.ts';
import { pageOf } from './paging.ts';
import { badge, count, errorBlock, errorExcerpt, jsonBlock, jsonExcerpt, link, time } from './values.ts';

const TITLE = 'Sagas';
/** Each listed saga costs a read of its journal. */
const SAGAS_MAX = 200;
/** A step that keeps failing makes a long journal. */
const EVENTS_MAX = 200;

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
    return sagaView(shared, required(params, 'saga'), params['id']);
  },
  actions: {
    async retry({ admin }, params) {
      const [name, id] = [required(params, 'saga'), required(params, 'id')];
      if (!(await admin.retrySaga(name, id))) throw conflict(`${id} is no longer stuck.`);
      return `Resumed ${id}. An instance that defines the saga continues it.`;
    },
  },
};

async function sagasTable(shared: Shared, params: Params): Promise<Table> {
  const sagas = await shared.openSagas(undefined, { limit: SAGAS_MAX, search: params['search'] });
  const { items, footer } = pageOf(sagas, params, ({ name, id }) => [name, id]);
  return {
    kind: 'table',
    title: sagas.length < SAGAS_MAX ? 'Unfinished sagas' : `The first ${SAGAS_MAX} unfinished sagas`,
    search: 'Search by name or id',
    columns: ['Id', 'Saga', 'State', 'Step', 'Attempts', 'Started', 'Error'],
    rows: items.map((saga) => ({
      id: `${saga.name}/${saga.id}`,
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
    ...footer,
  };
}

async function sagaView(shared: Shared, name: string, id: string): Promise<View> {
  const heading = { title: `${name}: ${id}`, trail: [link(TITLE, {})] };
  const saga = await shared.admin.inspectSaga(name, id);
  if (saga === undefined)
    return { ...heading, blocks: [{ kind: 'notice', tone: 'neutral', text: 'This saga has ended, or never began.' }] };
  const history: Table = {
    kind: 'table',
    title: 'History',
    columns: ['Time', 'Step', 'Event', 'Result or error'],
    rows: saga.events.slice(-EVENTS_MAX).map((event, position) => ({
      id: String(position),
      cells: [time(event.at), stepOf(event), EVENTS[event.kind], errorExcerpt(event.why) ?? jsonExcerpt(event.result)],
    })),
    note: saga.events.length > EVENTS_MAX ? `The last ${EVENTS_MAX} of ${saga.events.length} events` : undefined,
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
