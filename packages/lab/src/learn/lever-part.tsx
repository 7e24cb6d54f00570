import type { JSX } from 'preact';
import type { Lever } from './experiment.ts';

/** The one thing that can be moved. */
export function LeverPart({
  lever,
  value,
  set,
}: {
  readonly lever: Lever;
  readonly value: number;
  set(value: number): void;
}): JSX.Element {
  if (lever.kind === 'choice')
    return (
      <fieldset class="lever choices">
        <legend>{lever.label}</legend>
        {lever.options.map((option, place) => (
          <label key={option}>
            <input type="radio" name={lever.label} checked={place === value} onChange={() => set(place)} />
            {option}
          </label>
        ))}
      </fieldset>
    );
  const { label, min, max, step, text } = lever;
  return (
    <label class="lever">
      <span>{label}</span>
      <output>{text(value)}</output>
      <input
        type="range"
        min={min}
        max={max}
        step={step}
        value={value}
        aria-label={label}
        aria-valuetext={text(value)}
        onInput={(event) => set(Number(event.currentTarget.value))}
      />
    </label>
  );
}
