import type { ComponentChildren, JSX } from 'preact';

export type Fact = readonly [label: string, value: ComponentChildren];

/** A list of labelled values. */
export const Facts = ({ of, class: name = 'facts' }: { of: readonly Fact[]; class?: string }): JSX.Element => (
  <dl class={name}>
    {of.map(([label, value]) => (
      <div key={label}>
        <dt>{label}</dt>
        <dd>{value}</dd>
      </div>
    ))}
  </dl>
);
