/** The inputs of dialogs and filters. */
import type { Signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import { parseTime } from '../../times.ts';
import type { Field, Params } from '../../views.ts';
import { formatExact, ZONE } from './format.ts';

export const initialValues = (fields: readonly Field[], given: Params = {}): Params =>
  Object.fromEntries(fields.map(({ name, value = '' }) => [name, given[name] ?? value]));

/**
 * Writes a time so that it means the same everywhere and later. Other text stays as it is, and the server explains it.
 */
function absolute(text: string): string {
  const time = parseTime(text, new Date());
  return time === undefined || time.dependsOn === 'nothing' ? text : formatExact(Number(time.at));
}

/** Spaces around an input are invisible, so they are never meant. */
export const submittedValues = (fields: readonly Field[], values: Params): Params =>
  Object.fromEntries(
    fields.map(({ name, isTime }) => {
      const text = values[name]?.trim() ?? '';
      return [name, isTime === true ? absolute(text) : text];
    }),
  );

interface Props {
  readonly field: Field;
  readonly values: Signal<Params>;
  /** Why the server has refused the value. */
  readonly error?: string | undefined;
}

export function FieldInput({
  field: { name, label, isRequired = false, isTime, options },
  values,
  error,
}: Props): JSX.Element {
  const errorId = useId();
  const shared = {
    name,
    value: values.value[name] ?? '',
    required: isRequired,
    ...(error !== undefined && { 'aria-invalid': true, 'aria-describedby': errorId }),
    onInput({ currentTarget }: { readonly currentTarget: { readonly value: string } }): void {
      values.value = { ...values.value, [name]: currentTarget.value };
    },
  };
  return (
    <div class="field">
      {/* biome-ignore lint/a11y/noLabelWithoutControl: either branch is the control */}
      <label>
        <span>{isTime === true ? `${label} (${ZONE})` : label}</span>
        {options === undefined ? (
          <input
            {...shared}
            placeholder={isTime === true ? '16:40, 1h, date' : ''}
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
      {error !== undefined && (
        <p id={errorId} role="alert">
          {error}
        </p>
      )}
    </div>
  );
}
