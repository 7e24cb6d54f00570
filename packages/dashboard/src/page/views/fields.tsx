/** The inputs of dialogs and filters. */
import type { Signal } from '@preact/signals';
import type { JSX } from 'preact';
import type { Field, Params } from '../../views.ts';
import { withZone, ZONE } from './format.ts';

export const initialValues = (fields: readonly Field[], given: Params = {}): Params =>
  Object.fromEntries(fields.map(({ name, value = '' }) => [name, given[name] ?? value]));

/** Spaces around an input are invisible, so they are never meant. */
export const submittedValues = (fields: readonly Field[], values: Params): Params =>
  Object.fromEntries(
    fields.map(({ name, isTime }) => {
      const text = values[name]?.trim() ?? '';
      return [name, isTime === true ? withZone(text) : text];
    }),
  );

interface Props {
  readonly field: Field;
  readonly values: Signal<Params>;
}

export function FieldInput({
  field: { name, label, isRequired = false, isTime, options },
  values,
}: Props): JSX.Element {
  const shared = {
    name,
    value: values.value[name] ?? '',
    required: isRequired,
    onInput({ currentTarget }: { readonly currentTarget: { readonly value: string } }): void {
      values.value = { ...values.value, [name]: currentTarget.value };
    },
  };
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: either branch is the control
    <label>
      <span>{isTime === true ? `${label} (${ZONE})` : label}</span>
      {options === undefined ? (
        <input
          {...shared}
          placeholder={isTime === true ? 'YYYY-MM-DD hh:mm' : ''}
          autocomplete="off"
          spellcheck={false}
        />
      ) : (
        <select {...shared}>
          {options.map((option) => (
            <option key={option.value} value={option.value}>
              {option.label}
            </option>
          ))}
        </select>
      )}
    </label>
  );
}
