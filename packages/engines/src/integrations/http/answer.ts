export interface Answer {
  readonly status: number;
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body: Uint8Array;
}

type HeaderList = Answer['headers'];

/** Without what earlier middleware had set, but for what describes the body, which is that of the first time. */
export function without(preset: HeaderList, answer: Answer): Answer {
  const valuesIn = (headers: HeaderList, name: string): string[] =>
    headers.filter(([each]) => each.toLowerCase() === name).map(([, value]) => value);
  const headers = answer.headers.filter(([anyCase, value]) => {
    const name = anyCase.toLowerCase();
    if (name === 'set-cookie') return !valuesIn(preset, name).includes(value);
    const before = valuesIn(preset, name);
    return (
      name.startsWith('content-') || before.length === 0 || before.join() !== valuesIn(answer.headers, name).join()
    );
  });
  return { ...answer, headers };
}

/** With what earlier middleware has set, as if the handler had answered now. */
export function after(preset: HeaderList, answer: Answer): Answer {
  const own = new Set(answer.headers.map(([name]) => name.toLowerCase()));
  const left = preset.filter(([name]) => name.toLowerCase() === 'set-cookie' || !own.has(name.toLowerCase()));
  return { ...answer, headers: [...left, ...answer.headers] };
}

export const HAVE_NO_BODY: readonly number[] = [204, 205, 304];

export const lengthOf = ({ headers }: Answer): string | undefined =>
  headers.find(([name]) => name.toLowerCase() === 'content-length')?.[1];

/** Less than it says, which its client has noticed. Who gets it again would be told the length that it has, and notice nothing. */
export const isShort = (answer: Answer): boolean => answer.body.length < Number(lengthOf(answer) ?? 0);
