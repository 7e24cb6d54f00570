import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { History } from '../../views.ts';
import { useScope } from '../views/scope.ts';
import { TableView } from '../views/table-view.tsx';
import { ValueView } from '../views/value-view.tsx';
import { ChartView } from './chart-view.tsx';
import { formatInterval } from './labels.ts';

export function HistoryView({ history }: { readonly history: History }): JSX.Element {
  const { hrefOf } = useScope();
  const { title, back, periods, startMs, intervalMs, charts, tables } = history;
  /** The interval under the pointer, whose values all legends show. */
  const pointed = useSignal<number | undefined>(undefined);
  const period = periods.find(({ isSelected }) => isSelected)!.label.toLowerCase();
  const isLast = pointed.value === (charts[0]?.series[0]?.points.length ?? 0) - 1;
  return (
    <>
      <section class="card past" aria-label={title}>
        <div class="toolbar">
          <h3>{title}</h3>
          {back !== undefined && <ValueView value={back} />}
          <span class="interval">
            {pointed.value === undefined
              ? `Last ${period}`
              : `${formatInterval(startMs + pointed.value * intervalMs, intervalMs)}${isLast ? ', so far' : ''}`}
          </span>
          <nav class="periods" aria-label="Period">
            {periods.map(({ label, to, isSelected }) => (
              <a key={label} href={hrefOf(to)} aria-current={isSelected ? 'true' : undefined}>
                {label}
              </a>
            ))}
          </nav>
        </div>
        {charts.length === 0 && (
          <p class="hint">No statistics for the last {period}. Producers and workers record them once a minute.</p>
        )}
        <div class="charts">
          {charts.map((chart) => (
            <ChartView key={chart.title} chart={chart} startMs={startMs} intervalMs={intervalMs} pointed={pointed} />
          ))}
        </div>
      </section>
      {tables.map((table) => (
        <TableView key={table.title} table={table} />
      ))}
    </>
  );
}
