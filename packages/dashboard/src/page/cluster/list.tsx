import type { ComponentChildren, JSX } from 'preact';
import { useFitting } from '../use-fitting.ts';
import { usePolling } from '../use-polling.ts';
import { Problem } from '../views/section-view.tsx';
import { read } from './calls/calls.ts';

interface ListProps {
  readonly columns: readonly string[];
  readonly class?: string;
  readonly children: ComponentChildren;
}

/** A table with column headings. Its children are the rows. */
export function List({ columns, class: name = '', children }: ListProps): JSX.Element {
  return (
    <div class="scrolls" ref={useFitting<HTMLDivElement>()}>
      <table class={`list ${name}`}>
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}

interface PolledProps<T> {
  readonly path: string;
  readonly everyMs?: number;
  readonly load?: () => Promise<T>;
  children(value: T, refresh: () => void): ComponentChildren;
}

/** Polls one of the node's routes, and renders its last response below any failure. */
export function Polled<T>({ path, everyMs = 1000, load = () => read(path), children }: PolledProps<T>): JSX.Element {
  const { shown, refresh } = usePolling(path, everyMs, load);
  const { value, problem } = shown.value;
  return (
    <>
      {problem !== undefined && <Problem text={problem} isStale={value !== undefined} retry={refresh} />}
      {value === undefined && problem === undefined && <p class="loading">Loading…</p>}
      {value !== undefined && children(value, refresh)}
    </>
  );
}
