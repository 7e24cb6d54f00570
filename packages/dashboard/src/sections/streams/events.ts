/** The events of a stream, or the dead letters of a group. */

import type { Stream, StreamEvent } from '@quorate/engines';
import { definedOnly } from '@quorate/patterns/base';
import { notFound } from '../../section.ts';
import type { Block, Field, Params, Row, Table } from '../../views.ts';
import { integerIn, nameIn, timeIn } from '../inputs.ts';
import { PAGE_ROWS } from '../paging.ts';
import { count, errorBlock, errorExcerpt, exactTime, jsonBlock, jsonExcerpt, link, time } from '../values.ts';

const FILTERS: readonly Field[] = [
  { name: 'key', label: 'Key' },
  { name: 'from', label: 'Up to position or time', isTime: true },
];

function startIn(params: Params): number | Date | undefined {
  if (params['page'] !== undefined) return integerIn(params, 'page');
  if (params['from'] === undefined) return undefined;
  return /^\d+$/.test(params['from'])
    ? integerIn(params, 'from')
    : endOfSecond(timeIn(params, 'from', 'a position, or a time'));
}

/** The list shows times without their milliseconds, so a time stands for its whole second. */
const endOfSecond = (at: Date): Date => (at.getMilliseconds() === 0 ? new Date(Number(at) + 999) : at);

/**
 * Lists events, latest first. The cursor of a page is the position at which it starts.
 *
 * @param here The parameters of the view, to which the link to an event adds its position.
 */
export async function eventsTable(stream: Stream, title: string, here: Params, params: Params): Promise<Table> {
  const key = params['key'] === undefined ? undefined : nameIn(params, 'key');
  const filter = definedOnly({ key, errorGroup: params['error'] });
  const from = startIn(params);
  const { events, next } = await stream.browse({ ...filter, from, reverse: true, limit: PAGE_ROWS });
  const newer =
    from === undefined
      ? []
      : (await stream.browse({ ...filter, from: (events[0]?.position ?? 0) + 1, limit: PAGE_ROWS })).events;
  const hasFailures = events.some(({ failure }) => failure !== undefined);
  const rowOf = ({ position, time: at, key, body, failure }: StreamEvent): Row => ({
    id: String(position),
    cells: [
      link(String(position), { ...here, event: String(position) }),
      exactTime(at),
      link(key, { ...here, key }),
      jsonExcerpt(body),
      ...(hasFailures ? [count(failure?.position), errorExcerpt(failure?.error)] : []),
    ],
  });
  return {
    kind: 'table',
    title,
    filters: FILTERS,
    columns: ['Position', 'Time', 'Key', 'Body', ...(hasFailures ? ['Original position', 'Error'] : [])],
    rows: events.map(rowOf),
    empty: { title: (key ?? from ?? params['error']) === undefined ? `No ${title.toLowerCase()}` : 'Nothing matches' },
    pageParam: 'page',
    next: next?.toString(),
    previous: newer.at(-1)?.position.toString(),
  };
}

export async function eventIn(stream: Stream, params: Params): Promise<StreamEvent> {
  const position = integerIn(params, 'event', 1);
  const [event] = (await stream.browse({ from: position, limit: 1 })).events;
  if (event?.position !== position)
    throw notFound(`There is no event at position ${position}. Retention may have deleted it.`);
  return event;
}

/**
 * @param original The stream of the event, or the one from which a dead letter has come.
 * @param outcomes Shown before the body.
 */
export function eventBlocks(event: StreamEvent, original: string, outcomes: readonly Block[] = []): Block[] {
  const { failure, version, key } = event;
  const source = failure && link(String(failure.position), { stream: original, event: String(failure.position) });
  const facts = [
    ['Key', link(key, { stream: original, key })],
    ['Id', event.id],
    ['Time', time(event.time)],
    // The stream of dead letters has partitions of its own.
    ...(failure === undefined ? [['Partition', String(event.partition)] as const] : []),
    ...(version === 0 ? [] : [['Version', count(version)] as const]),
    ...(source === undefined ? [] : [['Original position', source] as const]),
  ] as const;
  return [
    { kind: 'facts', facts },
    ...errorBlock('Error', failure?.error, failure?.errorDetails),
    ...outcomes,
    ...jsonBlock('Body', event.body),
  ];
}
