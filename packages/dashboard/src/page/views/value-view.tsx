import type { JSX } from 'preact';
import type { Value } from '../../views.ts';
import { formatDuration, formatRelative } from './format.ts';
import { useScope } from './scope.ts';

export function ValueView({ value }: { readonly value: Value }): JSX.Element {
  const { hrefOf } = useScope();
  if (value === null) return <span class="none">–</span>;
  if (typeof value === 'string') return <bdi>{value}</bdi>;
  switch (value.kind) {
    case 'link':
      return (
        <a href={hrefOf(value.to)} class={value.isCode === true ? 'id' : undefined}>
          <bdi>{value.text === '' ? '(empty)' : value.text}</bdi>
        </a>
      );
    case 'badge':
      return <span class={`badge ${value.tone}`}>{value.text}</span>;
    case 'count':
      return (
        <span class={`count ${value.count === 0 ? 'none' : (value.tone ?? '')}`}>
          {value.count.toLocaleString('en')}
          {value.isCapped === true && '+'}
        </span>
      );
    case 'time': {
      const date = new Date(value.atMs);
      return (
        <time dateTime={date.toISOString()} title={date.toString()}>
          {formatRelative(value.atMs, Date.now())}
        </time>
      );
    }
    case 'duration':
      return <span class="count">{formatDuration(value.ms)}</span>;
    case 'code':
    case 'error':
      return (
        <bdi class={`excerpt ${value.kind}`} title={value.text}>
          {value.text}
        </bdi>
      );
    case 'group':
      return (
        <span class="group">
          {value.values.map((each, position) => (
            <ValueView key={position} value={each} />
          ))}
        </span>
      );
  }
}
