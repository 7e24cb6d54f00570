import type { SentMessage } from '@quorate/scenarios/core';
import type { JSX } from 'preact';
import { countOf } from '../parts/count-of.ts';
import { type RecordedMessage, upTo } from '../record/recording.ts';
import { stateOf } from './node-mark.tsx';
import { inSeconds, SeekButton } from './seek-button.tsx';
import type { ViewProps } from './view-state.ts';

const SHOWN = 12;
/** How many recent messages are searched for those of the selected node. */
const LOOKED_AT_MAX = 400;

/** Shows one node's Raft state, its next timer and its recent messages. */
export function NodePanel({ player, viewState }: ViewProps): JSX.Element {
  void player.version.value;
  const nowMs = player.shownMs;
  const name = player.names.includes(viewState.machine.value) ? viewState.machine.value : player.names[0]!;
  const node = player.recording.nodeAt(name, nowMs, player.names);
  const { seen } = node;
  const disks = player.recording.disksOf(name);
  const disk = disks.slice(0, upTo(disks, nowMs)).findLast(({ operation }) => operation === 'sync');
  const facts: readonly (readonly [string, string])[] = [
    ['role', `${stateOf(node).text}${node.isCutOff ? ', isolated' : ''}`],
    ['term', String(seen?.term ?? '–')],
    ['voted for', seen?.vote ?? 'no candidate in this term'],
    ['known leader', seen?.leader ?? 'unknown'],
    [
      'log',
      `${countOf(seen?.durableIndex ?? 0, 'entry', 'entries')} on disk, ${seen?.commitIndex ?? 0} known to be committed`,
    ],
    ['next timer', timerText(seen?.timerAtMs, nowMs, node.process === 'running')],
    ['last disk sync', disk === undefined ? 'never' : `at ${inSeconds(disk.atMs)}, took ${disk.tookMs.toFixed(1)} ms`],
  ];
  return (
    <>
      <label class="choice">
        Node{' '}
        <select
          value={name}
          onChange={(event) => {
            viewState.machine.value = event.currentTarget.value;
          }}
        >
          {player.names.map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
      </label>
      <dl class="facts">
        {facts.map(([what, value]) => (
          <div key={what}>
            <dt>{what}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <h2>Recent messages</h2>
      <ol class="told">
        {messageLinesOf(player.recording.messagesBy(nowMs, LOOKED_AT_MAX), name, nowMs).map(({ atMs, text, id }) => (
          <li key={id}>
            <SeekButton player={player} atMs={atMs} />
            <span>{text}</span>
          </li>
        ))}
      </ol>
    </>
  );
}

function timerText(timerAtMs: number | undefined, nowMs: number, isRunning: boolean): string {
  if (!isRunning || timerAtMs === undefined) return 'none';
  return `in ${Math.max(0, Math.round(timerAtMs - nowMs))} ms`;
}

interface Line {
  readonly atMs: number;
  readonly id: string;
  readonly text: string;
}

/** Returns the messages that a node sent or received, newest first. */
function messageLinesOf(messages: readonly RecordedMessage[], name: string, nowMs: number): readonly Line[] {
  const lines = messages.flatMap((recorded): Line[] => {
    const { id, from, to, atMs, message } = recorded.sent;
    if (from === name) return [{ atMs, id: `${id} out`, text: `to ${to}: ${textOf(message)}` }];
    const isHeard = to === name && recorded.fate === 'received' && recorded.endMs <= nowMs;
    return isHeard ? [{ atMs: recorded.endMs, id: `${id} in`, text: `from ${from}: ${textOf(message)}` }] : [];
  });
  return lines.sort((a, b) => b.atMs - a.atMs).slice(0, SHOWN);
}

/** Describes a Raft message. */
export function textOf({ kind, term, preVote, granted, entries = 0, index }: SentMessage['message']): string {
  switch (kind) {
    case 'vote-request':
      return preVote ? `pre-vote request for term ${term}` : `vote request for term ${term}`;
    case 'vote-response':
      if (preVote) return granted ? 'pre-vote granted' : 'pre-vote refused';
      return granted ? 'vote granted' : 'vote refused';
    case 'append-request':
      return entries === 0
        ? 'log consistency check'
        : `append ${entries === 1 ? `entry ${index}` : `${entries} entries up to ${index}`}`;
    case 'append-accepted':
      return `stored all entries up to ${index}`;
    case 'append-rejected':
      return `append rejected at entry ${index}`;
    case 'heartbeat':
      return 'heartbeat';
    case 'heartbeat-response':
      return 'heartbeat response';
    default:
      return kind.replaceAll('-', ' ');
  }
}
