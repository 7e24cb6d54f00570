import type { JSX } from 'preact';
import type { Block, Stat } from '../../views.ts';
import { HistoryView } from '../history/history-view.tsx';
import { OutputView } from './output-view.tsx';
import { useScope } from './scope.ts';
import { TableView } from './table-view.tsx';
import { FactsView, ValueView } from './value-view.tsx';

export function BlockView({ block }: { readonly block: Block }): JSX.Element {
  switch (block.kind) {
    case 'table':
      return <TableView table={block} />;
    case 'output':
      return <OutputView output={block} />;
    case 'stats':
      return (
        <div class="stats">
          {block.stats.map((stat) => (
            <StatView key={stat.label} stat={stat} />
          ))}
        </div>
      );
    case 'history':
      return <HistoryView history={block} />;
    case 'facts':
      return <FactsView class="card details" facts={block.facts} />;
    case 'text':
      return (
        <section class="card" aria-label={block.title}>
          <h3>{block.title}</h3>
          <pre class={`value ${block.tone ?? ''}`}>{block.text}</pre>
        </section>
      );
    case 'notice':
      return (
        <p class={`notice ${block.tone}`}>
          <span>
            {block.text}
            {block.links?.map((link) => (
              <ValueView key={link.text} value={link} />
            ))}
          </span>
        </p>
      );
  }
}

function StatView({ stat: { label, value, to, isSelected } }: { readonly stat: Stat }): JSX.Element {
  const { hrefOf } = useScope();
  const content = (
    <>
      <span>{label}</span>{' '}
      <strong>
        <ValueView value={value} />
      </strong>
    </>
  );
  if (to === undefined) return <div class="card stat">{content}</div>;
  return (
    <a class="card stat" href={hrefOf(to)} aria-current={isSelected === true ? 'true' : undefined}>
      {content}
    </a>
  );
}
