import type { JSX } from 'preact';
import type { Bar, Lane, LegendItems, List, Picture } from './experiment.ts';

/** Draws a result as a chart. The result's sentence carries the same information for screen readers. */
export function Chart({ picture }: { readonly picture: Picture }): JSX.Element {
  switch (picture.kind) {
    case 'bars':
      return <Bars bars={picture.bars} />;
    case 'dots':
      return <Dots groups={picture.groups} />;
    case 'lists':
      return <Lists lists={picture.lists} />;
    case 'lanes':
      return <Lanes {...picture} />;
  }
}

function Bars({ bars }: { readonly bars: readonly Bar[] }): JSX.Element {
  const most = Math.max(...bars.map(({ amount }) => amount), Number.MIN_VALUE);
  return (
    <ul class="bars">
      {bars.map(({ name, amount, text, look }) => (
        <li key={name}>
          <span>{name}</span>
          <svg viewBox="0 0 100 10" preserveAspectRatio="none" aria-hidden="true">
            <rect class={look} width={Math.max(0.6, (100 * amount) / most)} height={10} />
          </svg>
          <strong>{text}</strong>
        </li>
      ))}
    </ul>
  );
}

/** Dots per row. */
const COLUMNS = 25;

function Dots({ groups }: { readonly groups: Extract<Picture, { kind: 'dots' }>['groups'] }): JSX.Element {
  const viewState = groups.flatMap(({ count, look }) => Array.from({ length: count }, () => look));
  const columns = Math.min(COLUMNS, viewState.length);
  return (
    <>
      <svg class="dots" viewBox={`0 0 ${columns} ${Math.ceil(viewState.length / columns)}`} aria-hidden="true">
        {viewState.map((look, i) => (
          <circle key={i} class={look} cx={(i % columns) + 0.5} cy={Math.floor(i / columns) + 0.5} r={0.36} />
        ))}
      </svg>
      <Legend
        of={groups.filter(({ count }) => count > 0).map(({ text, look, count }) => [look, `${text}: ${count}`])}
      />
    </>
  );
}

export function Legend({ of }: { readonly of: LegendItems }): JSX.Element {
  return (
    <ul class="key">
      {of.map(([look, text]) => (
        <li key={text} class={look}>
          {text}
        </li>
      ))}
    </ul>
  );
}

function Lists({ lists }: { readonly lists: readonly List[] }): JSX.Element {
  return (
    <div class="lists">
      {lists.map(({ name, items, look }) => (
        <div key={name} class={look}>
          <h3>{name}</h3>
          <ol>
            {items.map((item) => (
              <li key={item}>{item}</li>
            ))}
          </ol>
        </div>
      ))}
    </div>
  );
}

const WIDTH = 1000;
const HEIGHT = 30;

/** Marks get thinner when there are many, so that they do not overlap. */
const markWidth = (count: number): number => (count > 20 ? 4 : 10);

/** Draws one timeline per lane. */
function Lanes({ lanes, until, unit, colours }: Extract<Picture, { kind: 'lanes' }>): JSX.Element {
  const x = (at: number): number => (WIDTH * at) / until;
  return (
    <div class="time-lanes">
      {lanes.map(({ name, spans = [], marks = [] }: Lane) => (
        <div key={name} class="time-lane">
          <span>{name}</span>
          <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
            <line x1={0} x2={WIDTH} y1={HEIGHT / 2} y2={HEIGHT / 2} />
            {spans.map(({ from, to, look }) => (
              <rect
                key={from}
                class={look}
                x={x(from)}
                width={Math.max(2, x(Math.min(to, until)) - x(from))}
                height={HEIGHT}
              />
            ))}
            {marks.map(({ at, look }, i) => (
              <rect key={i} class={look} x={x(at)} width={markWidth(marks.length)} y={4} height={HEIGHT - 8} />
            ))}
          </svg>
        </div>
      ))}
      <p class="axis">
        <span>0</span>
        <span>
          {until} {unit}
        </span>
      </p>
      <Legend of={colours} />
    </div>
  );
}
