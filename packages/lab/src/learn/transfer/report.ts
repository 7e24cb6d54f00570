/** Turns the record of a transfer into the experiment's summary, timeline and log. */
import type { Lane, Look, Picture } from '../experiment.ts';
import {
  type Account,
  AMOUNT,
  type Audit,
  type Change,
  OPENING_BALANCE,
  type TransferEvent,
  type TransferRecord,
  type TransferResult,
} from './transfer-experiment.ts';

const TOTAL = 2 * OPENING_BALANCE;
const OWNERS: Readonly<Record<Account, string>> = { ann: 'Ann', bob: 'Bob' };

const isBalanced = ({ ann, bob }: Audit): boolean => ann + bob === TOTAL;

function eventsOf<K extends Change['kind']>(
  { events }: TransferRecord,
  kind: K,
): readonly (TransferEvent & { readonly kind: K })[] {
  return events.filter((event): event is TransferEvent & { kind: K } => event.kind === kind);
}

/** How many times the transfer was applied, or undefined if the balances do not add up. */
export function timesApplied({ audits }: TransferRecord): number | undefined {
  const last = audits.at(-1)!;
  return isBalanced(last) ? (OPENING_BALANCE - last.ann) / AMOUNT : undefined;
}

export function reportOf(record: TransferRecord): Omit<TransferResult, 'answer'> {
  const { ann, bob } = record.audits.at(-1)!;
  const lockedMs = lockSpans(record).reduce((sum, { from, to }) => sum + to - from, 0);
  return {
    summary: summaryOf(record),
    figures: [
      [`${ann} + ${bob}`, 'Ann’s and Bob’s balances'],
      [`${record.audits.filter(isBalanced).length} of ${record.audits.length}`, `audits find a total of ${TOTAL}`],
      [`${lockedMs.toLocaleString('en')} ms`, 'Bob’s account is locked'],
    ],
    picture: timelineOf(record),
    log: record.events.map((event, i) => {
      const [text, look] = describe(event, record.events.slice(0, i), record);
      return { atMs: event.atMs, text, look };
    }),
  };
}

function summaryOf(record: TransferRecord): string {
  const { atMs, error } = eventsOf(record, 'returned')[0]!;
  const times = timesApplied(record);
  const attempts =
    eventsOf(record, 'committed').length === 0
      ? 'No attempt commits.'
      : eventsOf(record, 'aborted').length > 0 || eventsOf(record, 'locked').length > 1
        ? 'The first attempt is aborted, and a retry commits.'
        : 'The first attempt commits.';
  const applied =
    times === undefined
      ? 'The balances do not add up'
      : `The transfer is applied ${times === 1 ? 'once' : `${times} times`}`;
  return `${attempts} The client is told “${error ?? 'committed'}” after ${atMs.toLocaleString('en')} ms. ${applied}.`;
}

function describe(
  event: TransferEvent,
  earlier: readonly TransferEvent[],
  { fault, leaders }: TransferRecord,
): readonly [text: string, look: Look] {
  const follows = (kind: Change['kind']): boolean => earlier.some((each) => each.kind === kind);
  switch (event.kind) {
    case 'began':
      return [
        `The client starts the transfer. ${event.node} coordinates it, ${leaders.ann} leads Ann’s range, and ${leaders.bob} leads Bob’s.`,
        'plain',
      ];
    case 'locked':
      return [`${follows('locked') ? 'The client has retried. ' : ''}Prepare: Bob’s range locks his account.`, 'plain'];
    case 'killed':
      return fault.victim === 'ann' || fault.victim === 'bob'
        ? [`${event.node}, the leader of ${OWNERS[fault.victim]}’s range, is killed.`, 'bad']
        : [`${event.node}, the coordinator, is killed. The client gets no response.`, 'bad'];
    case 'elected': {
      const inherits = event.account === 'ann' ? follows('committed') && 'commit record' : isLocked(earlier) && 'lock';
      const elected = `${OWNERS[event.account]}’s range elects ${event.node}`;
      return [inherits === false ? `${elected}.` : `${elected}, which has the ${inherits} in its log.`, 'plain'];
    }
    case 'aborted':
      return ['Ann’s range is asked for the outcome. It has no commit, so it records “aborted”.', 'bad'];
    case 'committed':
      return [`Commit: Ann’s range records “committed”, and subtracts ${AMOUNT} from her account.`, 'good'];
    case 'unlocked':
      if (follows('committed'))
        return [`Bob’s range learns of the commit, adds ${AMOUNT} to his account and releases the lock.`, 'good'];
      return follows('aborted')
        ? ['Bob’s range has asked about its old lock. It learns of the abort, and releases the lock.', 'plain']
        : ['The coordinator could not deliver the commit, so it aborts. Bob’s range releases the lock.', 'plain'];
    case 'returned':
      return [`The client is told “${event.error ?? 'committed'}”.`, event.error === undefined ? 'good' : 'bad'];
  }
}

function isLocked(events: readonly TransferEvent[]): boolean {
  return events.findLast(({ kind }) => kind === 'locked' || kind === 'unlocked')?.kind === 'locked';
}

function lockSpans(record: TransferRecord): NonNullable<Lane['spans']> {
  const releases = eventsOf(record, 'unlocked');
  return eventsOf(record, 'locked').map(({ atMs }, i) => ({
    from: atMs,
    to: releases[i]?.atMs ?? record.audits.at(-1)!.atMs,
    look: 'plain',
  }));
}

function timelineOf(record: TransferRecord): Picture {
  const marks = (kind: Change['kind'], look: Look) => eventsOf(record, kind).map(({ atMs }) => ({ at: atMs, look }));
  const { atMs: returnedMs, error } = eventsOf(record, 'returned')[0]!;
  const until = 100 * Math.ceil((1.02 * record.audits.at(-1)!.atMs) / 100);
  return {
    kind: 'lanes',
    until,
    unit: 'ms',
    lanes: [
      { name: 'Kill, election', marks: [...marks('killed', 'bad'), ...marks('elected', 'good')] },
      { name: 'Bob’s lock', spans: lockSpans(record) },
      { name: 'Recorded outcome', marks: [...marks('aborted', 'bad'), ...marks('committed', 'good')] },
      {
        name: 'Client’s call',
        spans: [{ from: 0, to: returnedMs, look: 'soft' }],
        marks: marks('returned', error === undefined ? 'good' : 'bad'),
      },
      {
        name: 'Audits (wait for the lock)',
        marks: record.audits.map((audit) => ({ at: audit.atMs, look: isBalanced(audit) ? 'good' : 'bad' })),
      },
    ],
    colours: [
      ['bad', 'killed, aborted'],
      ['good', `elected, committed, total is ${TOTAL}`],
      ['plain', 'locked'],
      ['soft', 'waiting'],
    ],
  };
}
