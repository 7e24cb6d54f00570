import type { JSX } from 'preact';
import { entriesAt, type LogEntry } from '../record/log-view.ts';
import type { NodeView } from '../record/recording.ts';
import type { ViewProps } from './view-state.ts';

/** How many of the latest log entries are shown. */
const SHOWN = 9;
const STATES = { missing: 'missing', written: 'not yet on disk', durable: 'on disk' } as const;

/** Shows the latest log entries of all nodes side by side. */
export function LogView({ player }: ViewProps): JSX.Element {
  void player.version.value;
  const nowMs = player.shownMs;
  const nodes = player.names.map((name) => player.recording.nodeAt(name, nowMs, player.names));
  const last = Math.max(0, ...nodes.map(({ seen }) => seen?.lastIndex ?? 0));
  const from = Math.max(1, last - SHOWN + 1);
  const committed = Math.max(0, ...nodes.map(({ seen }) => seen?.commitIndex ?? 0));
  const places = Array.from({ length: Math.min(SHOWN, last) }, (_, i) => last - i);
  return (
    <>
      <p class="hint">
        An entry is committed once a quorum has it on disk. Only uncommitted entries can be lost. Each number is the
        term in which the entry was written.
      </p>
      <table class="log">
        <thead>
          <tr>
            <th scope="col">Log entry</th>
            {nodes.map(({ name }) => (
              <th key={name} scope="col">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {places.map((index) => (
            <tr key={index} class={index <= committed ? 'counts' : 'open'}>
              <Fact index={index} nodes={nodes} entries={entriesOf(index)} counts={index <= committed} />
            </tr>
          ))}
        </tbody>
      </table>
      {last === 0 && <p class="hint">The log is empty.</p>}
    </>
  );

  function entriesOf(index: number): readonly (LogEntry | undefined)[] {
    return nodes.map(({ name, seen }) =>
      (seen?.lastIndex ?? 0) < index
        ? undefined
        : entriesAt(player.recording.writesOf(name), nowMs, from, last).get(index),
    );
  }
}

function Fact({
  index,
  nodes,
  entries,
  counts,
}: {
  readonly index: number;
  readonly nodes: readonly NodeView[];
  readonly entries: readonly (LogEntry | undefined)[];
  readonly counts: boolean;
}): JSX.Element {
  const latest = entries.reduce((a, b) => ((b?.term ?? 0) > (a?.term ?? 0) ? b : a), undefined);
  return (
    <>
      <th scope="row">
        {latest?.text ?? '…'} <small>{counts ? 'committed' : 'uncommitted'}</small>
      </th>
      {nodes.map(({ name, seen }, i) => {
        const entry = entries[i];
        const state = entry === undefined ? 'missing' : index > (seen?.durableIndex ?? 0) ? 'written' : 'durable';
        return (
          <td key={name} class={state}>
            <span title={`${name}: ${STATES[state]}${entry === undefined ? '' : `, from term ${entry.term}`}`}>
              {entry === undefined ? '–' : entry.term}
            </span>
          </td>
        );
      })}
    </>
  );
}
