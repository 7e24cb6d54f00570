import type { JSX } from 'preact';
import type { Control } from './experiment.ts';

/** One control of an experiment: a slider or a group of radio buttons. */
export function ControlInput({
  control,
  value,
  set,
}: {
  readonly control: Control;
  readonly value: number;
  set(value: number): void;
}): JSX.Element {
  if (control.kind === 'choice')
    return (
      <fieldset class="lever choices">
        <legend>{control.label}</legend>
        {control.options.map((option, place) => (
          <label key={option}>
            <input type="radio" name={control.label} checked={place === value} onChange={() => set(place)} />
            {option}
          </label>
        ))}
      </fieldset>
    );
  const { label, min, max, step, text } = control;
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
