import { Partitions } from '@quorate/lab/parts';
import type { JSX } from 'preact';
import type { DataProcess, DataStatus } from '../../../cluster/api/data-view.ts';
import { List, Polled } from '../list.tsx';

const STATES: Readonly<Record<DataProcess['state'], string>> = {
  alive: 'alive',
  suspect: 'suspect (not responding)',
  dead: 'dead',
  left: 'left',
};

/** Shows the leaderless stores: their processes, the owners of each partition, and conflicting values. */
export function DataView(): JSX.Element {
  return (
    <Polled<DataStatus> path="data">
      {(status) => (
        <>
          <Processes processes={status.processes} />
          <Ownership status={status} />
          <Conflicts siblings={status.siblings} />
        </>
      )}
    </Polled>
  );
}

function Processes({ processes }: Pick<DataStatus, 'processes'>): JSX.Element {
  return (
    <section class="card" aria-label="Processes">
      <h2>Processes</h2>
      <List class="processes" columns={['Process', 'State', 'Hinted partitions', 'Repairs']}>
        {processes.map(({ address, state, sinceMs, isSelf, figures, problem }) => (
          <tr key={address} class={state} data-process={address}>
            <th scope="row">{address}</th>
            <td title={`since ${new Date(sinceMs).toLocaleString()}`}>
              {STATES[state]}
              {isSelf && ' (this node)'}
              {problem !== null && state === 'alive' && `, status unavailable: ${problem}`}
            </td>
            <td>{hintedPartitionsOf(figures)}</td>
            <td>{repairsOf(figures)}</td>
          </tr>
        ))}
      </List>
      <p class="hint">Repairs counts anti-entropy and read repairs since the process started.</p>
    </section>
  );
}

function hintedPartitionsOf(figures: DataProcess['figures']): string {
  const lent = figures?.partitionsLent;
  if (lent === undefined) return 'unknown';
  return lent === 0 ? 'none' : lent === 1 ? '1 partition' : `${lent} partitions`;
}

function repairsOf(figures: DataProcess['figures']): string {
  if (figures === null) return 'unknown';
  const { differences, partitionDifferences = 0, repairs = 0 } = figures;
  return (differences + partitionDifferences + repairs).toLocaleString('en');
}

/** Shows partition ownership, with one table for each replication factor in use. */
function Ownership({ status: { partitions } }: { readonly status: DataStatus }): JSX.Element {
  const copies = [...new Set(partitions.map(({ replicas }) => replicas))].sort((a, b) => a - b);
  return (
    <section class="card" aria-label="Partitions">
      <h2>Partition ownership</h2>
      {copies.length === 0 && (
        <p class="hint">Every process holds all data, because no store sets the replicas option.</p>
      )}
      {copies.map((replicas) => {
        const parts = partitions.filter((each) => each.replicas === replicas);
        const names = [...new Set(parts.flatMap(({ owners, next }) => [...owners, ...next]))].sort();
        return (
          <div key={replicas}>
            <p class="hint">
              Stores with {replicas === 1 ? '1 replica' : `${replicas} replicas`} of each key, in {parts.length}{' '}
              partitions:
            </p>
            <Partitions names={names} parts={parts} />
          </div>
        );
      })}
    </section>
  );
}

function Conflicts({ siblings }: Pick<DataStatus, 'siblings'>): JSX.Element {
  return (
    <section class="card" aria-label="Conflicts">
      <h2>Conflicts (siblings)</h2>
      {siblings === null && <p class="hint">You need permission to read all keys to see conflicts.</p>}
      {siblings?.length === 0 && <p class="hint">No key has conflicting values.</p>}
      {siblings !== null && siblings.length > 0 && (
        <List columns={['Store', 'Key', 'Values']}>
          {siblings.map(({ store, key, values }) => (
            <tr key={`${store} ${key}`}>
              <td class="name">{store}</td>
              <th scope="row" class="name">
                {key}
              </th>
              <td class="name">{values.join(' or ')}</td>
            </tr>
          ))}
        </List>
      )}
    </section>
  );
}
