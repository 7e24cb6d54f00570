import type { JSX } from 'preact';
import type { Result } from './experiment.ts';

/** Shows the result's sentence in a live region. Until there is a result, shows the latest event. */
export function Summary({
  result,
  meanwhile,
}: {
  readonly result: Result | undefined;
  readonly meanwhile?: string | undefined;
}): JSX.Element {
  return (
    <div class="said">
      {result === undefined && <p>{meanwhile}</p>}
      <p role="status">{result?.summary}</p>
    </div>
  );
}

/** Shows the key numbers of a result. */
export function Figures({ figures }: Pick<Result, 'figures'>): JSX.Element {
  return (
    <dl class="figures">
      {figures.map(([value, what]) => (
        <div key={what}>
          <dd>{value}</dd>
          <dt>{what}</dt>
        </div>
      ))}
    </dl>
  );
}
