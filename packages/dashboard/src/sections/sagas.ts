import type { SagaEvent, SagaStatus } from '@quorate/engines';
import { attach, listSagaIds, readSagaEnding, readSagas } from '@quorate/engines/internal';
import { ALL_FORMS, required, type Section, type SectionAction, type Shared } from '../section.ts';
import type { Action, Badge, Params, Table, View } from '../views.ts';
import { buttonOf, changePages, leftOut, noneLeft, REPEAT, type Wording } from './bulk.ts';
import { SELECTED_MAX, selectedIn } from './inputs.ts';
import { matches, pageBy, pageOf } from './paging.ts';
import { MATCHES_MAX } from './search.ts';
import {
  badge,
  count,
  counted,
  errorBlock,
  errorExcerpt,
  jsonBlock,
  jsonExcerpt,
  link,
  notice,
  time,
} from './values.ts';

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

const RETRY: Wording = { name: 'retry', label: 'Retry', question: (sagas) => `Retry ${sagas}?` };

/** Returns those of the chosen sagas that are stuck, and how many were chosen. */
async function stuckIn(shared: Shared, params: Params) {
  const rows =
    params['id'] === undefined
      ? selectedIn(params)
      : [{ id: `${required(params, 'saga')}/${params['id']}`, seen: 'stuck' }];
  const wanted = new Set(rows.filter(({ seen }) => seen === 'stuck').map(({ id }) => id));
  const all = await listSagaIds(attach(shared, 'dashboard'));
  const stuck = all.filter(({ name, id, isOpen }) => !isOpen && wanted.has(`${name}/${id}`));
  if (stuck.length === 0) throw noneLeft('saga');
  return { stuck, chosen: rows.length };
}

const retry: SectionAction = {
  forms: ALL_FORMS,
  async preview(shared, params) {
    const { stuck, chosen } = await stuckIn(shared, params);
    return { message: `This resumes ${counted(stuck.length, 'saga')}.${leftOut(chosen, stuck.length, 'saga')}` };
  },
  async run(shared, params) {
    const { stuck, chosen } = await stuckIn(shared, params);
    async function* oneByOne(): AsyncGenerator<number, void> {
      for (const { name, id } of stuck) yield Number(await shared.admin.retrySaga(name, id));
    }
    const { total, isComplete } = await changePages('saga', oneByOne());
    const rest = isComplete ? leftOut(chosen, total, 'saga') : REPEAT;
    return `Resumed ${counted(total, 'saga')}. An instance that defines the saga continues it.${rest}`;
  },
};

export const sagasSection: Section = {
  id: 'sagas',
  title: TITLE,
  async view(shared, params) {
    if (params['id'] === undefined) return { title: TITLE, blocks: [await sagasTable(shared, params)] };
    return sagaView(shared, required(params, 'saga'), params['id'], params);
  },
  actions: { retry },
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
    actions: retryAll(ids.filter(({ name, id, isOpen }) => !isOpen && matches(params, [name, id]))),
    selectionActions: [buttonOf(RETRY, 'selection', 'the selected sagas', {})],
    ...footer,
  };
}

/** The action names each saga, so that it leaves out those that become stuck later. */
function retryAll(stuck: readonly { readonly name: string; readonly id: string }[]): Action[] {
  if (stuck.length === 0) return [];
  const rows = stuck.slice(0, SELECTED_MAX).map(({ name, id }) => ({ id: `${name}/${id}`, seen: 'stuck' }));
  const subject = `${rows.length < stuck.length ? 'the first' : 'all'} stuck sagas in this list`;
  return [buttonOf(RETRY, 'list', subject, { rows: JSON.stringify(rows) })];
}

async function sagaView(shared: Shared, name: string, id: string, params: Params): Promise<View> {
  const heading = { title: `${name}: ${id}`, trail: [link(TITLE, {})] };
  const saga = await shared.admin.inspectSaga(name, id);
  if (saga === undefined) return { ...heading, ...(await endedView(shared, name, id)) };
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

async function endedView(shared: Shared, name: string, id: string): Promise<Pick<View, 'badges' | 'blocks'>> {
  const ending = await readSagaEnding(attach(shared, 'dashboard'), name, id);
  if (ending === undefined)
    return {
      blocks: [notice('This saga does not exist. Ended sagas are deleted after their retention period.', 'neutral')],
    };
  const { kind, why, errorDetails, results } = ending;
  if (kind === 'completed') {
    const blocks = [
      notice('All its steps have succeeded.', 'good'),
      ...jsonBlock('Results', Array.isArray(results) ? Object.fromEntries(results) : results),
    ];
    return { badges: [badge('Completed', 'good')], blocks };
  }
  const blocks = [
    notice('Its completed steps have been compensated.', 'warning'),
    ...errorBlock('Cause', why, errorDetails),
  ];
  return { badges: [badge('Compensated', 'warning')], blocks };
}

function stateOf({ state, isStalled }: SagaStatus): Badge {
  if (state === 'stuck') return badge('Stuck', 'bad');
  return isStalled ? badge('Stalled', 'warning') : badge('Running', 'neutral');
}

const stepOf = ({ step, direction }: Pick<SagaStatus, 'step' | 'direction'>): string | null =>
  direction === 'back' ? `${step} (compensation)` : (step ?? null);

const actionsOf = ({ name, id, state }: SagaStatus): Action[] =>
  state === 'stuck' ? [buttonOf(RETRY, 'one', id, { saga: name, id })] : [];
