import type { JSX } from 'preact';
import type { Fact, Value } from '../../views.ts';
import { Facts } from '../facts.tsx';
import { formatDuration, formatExact, formatRelative } from './format.ts';
import { useScope } from './scope.ts';

/** An excerpt of up to this length always fits its cell. */
const FITTING_LENGTH = 32;

const UNBROKEN_LENGTH = 24;
const ID_LENGTH = 60;

function lengthOf(text: string): string {
  if (text.length <= UNBROKEN_LENGTH) return 'short';
  return text.length > ID_LENGTH && text.includes(' ') ? 'sentence' : 'long';
}

interface Props {
  readonly value: Value;
  /** Shows a time with its date and zone, and an excerpt on several lines. */
  readonly isDetailed?: boolean;
}

export function ValueView({ value, isDetailed = false }: Props): JSX.Element {
  const { hrefOf, expand } = useScope();
  if (value === null) return <span class="none">–</span>;
  if (typeof value === 'string') return <bdi class={lengthOf(value)}>{value}</bdi>;
  switch (value.kind) {
    case 'link':
      return (
        <a href={hrefOf(value.to)} class={`${lengthOf(value.text)} ${value.isCode === true ? 'id' : ''}`}>
          <bdi>{value.text === '' ? '(empty)' : value.text}</bdi>
        </a>
      );
    case 'badge':
      if (value.to === undefined) return <span class={`badge ${value.tone}`}>{value.text}</span>;
      return (
        <a class={`badge ${value.tone}`} href={hrefOf(value.to)}>
          {value.text}
        </a>
      );
    case 'count':
      return (
        <span class={`count ${value.count === 0 ? 'none' : (value.tone ?? '')}`}>
          {value.count.toLocaleString('en')}
          {value.isCapped === true && '+'}
        </span>
      );
    case 'time': {
      const relative = formatRelative(value.atMs, Date.now());
      const exact = formatExact(value.atMs);
      return (
        <time dateTime={new Date(value.atMs).toISOString()} title={value.isExact === true ? relative : exact}>
          {value.isExact === true ? exact : relative}
          {isDetailed && value.isExact !== true && <small> {exact}</small>}
        </time>
      );
    }
    case 'span':
      return (
        <svg class={`span ${value.tone}`} aria-hidden="true">
          <rect x={`${99 * value.from}%`} width={`${1 + 99 * (value.to - value.from)}%`} height="100%" rx="2" />
        </svg>
      );
    case 'duration':
      return <span class="count">{formatDuration(value.ms)}</span>;
    case 'code':
    case 'error':
      if (value.text.length <= FITTING_LENGTH || (isDetailed && value.digest === undefined))
        return <bdi class={`excerpt ${value.kind}`}>{value.text}</bdi>;
      return (
        <button type="button" class={`excerpt ${value.kind}`} title="Show all" onClick={() => expand(value)}>
          {value.text}
        </button>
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

export const FactsView = ({ facts, class: name }: { facts: readonly Fact[]; class: string }): JSX.Element => (
  <Facts class={name} of={facts.map(([label, value]) => [label, <ValueView key={label} value={value} isDetailed />])} />
);
