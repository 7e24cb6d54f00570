import type { RangeNodeStatus } from '@quorate/cluster/ranges';
import { countOf } from '@quorate/lab/parts';
import type { JSX } from 'preact';
import type { RangeRow, RangesPage } from '../../../cluster/api/ranges-page.ts';
import { ResponseError, read } from '../calls/calls.ts';
import { List, Polled } from '../list.tsx';
import { formatBytes } from '../status/sizes.ts';

const formatCount = (count: number): string => Math.round(count).toLocaleString('en');

const compareNames = new Intl.Collator('en', { numeric: true }).compare;

async function readRanges(): Promise<RangesPage | 'denied'> {
  try {
    return await read<RangesPage>('ranges');
  } catch (error) {
    if (error instanceof ResponseError && error.code === 'permission-denied') return 'denied';
    throw error;
  }
}

/** Shows the ranges of the transactional key-value store, and each node's share of them. */
export function RangesView(): JSX.Element {
  return (
    <Polled path="ranges" load={readRanges}>
      {(page) => <Content page={page} />}
    </Polled>
  );
}

function Content({ page }: { readonly page: RangesPage | 'denied' }): JSX.Element {
  if (page === 'denied')
    return (
      <p class="card hint">
        You need permission to read the prefix <code>kv/</code> to see the ranges, because their boundaries are keys.
      </p>
    );
  if (page.timestamps === undefined)
    return (
      <section class="card" aria-label="Ranges">
        <p class="hint">
          The transactional key-value store has not been used. It starts at the first request through{' '}
          <code>client.kv()</code>. Opening this page does not start it.
        </p>
      </section>
    );
  return (
    <>
      <Ranges page={page} />
      <Nodes page={page} />
    </>
  );
}

function Ranges({ page: { ranges, timestamps, directoryLeader } }: { readonly page: RangesPage }): JSX.Element {
  const total = (field: 'keys' | 'sizeBytes'): number => ranges.reduce((sum, range) => sum + range[field], 0);
  return (
    <section class="card" aria-label="Ranges">
      <p class="hint">
        {countOf(ranges.length, 'range', 'ranges')}, {ranges.some(({ leader }) => leader === undefined) && 'at least '}
        {formatCount(total('keys'))} {total('keys') === 1 ? 'key' : 'keys'}, {formatBytes(total('sizeBytes'))}.{' '}
        {directoryLeader} leads the directory
        {timestamps === 'oracle' ? ' and runs the timestamp oracle.' : '. Timestamps use commit wait.'}
      </p>
      <List
        class="ranges"
        columns={['Range', 'From', 'Up to', 'Leader', 'Replicas', 'Size', 'Keys', 'Rate', 'Locks', 'Activity']}
      >
        {ranges.map((range) => (
          <Range key={range.id} range={range} />
        ))}
      </List>
    </section>
  );
}

function Range({ range }: { readonly range: RangeRow }): JSX.Element {
  const { id, startKey, endKey, leader, replicas, lagging, activity } = range;
  // The figures come from the leader's report. Without one they are unknown, not zero.
  const figures = [
    formatBytes(range.sizeBytes),
    formatCount(range.keys),
    `${formatCount(range.operationsPerSecond)}/s`,
    formatCount(range.locks),
  ].map((figure) => (leader === undefined ? 'unknown' : figure));
  return (
    <tr data-range={id}>
      <th scope="row">{id}</th>
      <td class={startKey === undefined ? 'none' : 'name'}>{startKey ?? 'start'}</td>
      <td class={endKey === undefined ? 'none' : 'name'}>{endKey ?? 'end'}</td>
      <td class={leader === undefined ? 'trouble' : undefined}>{leader ?? 'no leader'}</td>
      <td>
        {replicas.toSorted(compareNames).map((name, i) => (
          <span key={name}>
            {i > 0 && ', '}
            {lagging.includes(name) ? <span class="trouble">{name} (lagging)</span> : name}
          </span>
        ))}
      </td>
      {figures.map((figure, i) => (
        <td key={i}>{figure}</td>
      ))}
      <td class={activity === 'idle' ? 'none' : 'count warning'}>{activity}</td>
    </tr>
  );
}

function Nodes({ page: { nodes, ranges } }: { readonly page: RangesPage }): JSX.Element {
  const sizeOn = (name: string): string => {
    const own = ranges.filter(({ replicas }) => replicas.includes(name));
    if (own.some(({ leader }) => leader === undefined)) return 'unknown';
    return formatBytes(own.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
  };
  return (
    <section class="card" aria-label="Nodes">
      <h2>Nodes</h2>
      <List class="ranges" columns={['Node', 'State', 'Replicas', 'Size', 'Ranges led']}>
        {nodes
          .toSorted((a, b) => compareNames(a.name, b.name))
          .map((node) => (
            <tr key={node.id} data-node={node.name}>
              <th scope="row">{node.name}</th>
              <td class={node.isLive ? undefined : 'trouble'}>{stateOf(node)}</td>
              <td>{formatCount(node.replicas)}</td>
              <td>{sizeOn(node.name)}</td>
              <td>
                {node.leaders} of {ranges.length}{' '}
                <progress max={ranges.length} value={node.leaders} aria-hidden="true" />
              </td>
            </tr>
          ))}
      </List>
      <p class="hint">A node’s replicas include its replica of the directory.</p>
    </section>
  );
}

function stateOf({ isLive, isDraining }: RangeNodeStatus): string {
  return `${isLive ? 'live' : 'unreachable'}${isDraining ? ', draining' : ''}`;
}
