import type { Signal } from '@preact/signals';
import type { JSX } from 'preact';

/** The options of a simulated experiment. */
export interface Choices {
  /** The verb that precedes each option's text. */
  readonly control: string;
  readonly options: readonly { readonly text: string }[];
  /** The index of the option that the question is about. */
  readonly asked: number;
  readonly hint: string;
}

/** Offers only the option from the question at first, and all options after it has run. */
export function Options({
  experiment: { control, options, asked },
  option,
  choose,
}: {
  readonly experiment: Choices;
  readonly option: Signal<number | undefined>;
  choose(option: number): void;
}): JSX.Element {
  const isNew = option.value === undefined;
  return (
    <fieldset class="lever options">
      <legend>{isNew ? 'Now try it:' : control}</legend>
      {options.map(
        ({ text }, place) =>
          (!isNew || place === asked) && (
            <button
              key={text}
              type="button"
              class={isNew ? 'asked' : undefined}
              aria-pressed={isNew ? undefined : option.value === place}
              onClick={() => choose(place)}
            >
              {isNew ? `${control} ${text}` : text}
            </button>
          ),
      )}
    </fieldset>
  );
}

/** Suggests what to try after a result. */
export function NextHint({
  experiment: { asked, hint, control, options },
  option,
  isAnswered,
}: {
  readonly experiment: Choices;
  readonly option: number;
  readonly isAnswered: boolean;
}): JSX.Element | undefined {
  if (option !== asked && isAnswered) return undefined;
  return (
    <p class="hint">
      <strong>Your turn:</strong> {option === asked ? hint : `The question was: ${control} ${options[asked]!.text}.`}
    </p>
  );
}
